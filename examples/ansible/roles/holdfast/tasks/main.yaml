# SPDX-License-Identifier: Apache-2.0
---
- name: Set up the servers
  ansible.builtin.import_tasks: server.yaml
  when: inventory_hostname in groups.holdfast_servers

- name: Apply the policy
  ansible.builtin.import_tasks: policy.yaml
  when:
    - inventory_hostname == holdfast_source | default("")
    - holdfast_policy_folder | length > 0 or holdfast_webhooks | length > 0
    - holdfast_policy.stat.exists or not ansible_check_mode

# Servers are not enrolled, because their jobs use the Unix socket of the local arbiter.
- name: Enroll the hosts
  ansible.builtin.import_tasks: host.yaml
  when: inventory_hostname not in groups.holdfast_servers
