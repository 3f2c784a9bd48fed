# SPDX-License-Identifier: Apache-2.0
---
- name: Look for the CAs of the cluster
  ansible.builtin.stat:
    path: /etc/holdfast/etcd/authority.pem
    get_checksum: false
  register: holdfast_authority

- name: Look for the policy, which a cluster has from its first epoch on
  ansible.builtin.stat:
    path: /var/lib/holdfast-arbiter/policy.json
    get_checksum: false
  register: holdfast_policy

- name: Check that no server is both wanted and removed
  ansible.builtin.assert:
    that: holdfast_removed_servers | intersect(groups.holdfast_servers) | length == 0
    quiet: true

# Choose a server that has already joined, because only such a server has the cluster's CAs.
# In a new cluster, choose the first server, which then creates them.
- name: Choose the server that writes the join files
  ansible.builtin.set_fact:
    holdfast_source: >-
      {{ groups.holdfast_servers | map('extract', hostvars)
         | selectattr('holdfast_authority.stat.exists', 'defined')
         | selectattr('holdfast_authority.stat.exists')
         | map(attribute='inventory_hostname') | first | default(groups.holdfast_servers[0]) }}

# Without this check, a run that is limited to a new machine would create a second cluster.
- name: Check that new CAs are made only with all servers present
  ansible.builtin.assert:
    that: >-
      hostvars[holdfast_source].holdfast_authority.stat.exists | default(false)
      or (groups.holdfast_servers is subset(ansible_play_hosts) and not holdfast_removed_servers)
    fail_msg: Run the role for all servers, or for one that has joined as well.
    quiet: true

- name: Report a server that would join
  ansible.builtin.debug:
    msg: "{{ inventory_hostname }} has not joined the cluster."
  when: not holdfast_authority.stat.exists and ansible_check_mode
  changed_when: true

- name: Report the servers that would be removed
  ansible.builtin.debug:
    msg: "{{ item }} would be removed from the cluster, if it is still a member."
  loop: "{{ holdfast_removed_servers }}"
  when: inventory_hostname == holdfast_source and ansible_check_mode

- name: Remove and join servers
  ansible.builtin.import_tasks: join.yaml
  when: not ansible_check_mode
