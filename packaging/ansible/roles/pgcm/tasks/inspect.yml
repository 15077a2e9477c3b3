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

- name: Inspect a host that is no node yet
  when: _pgcm_example.rc != 1
  check_mode: false
  block:
    - name: Read its name
      ansible.builtin.command:
        argv: [uname, --nodename]
      register: _pgcm_uname
      changed_when: false

    - name: List its servers
      ansible.builtin.command:
        argv: [pg_lsclusters, --no-header]
      register: _pgcm_clusters
      changed_when: false
      failed_when: false

    - name: Ask a running primary whether it has data
      ansible.builtin.command:
        argv: "{{ _pgcm_psql + _pgcm_psql_options }}"
        stdin: >-
          SELECT EXISTS (SELECT FROM pg_catalog.pg_database WHERE datname NOT IN ('postgres', 'template0', 'template1'))
          OR EXISTS (SELECT FROM pg_catalog.pg_class WHERE oid >= 16384 AND relkind IN ('r', 'p', 'm'))
        chdir: /
      vars:
        _pgcm_server: "{{ _pgcm_clusters.stdout_lines | default([]) | pgcm_running_primary(pgcm_data_dir) }}"
        _pgcm_psql: [runuser, "--user={{ _pgcm_server.owner }}", --, psql, --cluster, "{{ _pgcm_server.cluster }}", postgres]
      when: _pgcm_server | length > 0
      register: _pgcm_has_data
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
      node_name: "{{ pgcm_node_name or (_pgcm_uname.stdout | default('')).partition('.')[0] }}"
      may_serve: "{{ _pgcm_has_data.stdout | default('f') != 'f' }}"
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
