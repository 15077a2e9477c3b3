---
- name: Refuse a node as a witness
  ansible.builtin.fail:
    msg: a witness needs a host that is not a node
  when: inventory_hostname in groups[pgcm_group]

- name: List the servers of this host
  ansible.builtin.command:
    argv: [pg_lsclusters, --no-header]
  register: _pgcm_servers
  check_mode: false
  changed_when: false

- name: Prepare the server, and add it
  vars:
    _pgcm_psql: "{{ _pgcm_as_postgres + ['psql'] + _pgcm_psql_options }}"
    _pgcm_server: "{{ _pgcm_queried.stdout | from_json }}"
    _pgcm_witnesses: "{{ (_pgcm_shown.stdout | from_json).witnesses }}"
    _pgcm_is_new: "{{ _pgcm_witnesses | pgcm_on_host(inventory_hostname, _pgcm_own_address) | length == 0 }}"
  when: not ansible_check_mode
  block:
    - name: Create a server of the newest installed version
      ansible.builtin.shell:  # noqa: risky-shell-pipe
        cmd: pg_createcluster --start "$(ls -v /usr/lib/postgresql | tail -1)" main
      when: _pgcm_servers.stdout == ''
      changed_when: true

    - name: Query the server
      ansible.builtin.command:
        argv: "{{ _pgcm_psql }}"
        chdir: /
        stdin: >-
          SET search_path = '';
          SELECT json_build_object('port', current_setting('port'), 'hba_file', current_setting('hba_file'),
          'name', current_setting('cluster_name'), 'is_local', current_setting('listen_addresses') = 'localhost',
          'has_role', to_regrole('pgcm') IS NOT NULL, 'has_database', 'pgcm' IN (SELECT datname FROM pg_database),
          'clients', (SELECT count(*) - 1 FROM pg_stat_activity WHERE backend_type = 'client backend'))
      register: _pgcm_queried
      changed_when: false

    - name: Refuse to restart a server that is in use
      ansible.builtin.fail:
        msg: the witness must restart to listen on the network, which pgcm_allow_restart allows
      when: _pgcm_server.is_local and _pgcm_server.clients > 0 and not _pgcm_cluster.pgcm_allow_restart | bool

    # A role that exists may serve another cluster, and keeps its password.
    - name: Create the role and the database
      ansible.builtin.command:
        argv: "{{ _pgcm_psql }}"
        chdir: /
        stdin: |
          SET log_statement = none; SET log_min_duration_statement = -1; SET log_min_error_statement = panic;
          {% if not _pgcm_server.has_role %}
          CREATE ROLE pgcm LOGIN PASSWORD {{ (_pgcm_verifiers.stdout | from_json).pgcm | pgcm_sql_literal }};
          {% endif %}
          {% if not _pgcm_server.has_database %}CREATE DATABASE pgcm OWNER pgcm;{% endif %}
          REVOKE ALL ON DATABASE pgcm FROM PUBLIC;
          {% if _pgcm_server.is_local %}ALTER SYSTEM SET listen_addresses = '*';{% endif %}
      when: _pgcm_is_new or _pgcm_server.is_local or not _pgcm_server.has_database
      no_log: true
      changed_when: true

    - name: Admit the nodes
      ansible.builtin.lineinfile:
        path: "{{ _pgcm_server.hba_file }}"
        line: host pgcm pgcm {{ _pgcm_cluster.pgcm_witness_network }} scram-sha-256
        insertbefore: BOF
      register: _pgcm_admitted
      diff: false  # other entries may have a password

    - name: Apply the server's configuration
      ansible.builtin.command:
        argv: [pg_ctlcluster, "{{ _pgcm_server.name }}", "{{ 'restart' if _pgcm_server.is_local else 'reload' }}"]
      when: _pgcm_is_new or _pgcm_server.is_local or _pgcm_admitted is changed
      changed_when: true

    - name: Run pgcm witness add
      ansible.builtin.command:
        argv: "{{ ['pgcm', 'witness', 'add', '--table', inventory_hostname, _pgcm_conninfo] + _pgcm_site_option }}"
      vars:
        _pgcm_conninfo: host={{ _pgcm_own_address }} port={{ _pgcm_server.port }} dbname=pgcm
      delegate_to: "{{ _pgcm_operator }}"
      throttle: 1
      when: _pgcm_is_new
      changed_when: true
