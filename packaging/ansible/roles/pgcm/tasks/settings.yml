---
# `pgcm settings` writes a value even if it is there already, so the role compares with each node's file.
- name: Read the stored settings
  when: pgcm_settings | length > 0 and not (ansible_check_mode and inventory_hostname in _pgcm_plan.joining)
  block:
    - name: Read pgcm's configuration
      ansible.builtin.import_tasks: configuration.yml

    # primary_conninfo may have a password.
    - name: Read postgresql.auto.conf
      ansible.builtin.slurp:
        src: "{{ _pgcm_configuration.data_dir }}/postgresql.auto.conf"
      register: _pgcm_auto_conf
      no_log: true

- name: Change the settings on all nodes
  when: inventory_hostname == _pgcm_plan.operator
  block:
    # --restart tries the values on one standby and can roll them back, but is refused while a node is down.
    - name: Run pgcm settings
      ansible.builtin.command:
        argv: "{{ _pgcm_with_stdin_arguments + ['settings', '--yes', '--table'] + _pgcm_flags | pgcm_options }}"
        stdin: "{{ _pgcm_arguments | join('\n') }}"
      vars:
        _pgcm_flags:
          --dry-run: "{{ ansible_check_mode }}"
          --restart: "{{ pgcm_allow_restart | bool and _pgcm_plan.has_all_members }}"
        _pgcm_stored: >-
          {{ ansible_play_batch | map('extract', hostvars, '_pgcm_auto_conf') | selectattr('content', 'defined')
             | map(attribute='content') | map('b64decode') }}
        _pgcm_arguments: "{{ pgcm_settings | pgcm_settings_arguments(_pgcm_stored) }}"
      when: _pgcm_arguments | length > 0
      check_mode: false
      changed_when: true

    - name: List the settings that await a restart
      ansible.builtin.command:
        argv: [pgcm, settings, --json]
      register: _pgcm_compared
      no_log: true  # also has the values of settings that the role does not manage
      check_mode: false
      changed_when: false

    - name: Handle the settings that await a restart
      vars:
        _pgcm_pending: >-
          {{ (_pgcm_compared.stdout | from_json).settings | selectattr('pending_restart') | map(attribute='name') }}
      when: _pgcm_pending | length > 0
      block:
        - name: Restart the servers in turn
          ansible.builtin.command:
            argv: "{{ ['pgcm', 'restart', '--rolling', '--pending', '--yes', '--table'] + _pgcm_flags | pgcm_options }}"
          vars:
            _pgcm_flags:
              --dry-run: "{{ ansible_check_mode }}"
          when: pgcm_allow_restart | bool
          check_mode: false
          changed_when: true

        - name: Report the pending restart
          ansible.builtin.debug:
            msg: "These settings await a restart, which pgcm_allow_restart allows: {{ _pgcm_pending | join(', ') }}"
          when: not pgcm_allow_restart | bool
