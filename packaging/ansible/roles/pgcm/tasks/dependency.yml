---
- name: Check for the package {{ _pgcm_dependency }}
  ansible.builtin.command:
    argv: [dpkg-query, --status, "{{ _pgcm_dependency }}"]
  register: _pgcm_installed
  check_mode: false
  changed_when: false
  failed_when: false

- name: Install the package {{ _pgcm_dependency }}
  ansible.builtin.command:  # noqa: command-instead-of-module
    argv: "{{ ['apt-get', '--yes', '--option=DPkg::Lock::Timeout=300'] + item }}"
  loop: [[update], [install, --no-remove, "{{ _pgcm_dependency }}"]]
  environment:
    DEBIAN_FRONTEND: noninteractive
  when: "'ok installed' not in _pgcm_installed.stdout"
  changed_when: true
