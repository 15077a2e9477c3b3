---
galaxy_info:
  role_name: pgcm
  author: pgcm
  description: Installs and updates pgcm, and creates and configures a PostgreSQL cluster with automatic failover
  license: PostgreSQL
  min_ansible_version: "2.14"
  platforms:
    - name: Debian
      versions:
        - all
dependencies: []
