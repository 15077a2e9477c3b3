---
# A loop in this task would go on after a failure, and remove an entry whose replacement was rejected.
- name: Edit one entry of pg_hba.conf
  ansible.builtin.command:
    argv: "{{ _pgcm_with_stdin_arguments + ['--table', 'hba'] }}"
    stdin: "{{ _pgcm_edit | join('\n') }}"
  any_errors_fatal: true
  changed_when: true
