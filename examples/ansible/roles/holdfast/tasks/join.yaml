# SPDX-License-Identifier: Apache-2.0
---
# Remove before adding, because no server can be added while another is dead.
- name: Remove servers
  ansible.builtin.command: arbiter remove {{ item | quote }}
  loop: "{{ holdfast_removed_servers }}"
  when: inventory_hostname == holdfast_source
  register: holdfast_removal
  changed_when: "'is removed' in holdfast_removal.stdout"

# The join files contain the cluster's private keys, so write them only to /run, not to a disk.
- name: Get the join files
  ansible.builtin.shell: |
    set -e
    folder=$(mktemp -d -p /run)
    trap 'rm -r "$folder"' EXIT
    cd "$folder"
    {% if not holdfast_policy.stat.exists %}
    arbiter bootstrap {{ ([holdfast_cluster] + groups.holdfast_servers) | map('quote') | join(' ') }} >&2
    {% endif %}
    for server in {{ groups.holdfast_servers | map('quote') | join(' ') }}; do
        [ -e "$server.join" ] || arbiter add "$server" >"$server.join"
        base64 -w 0 "$server.join"
        echo
    done
  when: inventory_hostname == holdfast_source
  register: holdfast_bootstrap
  changed_when: false
  failed_when: false
  no_log: true

- name: Say why there are no join files
  ansible.builtin.assert:
    that: hostvars[holdfast_source].holdfast_bootstrap.rc == 0
    fail_msg: "{{ hostvars[holdfast_source].holdfast_bootstrap.stderr }}"
    quiet: true

# Retry after exit status 69, which means that another server was just starting.
- name: Join the cluster
  ansible.builtin.command:
    cmd: arbiter join /dev/stdin
    stdin: >-
      {{ hostvars[holdfast_source].holdfast_bootstrap.stdout_lines[
         groups.holdfast_servers.index(inventory_hostname)] | b64decode }}
  throttle: 1
  register: holdfast_join
  until: holdfast_join.rc != 69
  retries: 10
  delay: 2
  changed_when: holdfast_join.stdout_lines | select('match', 'write |add ') | list | length > 0
  failed_when: false
  no_log: true

- name: Say why a server could not join
  ansible.builtin.assert:
    that: holdfast_join.rc == 0
    fail_msg: "{{ holdfast_join.stderr }}"
    quiet: true

# Initialize the cluster only in the run that creates it. If the servers had joined before, an
# empty cluster has lost its data, and an operator must choose to restore it or to start anew.
- name: Start the first epoch
  ansible.builtin.command: lockctl cluster init {{ holdfast_cluster | quote }} --yes
  when: inventory_hostname == holdfast_source and not holdfast_authority.stat.exists
  register: holdfast_init
  until: holdfast_init.rc == 0
  retries: 60
  delay: 1
  changed_when: true

- name: Look for a snapshot
  ansible.builtin.stat:
    path: /var/lib/holdfast-arbiter/snapshot.stamp
    get_checksum: false
  register: holdfast_snapshot

- name: Save the first snapshot
  ansible.builtin.systemd:
    name: holdfast-snapshot.service
    state: started
  when: not holdfast_snapshot.stat.exists
  register: holdfast_saved
  until: holdfast_saved is succeeded
  retries: 20
  delay: 3
