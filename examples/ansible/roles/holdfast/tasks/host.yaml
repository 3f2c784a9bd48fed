# SPDX-License-Identifier: Apache-2.0
---
# Add the users to the group before enrolling the host: from then on, their jobs fail unless
# they can read the host's credentials.
- name: Let users take locks
  ansible.builtin.user:
    name: "{{ item }}"
    groups: holdfast
    append: true
  loop: "{{ holdfast_users }}"

- name: Look for the credentials
  ansible.builtin.stat:
    path: /etc/holdfast/{{ holdfast_name }}.pem
    get_checksum: false
  register: holdfast_credentials

- name: Enroll the host
  when: not holdfast_credentials.stat.exists
  block:
    - name: Make a join token for this host alone
      ansible.builtin.command: >-
        lockctl join-token create --names={{ holdfast_name | quote }} --ttl=1h
        {{ '--replace' if holdfast_replace | bool else '' }}
        {{ '--ephemeral' if holdfast_ephemeral | bool else '' }}
      delegate_to: "{{ groups.holdfast_servers[0] }}"
      register: holdfast_token
      changed_when: true
      no_log: true

    # The token is good only for this name, and is used up if the command succeeds.
    - name: Use the join token
      ansible.builtin.command:
        cmd: lockctl host enroll - --name={{ holdfast_name | quote }}
        stdin: "{{ holdfast_token.stdout }}"
      changed_when: true
