# SPDX-License-Identifier: Apache-2.0
---
- name: Remember whether this is only a check
  ansible.builtin.set_fact:
    holdfast_is_check: "{{ ansible_check_mode }}"

# The copy is no change of the machine, and --check needs it for its dry run.
- name: Apply the policy from a temporary copy
  check_mode: false
  block:
    - name: Make a folder for the copy
      ansible.builtin.tempfile:
        state: directory
      register: holdfast_copy
      changed_when: false

    - name: Copy the files of the policy
      ansible.builtin.copy:
        src: "{{ item }}"
        dest: "{{ holdfast_copy.path }}/"
        mode: "0600"
        directory_mode: "0700"
      loop: >-
        {{ query('fileglob', holdfast_policy_folder ~ '/settings.*') if holdfast_policy_folder else [] }}
      changed_when: false

    - name: Copy its classes
      ansible.builtin.copy:
        src: "{{ item }}"
        dest: "{{ holdfast_copy.path }}/classes.d/"
        mode: "0600"
        directory_mode: "0700"
      loop: >-
        {{ query('fileglob', holdfast_policy_folder ~ '/classes.d/*') if holdfast_policy_folder else [] }}
      changed_when: false

    - name: Apply them
      ansible.builtin.command:
        argv: >-
          {{ ['lockctl', 'policy', 'apply']
             + ([holdfast_copy.path] if holdfast_policy_folder else [])
             + (['--webhooks=-'] if holdfast_webhooks else [])
             + (['--force'] if holdfast_policy_force | bool else [])
             + (['--dry-run'] if holdfast_is_check else []) }}
        stdin: "{{ {'notify': holdfast_webhooks} | to_json }}"
      register: holdfast_apply
      changed_when: "'is the same as' not in holdfast_apply.stdout"
      failed_when: false
      no_log: true

    # What lockctl prints has no address.
    - name: Say what has changed, or why nothing could
      ansible.builtin.assert:
        that: holdfast_apply.rc == 0
        success_msg: "{{ holdfast_apply.stdout_lines }}"
        fail_msg: "{{ holdfast_apply.stdout_lines + holdfast_apply.stderr_lines }}"
  always:
    - name: Remove the copy
      ansible.builtin.file:
        path: "{{ holdfast_copy.path }}"
        state: absent
      when: holdfast_copy.path is defined
      changed_when: false
