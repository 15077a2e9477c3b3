---
- name: Read the state of the agent's unit
  ansible.builtin.command:  # noqa: command-instead-of-module
    argv: [systemctl, show, --property=UnitFileState, --property=ActiveState, pgcm-watch]
  register: _pgcm_unit
  check_mode: false
  changed_when: false

# The exit status is 3 for a degraded cluster, and 4 without a primary. The retries outlast a failover.
- name: Read the status of the cluster
  ansible.builtin.command:
    argv: [pgcm, status, --json]
  register: _pgcm_status
  when: _pgcm_example.rc == 1
  until: _pgcm_status.rc != 4 or 'UnitFileState=enabled' not in _pgcm_unit.stdout_lines
  retries: 5
  delay: 3
  check_mode: false
  changed_when: false
  failed_when: false

- name: Compare the installed package
  ansible.builtin.import_tasks: inspect_package.yml

- name: Summarize the state of the host
  ansible.builtin.set_fact:
    _pgcm_host:
      configured: "{{ _pgcm_example.rc == 1 }}"
      enabled: "{{ 'UnitFileState=enabled' in _pgcm_unit.stdout_lines }}"
      active: "{{ 'ActiveState=active' in _pgcm_unit.stdout_lines }}"
      status: "{{ _pgcm_status.stdout | default('{}', true) | from_json }}"
      status_error: "{{ _pgcm_status.stderr | default('') }}"
      needs_package: "{{ _pgcm_needs_package }}"

- name: Plan the changes
  ansible.builtin.set_fact:
    _pgcm_plan: "{{ dict(ansible_play_batch | zip(_pgcm_hosts)) | pgcm_plan(groups[pgcm_group], pgcm_removed_nodes) }}"
  vars:
    _pgcm_hosts: "{{ ansible_play_batch | map('extract', hostvars, '_pgcm_host') }}"
  run_once: true  # noqa: run-once[task]

- name: Refuse an unsafe plan
  ansible.builtin.fail:
    msg: "{{ _pgcm_plan.refusal }}"
  when: _pgcm_plan.refusal != ''

- name: Show the changes to the host
  ansible.builtin.debug:
    msg: "{{ _pgcm_plan.changes[inventory_hostname] }}"
  when: _pgcm_plan.changes[inventory_hostname] | length > 0
  changed_when: ansible_check_mode
