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

- name: Look for the files of an earlier installation
  ansible.builtin.find:
    paths: "{{ _pgcm_package_copy | dirname }}"
    patterns: ["{{ _pgcm_package_copy | basename }}", "{{ _pgcm_unfinished_mark | basename }}"]
    get_checksum: true
  register: _pgcm_files

- name: Update apt's package lists
  ansible.builtin.command:  # noqa: command-instead-of-module
    argv: [apt-get, update]
  when: _pgcm_follows_apt
  changed_when: false

# A failure is final only with fresh lists. Otherwise the installation updates them, or copies the file, and tries again.
- name: Ask apt whether it would install the package
  ansible.builtin.command:  # noqa: command-instead-of-module
    argv: "{{ _pgcm_apt_install + ['--simulate'] }}"
  register: _pgcm_simulation
  check_mode: false
  changed_when: false
  failed_when: _pgcm_simulation.rc != 0 and _pgcm_follows_apt and not ansible_check_mode

- name: Summarize the state of the host
  ansible.builtin.set_fact:
    _pgcm_host:
      configured: "{{ _pgcm_example.rc == 1 }}"
      enabled: "{{ 'UnitFileState=enabled' in _pgcm_unit.stdout_lines }}"
      active: "{{ 'ActiveState=active' in _pgcm_unit.stdout_lines }}"
      status: "{{ _pgcm_status.stdout | default('{}', true) | from_json }}"
      status_error: "{{ _pgcm_status.stderr | default('') }}"
      needs_package: >-
        {{ _pgcm_simulation.rc != 0
           or _pgcm_simulation.stdout is search('^(Inst|Conf) pgcm ', multiline=true)
           or _pgcm_unfinished_mark in _pgcm_checksums
           or (pgcm_package_file != '' and _pgcm_checksums.get(_pgcm_package_copy) != pgcm_package_file | pgcm_sha1) }}
  vars:
    _pgcm_checksums: "{{ _pgcm_files.files | items2dict(key_name='path', value_name='checksum') }}"

- name: Plan the changes
  ansible.builtin.set_fact:
    _pgcm_plan: "{{ dict(ansible_play_batch | zip(_pgcm_hosts)) | pgcm_plan(groups[pgcm_group]) }}"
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
