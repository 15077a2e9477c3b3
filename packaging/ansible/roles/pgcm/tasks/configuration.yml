---
# A site's hooks and commands may have secrets.
- name: Run pgcm config show
  ansible.builtin.command:
    argv: [pgcm, config, show, --json]
  register: _pgcm_shown
  no_log: true
  check_mode: false
  changed_when: false

- name: Keep the keys that the role needs
  ansible.builtin.set_fact:
    _pgcm_configuration:
      data_dir: "{{ (_pgcm_shown.stdout | from_json).postgres.data_dir }}"
      bin_dir: "{{ (_pgcm_shown.stdout | from_json).postgres.bin_dir }}"
      dbname: "{{ (_pgcm_shown.stdout | from_json).cluster.dbname }}"
      virtual_ip: "{{ (_pgcm_shown.stdout | from_json).network.virtual_ip | default('', true) }}"
