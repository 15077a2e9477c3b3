---
- name: Update {{ _pgcm_turn }}
  any_errors_fatal: true
  when: inventory_hostname == _pgcm_turn
  block:
    - name: Wait for a healthy cluster before the update
      ansible.builtin.command:
        argv: "{{ _pgcm_wait_for_health }}"
      changed_when: false

    - name: Install the new package
      ansible.builtin.import_tasks: install.yml

    - name: Find the agent's process
      ansible.builtin.command:  # noqa: command-instead-of-module
        argv: [systemctl, show, --property=MainPID, --value, pgcm-watch]
      register: _pgcm_agent
      changed_when: false

    # The package keeps the old agent if the new program rejects the configuration, or policy-rc.d forbids a restart.
    - name: Compare the agent's program with the installed one
      ansible.builtin.command:
        argv: [test, "/proc/{{ _pgcm_agent.stdout }}/exe", -ef, /usr/bin/pgcm]
      register: _pgcm_same_program
      changed_when: false
      failed_when: false

    - name: Refuse to go on with the old agent
      ansible.builtin.fail:
        msg: >-
          the agent of {{ inventory_hostname }} does not run the new version; see pgcm config check
          and /usr/sbin/policy-rc.d there, then restart pgcm-watch and run the playbook again
      when: _pgcm_same_program.rc != 0

    - name: Wait for a healthy cluster after the update
      ansible.builtin.command:
        argv: "{{ _pgcm_wait_for_health }}"
      changed_when: false

- name: Update the privileges of pgcm's role after the last host
  any_errors_fatal: true
  when: _pgcm_turn == _pgcm_plan.updating[-1]
  block:
    - name: Find the current primary
      ansible.builtin.command:
        argv: [pgcm, status, --json]
      register: _pgcm_status
      changed_when: false
      failed_when: _pgcm_status.rc not in [0, 3]

    - name: Update the privileges on the primary
      when: (_pgcm_status.stdout | from_json).primary == (_pgcm_status.stdout | from_json).local
      block:
        - name: Read pgcm's configuration
          ansible.builtin.import_tasks: configuration.yml

        - name: Read the server's port and socket directory
          ansible.builtin.slurp:
            src: "{{ _pgcm_configuration.data_dir }}/postmaster.pid"
          register: _pgcm_postmaster

        - name: Run least-privilege.sql
          ansible.builtin.command:
            argv: "{{ _pgcm_psql + (['--set=dbname=' ~ _pgcm_dbname] if _pgcm_dbname != 'pgcm' else []) }}"
            chdir: /
          vars:
            _pgcm_dbname: "{{ _pgcm_configuration.dbname }}"
            _pgcm_postmaster_lines: "{{ (_pgcm_postmaster.content | b64decode).splitlines() }}"
            _pgcm_psql:
              - runuser
              - --user=postgres
              - --
              - "{{ _pgcm_configuration.bin_dir }}/psql"
              - --no-psqlrc
              - --port={{ _pgcm_postmaster_lines[3] }}
              - --host={{ _pgcm_postmaster_lines[4] }}
              - --dbname=postgres
              - --file=/usr/share/doc/pgcm/examples/least-privilege.sql
          changed_when: true

- name: Mark the update as complete
  ansible.builtin.file:
    path: "{{ _pgcm_unfinished_mark }}"
    state: absent
  any_errors_fatal: true
  when: inventory_hostname == _pgcm_turn
