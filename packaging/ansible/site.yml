---
- name: Set up the PostgreSQL cluster
  hosts: pgcm
  become: true
  gather_facts: false
  roles:
    - pgcm

- name: Set up the hosts around the cluster
  hosts: pgcm_haproxy:pgcm_pgbouncer:pgcm_monitor:pgcm_witness
  become: true
  gather_facts: false
  vars:
    ansible_pipelining: true
  tasks:
    - name: Run the role's tasks for them
      ansible.builtin.include_role:
        name: pgcm
        tasks_from: other_hosts
