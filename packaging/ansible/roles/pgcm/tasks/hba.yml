---
- name: List the entries of pg_hba.conf
  ansible.builtin.command:
    argv: [pgcm, hba, list, --json]
  register: _pgcm_hba_list
  no_log: true  # an entry that was written by hand may have an LDAP password
  check_mode: false
  changed_when: false

- name: Find the primary, whose entries are the newest
  ansible.builtin.command:
    argv: [pgcm, status, --json]
  register: _pgcm_status
  check_mode: false
  changed_when: false
  failed_when: _pgcm_status.rc not in [0, 3]

# Each edit presumes the ones before it, so check mode cannot pass them to --dry-run.
- name: Change the entries on all nodes
  vars:
    _pgcm_primary_node: "{{ (_pgcm_status.stdout | from_json).primary }}"
    _pgcm_edits: "{{ pgcm_hba | pgcm_hba_edits(_pgcm_hba_list.stdout | from_json, _pgcm_primary_node) }}"
  block:
    - name: Run pgcm hba
      ansible.builtin.include_tasks: hba_edit.yml
      loop: "{{ [] if ansible_check_mode else _pgcm_edits }}"
      loop_control:
        loop_var: _pgcm_edit

    - name: Show the edits of pg_hba.conf
      ansible.builtin.debug:
        msg: "{{ _pgcm_edits | map('join', ' ') }}"
      when: ansible_check_mode and _pgcm_edits | length > 0
      changed_when: true
