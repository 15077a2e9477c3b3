---
# The stored settings are encrypted, so the audit trail tells which ones the cluster has.
- name: Read the changes of the cluster
  ansible.builtin.command:
    argv: [pgcm, history, --timeline, --json]
  register: _pgcm_history
  any_errors_fatal: true
  check_mode: false
  changed_when: false

- name: Change the settings of the backups
  vars:
    _pgcm_backup_file: "/etc/pgcm/backup-{{ (pgcm_backup.options | default('') | hash('sha256'))[:16] }}.conf"
    _pgcm_setup: "{{ pgcm_backup | pgcm_backup_command(_pgcm_backup_file) }}"
  when: _pgcm_setup != (_pgcm_history.stdout | from_json).changes | pgcm_last_backup_command
  any_errors_fatal: true
  block:
    - name: Show the command
      ansible.builtin.debug:
        msg: "{{ _pgcm_setup | join(' ') }}"
      changed_when: ansible_check_mode

    - name: Write pgBackRest's options
      ansible.builtin.copy:
        content: "{{ pgcm_backup.options }}"
        dest: "{{ _pgcm_backup_file }}"
        group: postgres
        mode: "0640"
      no_log: true
      when: "'options' in pgcm_backup"

    - name: Read the status of the cluster
      ansible.builtin.command:
        argv: [pgcm, status, --json]
      register: _pgcm_status
      changed_when: false
      failed_when: _pgcm_status.rc not in [0, 3]

    - name: Refuse to restart the servers
      ansible.builtin.fail:
        msg: archive_mode or another setting needs a rolling restart, which pgcm_allow_restart allows
      when:
        - not (ansible_check_mode or _pgcm_plan.founder or pgcm_allow_restart | bool)
        - (_pgcm_status.stdout | from_json) | pgcm_backups_need_restart

    - name: Run pgcm backup setup
      ansible.builtin.command:
        argv: "{{ _pgcm_setup }}"
      changed_when: true
