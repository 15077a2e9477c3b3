---
- name: Read pgcm's configuration
  ansible.builtin.import_tasks: configuration.yml

- name: Change the virtual IP address
  ansible.builtin.command:
    argv: "{{ ['pgcm', '--table', 'config', 'set', 'network.virtual_ip=' ~ pgcm_virtual_ip] + _pgcm_dry_run }}"
  when: pgcm_virtual_ip | pgcm_canonical_address != _pgcm_configuration.virtual_ip
  any_errors_fatal: true
  check_mode: false
  changed_when: true
