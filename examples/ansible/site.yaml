# SPDX-License-Identifier: Apache-2.0
# ansible-playbook -i inventory.yaml site.yaml
# Install the packages first, as docs/operations.md says.
---
- name: Set up the servers of Holdfast, and enroll its hosts
  hosts: holdfast_servers:holdfast_hosts
  become: true
  gather_facts: false
  roles:
    - holdfast
