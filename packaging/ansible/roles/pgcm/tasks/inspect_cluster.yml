---
- name: Ask a node
  delegate_to: "{{ _pgcm_operator }}"
  run_once: true  # noqa: run-once[task]
  check_mode: false
  no_log: true
  block:
    - name: Run pgcm config show
      ansible.builtin.command:
        argv: [pgcm, config, show, --json]
      register: _pgcm_shown
      changed_when: false

    - name: Read the server's port and socket directory
      ansible.builtin.slurp:
        src: "{{ (_pgcm_shown.stdout | from_json).postgres.data_dir }}/postmaster.pid"
      register: _pgcm_postmaster

    - name: Read the verifiers of the roles
      ansible.builtin.command:
        argv: "{{ _pgcm_as_postgres + _pgcm_psql + _pgcm_psql_options }}"
        stdin: >-
          SELECT pg_catalog.json_object_agg(rolname, rolpassword) FROM pg_catalog.pg_authid WHERE rolpassword <> ''
          AND rolname IN ({{ (['pgcm'] + _pgcm_cluster.pgcm_pooler_roles) | map('pgcm_sql_literal') | join(', ') }})
        chdir: /
      vars:
        _pgcm_lines: "{{ (_pgcm_postmaster.content | b64decode).splitlines() }}"
        _pgcm_psql:
          - "{{ (_pgcm_shown.stdout | from_json).postgres.bin_dir }}/psql"
          - --port={{ _pgcm_lines[3] }}
          - --host={{ _pgcm_lines[4] }}
      register: _pgcm_verifiers
      changed_when: false

# Connecting a UDP socket sends nothing.
- name: Find the address from which this host reaches the nodes
  ansible.builtin.command:
    argv: [python3, "-", "{{ (_pgcm_shown.stdout | from_json) | pgcm_local_host }}"]
    stdin: |
      import socket, sys
      family, kind, _, _, target = socket.getaddrinfo(sys.argv[1], 5432, type=socket.SOCK_DGRAM)[0]
      probe = socket.socket(family, kind)
      probe.connect(target)
      print(probe.getsockname()[0])
  register: _pgcm_source
  check_mode: false
  changed_when: false

- name: Keep that address
  ansible.builtin.set_fact:
    _pgcm_own_address: "{{ pgcm_address or _pgcm_source.stdout }}"
