#!/usr/bin/env bats
# SPDX-License-Identifier: Apache-2.0
# The RPM and the tarball on other kernels, in machines that QEMU emulates. Needs root.
load platforms

setup() { platforms_setup; }
teardown() { platforms_teardown; }

# guest SCRIPT: run SCRIPT with `sh -e` in the machine, in the folder with the packages. Its
# output is passed on line by line. Returns its status, or 255 if the connection fails.
guest() {
    in_network timeout 300 bash -c '
        exec 4<>/dev/tcp/192.0.2.2/23 || exit 255
        echo "(set -e; cd /release; $1
            ) </dev/null 2>&1; echo @exit \$?; exit" >&4
        while IFS= read -r line <&4; do
            [[ $line != *"@exit "* ]] || exit "${line##* }"
            echo "$line"
        done
        exit 255' - "$1"
}

# boot ARCH QEMU-OPTION...: start a machine that has the packages for ARCH, and wait for its shell.
boot() {
    local machine end
    # Without norandmaps, QEMU would translate the libraries anew for each process.
    local options='quiet panic=-1 norandmaps mitigations=off cryptomgr.notests'
    machine=$(part "machine-$1")
    cp -r "$machine/initrd" .
    install "$BATS_TEST_DIRNAME/init" initrd/
    install -D -t initrd/release "$BATS_FILE_TMPDIR"/holdfast-*"$1".{rpm,tar.gz}
    (cd initrd && find . | busybox cpio -o -H newc) >initrd.cpio

    in_network ip tuntap add tap0 mode tap
    in_network ip link set tap0 up
    in_network ip route add 192.0.2.2 dev tap0 src $NAME_SERVER
    start_server console "qemu-system-$1" -accel tcg -m 512 -nodefaults -no-reboot \
        -display none -serial stdio -kernel "$machine/kernel" -initrd initrd.cpio \
        -append "console=ttyS0 console=ttyAMA0 $options" \
        -netdev tap,id=net,ifname=tap0,script=no,downscript=no \
        -device virtio-net-pci,netdev=net,romfile= "${@:2}"
    end=$((SECONDS + 600))
    until guest : 2>/dev/null; do
        kill -0 "${pids[-1]}"
        [ $SECONDS -lt $end ]
        sleep 1
    done
    # Certificates need the right time, and the kernel may have no driver for QEMU's clock.
    guest "date -s @$EPOCHSECONDS"
}

enroll() { guest "lockctl host enroll --name=web1 '$(lockctl join-token create)'"; }

# Runs a job in the machine, and cuts the machine off from the arbiter. The job's output still
# arrives here, and none of it may come after the next holder has started.
job_stops_in_time_when_cut_off() {
    local job status=0
    guest "lockrun --require-arbiter --key=t/n/k --ttl=20s -- sh -c '
        cat /proc/self/cgroup
        while echo tick; do sleep 0.5; done'" >>job.log 3>&- &
    job=$!
    wait_for grep -qx tick job.log
    grep '^0::.*/holdfast-' job.log
    expect 75 lockrun --key=t/n/k -n -- true

    in_network ip address del $ARBITER/32 dev lo
    lockrun --key=t/n/k -w 5m -- echo next >>job.log
    wait $job || status=$?
    [ $status = 79 ]
    [ "$(grep -xE 'tick|next' job.log | tail -n 1)" = next ]

    in_network ip address add $ARBITER dev lo
    guest 'lockrun --require-arbiter --key=t/n/k -- lockfence held'
}

# The renewal timer must be running, and its service must replace the certificate.
systemd_renews() {
    guest 'systemctl is-enabled holdfast-renew.timer
        systemctl is-active holdfast-renew.timer
        before=$(cat /etc/holdfast/web1.pem)
        systemctl start holdfast-renew.service
        [ "$before" != "$(cat /etc/holdfast/web1.pem)" ]'
}

# A boot is slow, so each machine has only one test.

@test "Debian 11 with cgroup v2 only: a host is installed from the RPM, upgraded, and from the tarball" {
    pack x86_64
    RPM_RELEASE=2 pack x86_64
    boot x86_64 -drive "file=$(part machine-x86_64)/disk,format=raw,if=virtio,snapshot=on"
    [[ $(guest 'uname -r') == 5.10.* ]]
    [ "$(guest 'stat -f -c %T /sys/fs/cgroup')" = cgroup2fs ]

    # On Debian, rpm does not know that the shell and groupadd are installed.
    guest 'rpm --install --nodeps holdfast-*-1.x86_64.rpm
        ls /usr/share/man/man1/lockrun.1.gz /usr/share/bash-completion/completions/lockrun'
    enroll
    [ "$(guest 'stat -c %G:%a /etc/holdfast/web1.pem')" = holdfast:640 ]
    job_stops_in_time_when_cut_off

    guest 'cp -a /etc/holdfast /tmp/before
        rpm --upgrade --nodeps holdfast-*-2.x86_64.rpm
        rpm --verify --nodeps holdfast
        diff -r /etc/holdfast /tmp/before'
    systemd_renews

    guest 'rpm --erase holdfast'
    expect 3 guest 'systemctl is-active holdfast-renew.timer'
    [ "$(guest "find /etc /usr -name '*holdfast*' -prune -o -name '*lockrun*'")" = /etc/holdfast ]

    guest "$(recipe docs/install.md '--strip-components')"
    guest "$(recipe docs/install.md 'holdfast-renew.timer')"
    systemd_renews
}

@test "arm64 with BusyBox: a host is installed from the tarball" {
    pack aarch64
    [ "$(rpm -qp --queryformat '%{ARCH}' "$BATS_FILE_TMPDIR"/*.aarch64.rpm)" = aarch64 ]
    boot aarch64 -machine virt -cpu cortex-a57
    guest "$(recipe docs/install.md '--strip-components')"
    guest 'lockrun --key=a -- lockfence held'
    enroll
    job_stops_in_time_when_cut_off

    before=$(guest 'cat /etc/holdfast/web1.pem')
    guest "$(recipe docs/install.md 'lockctl host renew' | script_of_crontab)"
    after=$(guest 'cat /etc/holdfast/web1.pem')
    [ "$before" != "$after" ]
}
