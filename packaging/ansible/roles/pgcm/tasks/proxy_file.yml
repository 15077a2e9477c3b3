---
# Installs the package _pgcm_proxy, and replaces its example _pgcm_proxy_file. A file that the site has edited stays.
- name: Install the proxy
  ansible.builtin.include_tasks: dependency.yml
  vars:
    _pgcm_dependency: "{{ _pgcm_proxy }}"

- name: List the files that differ from the package {{ _pgcm_proxy }}
  ansible.builtin.command:
    argv: [dpkg, --verify, "{{ _pgcm_proxy }}"]
  register: _pgcm_edited
  check_mode: false
  changed_when: false
  failed_when: _pgcm_edited.rc != 0 and not ansible_check_mode

- name: Replace the package's example
  when: _pgcm_proxy_file not in _pgcm_edited.stdout.split()
  block:
    - name: Print the configuration of {{ _pgcm_proxy }}
      ansible.builtin.command:
        argv: [pgcm, config, "{{ _pgcm_proxy }}"]
      delegate_to: "{{ _pgcm_operator }}"
      register: _pgcm_printed
      check_mode: false
      changed_when: false

    # First, so that the next run starts it after an interruption.
    - name: Stop the unconfigured {{ _pgcm_proxy }}
      ansible.builtin.systemd:
        name: "{{ _pgcm_proxy }}"
        state: stopped
      when: not ansible_check_mode

    - name: Write {{ _pgcm_proxy_file }}  # noqa: risky-file-permissions
      ansible.builtin.copy:
        content: "{{ _pgcm_printed.stdout }}\n"
        dest: "{{ _pgcm_proxy_file }}"
      diff: false  # it would be the package's whole example, with its sample passwords

    - name: Remember the new proxy
      ansible.builtin.set_fact:
        _pgcm_has_new_proxy: true

- name: Start {{ _pgcm_proxy }}
  ansible.builtin.systemd:
    name: "{{ _pgcm_proxy }}"
    state: started
    enabled: true
  when: _pgcm_edited.rc == 0
