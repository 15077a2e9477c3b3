---
- name: Start the agents and add the nodes
  any_errors_fatal: true
  block:
    - name: Start the agent of a member
      ansible.builtin.systemd:
        name: pgcm-watch
        state: started
        enabled: true
      when: inventory_hostname in _pgcm_plan.stopped

    - name: Install pgcm on the new hosts
      when: inventory_hostname in _pgcm_plan.installing
      block:
        - name: Install the package
          ansible.builtin.import_tasks: install.yml

        - name: Mark the installation as complete
          ansible.builtin.file:
            path: "{{ _pgcm_unfinished_mark }}"
            state: absent

    - name: Create the cluster
      when: inventory_hostname == _pgcm_plan.founder
      block:
        # An interrupted init may have written the configuration, after which --durability is refused.
        - name: Run pgcm init
          ansible.builtin.command:
            argv: "{{ ['pgcm', 'init', '--yes', '--quiet', '--table'] + _pgcm_node_options + _pgcm_init_options }}"
          vars:
            _pgcm_init_options: >-
              {{ {'--cluster': pgcm_cluster_name,
                  '--durability': '' if _pgcm_host.configured else pgcm_durability,
                  '--restart': pgcm_allow_restart | bool} | pgcm_options }}
          register: _pgcm_init
          no_log: true
          changed_when: true
          failed_when: false

        - name: Report the failure of pgcm init
          ansible.builtin.fail:
            msg: "{{ _pgcm_init.stderr | default('pgcm init did not run', true) }}"
          when: _pgcm_init.rc | default(1) != 0

    # Before a passive node joins, each member needs one.
    - name: Apply the sites
      ansible.builtin.include_tasks: site.yml
      when: pgcm_site != '' and inventory_hostname in _pgcm_plan.members + [_pgcm_plan.founder]

    - name: Add one host at a time
      ansible.builtin.include_tasks: join.yml
      loop: "{{ _pgcm_plan.joining }}"
      loop_control:
        loop_var: _pgcm_turn

    # After the joins, so that a replacement keeps the number of standbys up.
    - name: Remove the nodes
      ansible.builtin.command:
        argv: "{{ _pgcm_with_stdin_arguments + ['remove', '--yes', '--table', '--'] }}"
        stdin: "{{ item }}"
      loop: "{{ _pgcm_plan.removing }}"
      when: inventory_hostname == _pgcm_plan.operator
      changed_when: true

    # With a member down the cluster stays degraded, and the new host may be its replacement.
    - name: Wait until the cluster is healthy
      ansible.builtin.command:
        argv: [pgcm, status, --wait, --json, --timeout=5s]
      register: _pgcm_health
      until: _pgcm_health.rc == 0 or _pgcm_health.stdout | pgcm_route_alerts
      retries: "{{ pgcm_health_timeout | int // 6 + 1 }}"
      delay: 1
      when: inventory_hostname == _pgcm_plan.operator and _pgcm_plan.has_all_members
      changed_when: false
      failed_when: _pgcm_health.rc != 0 and not _pgcm_health.stdout | pgcm_route_alerts

    # The next play may be about to set that proxy up.
    - name: Report the routes that lack a new node
      ansible.builtin.debug:
        msg: "{{ _pgcm_health.stdout | pgcm_route_alerts }}"
      when: _pgcm_health.rc | default(0) != 0
