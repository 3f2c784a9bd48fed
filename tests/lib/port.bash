# SPDX-License-Identifier: Apache-2.0
# Helpers that choose ports on 127.0.0.1 for the servers of tests.

# free_port [FIRST COUNT STEP]: print a port on which nothing listens, out of COUNT ports
# from FIRST on. The ports are handed out in turn, so no test takes the port of a server
# that another test has stopped for a while. The default range is below the kernel's
# automatic ports, and above those of examples/ and of fence/s3.bash.
free_port() (
    local first=${1:-24000} count=${2:-8000} step=${3:-1} turn port
    local file=$HF_BUILD/last-port-$first
    exec 9<>"$file"
    flock 9
    read -r turn <&9 || turn=$RANDOM
    while port=$((first + ++turn % count * step)); (: <>"/dev/tcp/127.0.0.1/$port") 2>/dev/null; do
        :
    done
    echo $turn >"$file"
    echo $port
)
