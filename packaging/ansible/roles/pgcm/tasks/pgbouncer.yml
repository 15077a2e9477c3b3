---
- name: Install and start PgBouncer
  ansible.builtin.include_tasks: proxy_file.yml
  vars:
    _pgcm_proxy: pgbouncer
    _pgcm_proxy_file: /etc/pgbouncer/pgbouncer.ini

- name: List the poolers
  ansible.builtin.command:
    argv: [pgcm, pooler, list, --json]
  delegate_to: "{{ _pgcm_operator }}"
  register: _pgcm_poolers
  check_mode: false
  changed_when: false
  failed_when: _pgcm_poolers.rc not in [0, 3]

- name: Connect it to the cluster
  vars:
    _pgcm_known: "{{ (_pgcm_poolers.stdout | from_json).poolers | pgcm_on_host(inventory_hostname, _pgcm_own_address) }}"
    _pgcm_works: "{{ _pgcm_known | length > 0 and _pgcm_known[0].route != '' }}"
    _pgcm_missing_roles: "{{ _pgcm_cluster.pgcm_pooler_roles | difference(_pgcm_verifiers.stdout | from_json) }}"
  block:
    # pgcm-routes keeps the line of pgcm current, with a salt of its own.
    - name: Write the verifiers into the auth file
      ansible.builtin.lineinfile:
        path: /etc/pgbouncer/userlist.txt
        regexp: '^"{{ item.key | regex_escape }}"\s'
        line: '"{{ item.key }}" "{{ item.value }}"'
        create: true
        owner: postgres
        mode: "0640"
      loop: "{{ _pgcm_verifiers.stdout | from_json | dict2items }}"
      when: item.key != 'pgcm' or not _pgcm_works
      register: _pgcm_auth_file
      no_log: true

    - name: Report the roles that cannot log in yet
      ansible.builtin.debug:
        msg: "Create these roles with a password, and run the playbook again: {{ _pgcm_missing_roles | join(', ') }}"
      when: _pgcm_missing_roles | length > 0

    - name: Write the file of each node
      ansible.builtin.command:
        argv: [pgcm, config, pgbouncer, --table, --output=/etc/pgbouncer]
        creates: /etc/pgbouncer/pgcm-*.ini

    - name: Reload PgBouncer  # noqa: no-handler
      ansible.builtin.systemd:
        name: pgbouncer
        state: reloaded
      when: _pgcm_auth_file is changed and not ansible_check_mode

    - name: Run pgcm pooler add
      ansible.builtin.command:
        argv: "{{ ['pgcm', 'pooler', 'add', '--table', inventory_hostname, _pgcm_console] + _pgcm_site_option }}"
      vars:
        _pgcm_console: host={{ _pgcm_own_address }} port=6432
      delegate_to: "{{ _pgcm_operator }}"
      throttle: 1
      when: _pgcm_known | length == 0
      changed_when: true
