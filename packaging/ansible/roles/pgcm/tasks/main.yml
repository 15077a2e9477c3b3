---
- name: Check the variables
  ansible.builtin.import_tasks: validate.yml
  any_errors_fatal: true

# An unreachable host leaves the play here, and the others go on. After this task, any failure stops all hosts.
- name: Check whether the host has a configuration other than the package's example
  ansible.builtin.command:
    argv: [grep, --quiet, ^refused_until_edited, "{{ _pgcm_config }}"]
    removes: "{{ _pgcm_config }}"
  register: _pgcm_example
  check_mode: false
  changed_when: false
  failed_when: _pgcm_example.rc not in [0, 1]
  ignore_unreachable: false

- name: Bring the cluster to the wanted state
  any_errors_fatal: true
  block:
    - name: Find the cluster, and plan the changes
      ansible.builtin.import_tasks: inspect.yml

    # A new node needs it for the restore_command that it copies.
    - name: Install pgBackRest
      ansible.builtin.include_tasks: dependency.yml
      vars:
        _pgcm_dependency: pgbackrest
      when: pgcm_backup | length > 0

    - name: Start the agents and add the nodes
      ansible.builtin.include_tasks: nodes.yml
      when:
        - not ansible_check_mode
        - _pgcm_plan.stopped or _pgcm_plan.founder or _pgcm_plan.joining or _pgcm_plan.removing

    - name: Update one host at a time
      ansible.builtin.include_tasks: update.yml
      loop: "{{ [] if ansible_check_mode else _pgcm_plan.updating }}"
      loop_control:
        loop_var: _pgcm_turn

    # In check mode, a cluster that does not exist yet cannot be asked.
    - name: Configure the servers
      when: not (ansible_check_mode and _pgcm_plan.founder)
      block:
        - name: Apply the sites
          ansible.builtin.include_tasks: site.yml
          when: pgcm_site != '' and inventory_hostname in _pgcm_plan.members

        - name: Apply the settings
          ansible.builtin.import_tasks: settings.yml

        - name: Apply the entries of pg_hba.conf
          ansible.builtin.import_tasks: hba.yml
          when: pgcm_hba is not none and inventory_hostname == _pgcm_plan.operator

        - name: Set up the backups
          ansible.builtin.include_tasks: backup.yml
          when: pgcm_backup | length > 0 and inventory_hostname == _pgcm_plan.operator

        - name: Apply the virtual IP address
          ansible.builtin.include_tasks: virtual_ip.yml
          when: pgcm_virtual_ip is not none and inventory_hostname == _pgcm_plan.operator
