# SPDX-License-Identifier: Apache-2.0
# Runs the Ansible role of the examples on the machines of hosts.bash.

export ANSIBLE_HOME=$BATS_FILE_TMPDIR/ansible XDG_CACHE_HOME=$BATS_FILE_TMPDIR/cache

# Runs the playbook. Ansible itself runs outside the machines, and uses the ssh client of
# web1 to reach their network.
playbook() {
    printf '#!/bin/sh\nexec nsenter -t %s -n -m -p nsenter -t %s -a ssh "$@"\n' \
        "$(<"$D/hub.pid")" "$(<"$D/web1.pid")" | install /dev/stdin "$D/ssh"
    ANSIBLE_SSH_EXECUTABLE=$D/ssh ANSIBLE_SSH_ARGS=-T ANSIBLE_PIPELINING=true \
        ansible-playbook -e ansible_become=false -e ansible_python_interpreter=/usr/bin/python3 \
        -i "${inventory:-$HF_SRC/examples/ansible/inventory.yaml}" \
        "${play:-$HF_SRC/examples/ansible/site.yaml}" "$@" </dev/null 2>&1 | tee "$D/played"
    return "${PIPESTATUS[0]}"
}
