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
  when: pgcm_package_file != '' or pgcm_package_version == 'present'
  changed_when: false

# The apt module cannot reinstall, and so would skip another build of the same version.
- name: Install the package
  ansible.builtin.command:  # noqa: command-instead-of-module
    argv:
      - apt-get
      - install
      - --yes
      - --reinstall
      - --no-remove
      - --option=DPkg::Options::=--force-confold
      - --option=DPkg::Lock::Timeout=300
      - "{{ _pgcm_package }}"
  environment:
    DEBIAN_FRONTEND: noninteractive
  changed_when: true
