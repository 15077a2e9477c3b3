---
- name: Read pgcm's configuration
  ansible.builtin.import_tasks: configuration.yml

- name: Change the virtual IP address
  ansible.builtin.command:
    argv: "{{ ['pgcm', '--table', 'config', 'set', 'network.virtual_ip=' ~ _pgcm_wanted] + _pgcm_dry_run }}"
  vars:
    _pgcm_wanted: "{{ pgcm_virtual_ip | pgcm_canonical_address }}"
  when: _pgcm_wanted != _pgcm_configuration.virtual_ip
  any_errors_fatal: true
  check_mode: false
  changed_when: true
