---
- name: Collect the variables of the role
  ansible.builtin.set_fact:
    _pgcm_variables: "{{ dict(_pgcm_names | zip(query('ansible.builtin.vars', *_pgcm_names))) }}"
  vars:
    _pgcm_names: "{{ query('ansible.builtin.varnames', '^pgcm_') }}"
  no_log: "{{ pgcm_backup is mapping and 'options' in pgcm_backup }}"

- name: Refuse invalid variables
  ansible.builtin.fail:
    msg: "{{ _pgcm_errors | join('; ') }}"
  when: _pgcm_errors | length > 0
  vars:
    _pgcm_first_variables: "{{ hostvars[ansible_play_batch[0]]._pgcm_variables }}"
    _pgcm_errors: "{{ _pgcm_variables | pgcm_variable_errors(_pgcm_first_variables, group_names) }}"
