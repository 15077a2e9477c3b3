---
# The entry point for the second play. It takes the cluster's variables from the first one.
- name: Find the node that runs pgcm's commands
  ansible.builtin.set_fact:
    _pgcm_cluster_plan: "{{ _pgcm_plans | first | default({}) }}"
  vars:
    _pgcm_plans: >-
      {{ groups[pgcm_group] | map('extract', hostvars) | selectattr('_pgcm_plan', 'defined')
         | map(attribute='_pgcm_plan') }}

- name: Refuse to run without the nodes
  ansible.builtin.fail:
    msg: a node of the group {{ pgcm_group }} must be in the same run; add it to --limit
  when: "'operator' not in _pgcm_cluster_plan"

# In check mode, a cluster that does not exist yet cannot be asked.
- name: Set up this host
  when: not (ansible_check_mode and _pgcm_cluster_plan.founder)
  vars:
    _pgcm_operator: "{{ _pgcm_cluster_plan.operator }}"
    _pgcm_cluster: "{{ hostvars[_pgcm_operator]._pgcm_variables }}"
    _pgcm_follows: "{{ group_names | intersect(['pgcm_haproxy', 'pgcm_pgbouncer', 'pgcm_monitor']) | length > 0 }}"
  block:
    - name: Read what this host needs of the cluster
      ansible.builtin.import_tasks: inspect_cluster.yml

    - name: Set up the witness
      ansible.builtin.include_tasks: witness.yml
      when: "'pgcm_witness' in group_names"

    - name: Install and configure pgcm
      ansible.builtin.include_tasks: monitor.yml
      vars:
        pgcm_package_file: "{{ _pgcm_cluster.pgcm_package_file }}"
        pgcm_package_version: "{{ _pgcm_cluster.pgcm_package_version }}"
      when: _pgcm_follows and inventory_hostname not in groups[pgcm_group]

    - name: Set up HAProxy
      ansible.builtin.include_tasks: haproxy.yml
      when: "'pgcm_haproxy' in group_names"

    - name: Set up PgBouncer
      ansible.builtin.include_tasks: pgbouncer.yml
      when: "'pgcm_pgbouncer' in group_names"

    # The unit can write only to the directories that existed at its start.
    - name: Let pgcm maintain the files of this host
      ansible.builtin.systemd:
        name: pgcm-routes
        state: "{{ 'restarted' if _pgcm_has_new_proxy | default(false) else 'started' }}"
        enabled: true
      when: _pgcm_follows and not (ansible_check_mode and _pgcm_needs_package)

    - name: Wait until the cluster is healthy
      ansible.builtin.command:
        argv: [pgcm, status, --wait, --table, "--timeout={{ _pgcm_cluster.pgcm_health_timeout }}s"]
      delegate_to: "{{ _pgcm_operator }}"
      run_once: true  # noqa: run-once[task]
      when: _pgcm_cluster_plan.has_all_members
      changed_when: false
