---
- name: Set up the PostgreSQL cluster
  hosts: pgcm
  become: true
  gather_facts: false
  roles:
    - pgcm
