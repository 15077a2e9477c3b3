---
- name: Look for the files of an earlier installation
  ansible.builtin.find:
    paths: "{{ _pgcm_package_copy | dirname }}"
    patterns: ["{{ _pgcm_package_copy | basename }}", "{{ _pgcm_unfinished_mark | basename }}"]
    get_checksum: true
  register: _pgcm_files

- name: Update apt's package lists
  ansible.builtin.command:  # noqa: command-instead-of-module
    argv: [apt-get, update]
  when: _pgcm_follows_apt
  changed_when: false

# A failure is final only with fresh lists. Otherwise the installation updates them, or copies the file, and tries again.
- name: Ask apt whether it would install the package
  ansible.builtin.command:  # noqa: command-instead-of-module
    argv: "{{ _pgcm_apt_install + ['--simulate'] }}"
  register: _pgcm_simulation
  check_mode: false
  changed_when: false
  failed_when: _pgcm_simulation.rc != 0 and _pgcm_follows_apt and not ansible_check_mode

- name: Decide whether to install the package
  ansible.builtin.set_fact:
    _pgcm_needs_package: >-
      {{ _pgcm_simulation.rc != 0
         or _pgcm_simulation.stdout is search('^(Inst|Conf) pgcm ', multiline=true)
         or _pgcm_unfinished_mark in _pgcm_checksums
         or (pgcm_package_file != '' and _pgcm_checksums.get(_pgcm_package_copy) != pgcm_package_file | pgcm_sha1) }}
  vars:
    _pgcm_checksums: "{{ _pgcm_files.files | items2dict(key_name='path', value_name='checksum') }}"
