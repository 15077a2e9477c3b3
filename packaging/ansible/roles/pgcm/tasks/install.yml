---
- name: Mark the installation as unfinished
  ansible.builtin.file:
    path: "{{ _pgcm_unfinished_mark }}"
    state: touch
    mode: "0644"

- name: Copy the package
  ansible.builtin.copy:
    src: "{{ pgcm_package_file }}"
    dest: "{{ _pgcm_package_copy }}"
    mode: "0644"
  when: pgcm_package_file != ''

- name: Update apt's package lists for the dependencies
  ansible.builtin.command:  # noqa: command-instead-of-module
    argv: [apt-get, update]
  when: not _pgcm_follows_apt
  changed_when: false

# The apt module cannot reinstall, and so would skip another build of the same version.
- name: Install the package
  ansible.builtin.command:  # noqa: command-instead-of-module
    argv: "{{ _pgcm_apt_install + _pgcm_apt_options }}"
  vars:
    _pgcm_apt_options:
      - --reinstall
      - --option=DPkg::Options::=--force-confold
      - --option=DPkg::Lock::Timeout=300
  environment:
    DEBIAN_FRONTEND: noninteractive
  changed_when: true
