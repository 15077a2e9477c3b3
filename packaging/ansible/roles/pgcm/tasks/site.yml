---
- name: Read pgcm's configuration
  ansible.builtin.import_tasks: configuration.yml

- name: Change the site of the node
  ansible.builtin.command:
    argv: "{{ _pgcm_with_stdin_arguments + ['alter', '--table'] + _pgcm_dry_run + ['--'] }}"
    stdin: "{{ _pgcm_node.name }}\nsite={{ pgcm_site }}"
  vars:
    _pgcm_node: "{{ _pgcm_shown.stdout | from_json | pgcm_local_node }}"
  when: _pgcm_node.site != pgcm_site
  throttle: 1
  any_errors_fatal: true
  check_mode: false
  changed_when: true
