#cloud-config
# SPDX-License-Identifier: Apache-2.0
# A machine enrolls itself at its first boot, and starts a job. Its image has the packages
# holdfast and cron. Replace TOKEN with the output of
#     lockctl join-token create --names='web-*' --uses=100 --ttl=30d --ephemeral
# Note that any program on the machine may be able to read the user data, including this token.
runcmd:
  - |
    # Give each machine a unique name: a name stays taken even after its machine is gone.
    name=web-$(cut -c -12 /etc/machine-id)
    # Retry after exit status 69, which means that no arbiter has answered.
    until echo 'TOKEN' | lockctl host enroll - --name="$name"; do
        [ $? = 69 ] || exit 1
        sleep 10
    done
    echo '* * * * * root lockrun --require-arbiter --class=batch -- /usr/local/bin/report' \
        >/etc/cron.d/report
