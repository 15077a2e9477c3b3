---
- name: Compare the installed package
  ansible.builtin.import_tasks: inspect_package.yml

- name: Install pgcm
  when: _pgcm_needs_package and not ansible_check_mode
  block:
    - name: Install the package
      ansible.builtin.import_tasks: install.yml

    - name: Mark the installation as complete
      ansible.builtin.file:
        path: "{{ _pgcm_unfinished_mark }}"
        state: absent

- name: Look for the key of this host
  ansible.builtin.stat:
    path: "{{ _pgcm_config }}.key"
    get_checksum: false
  register: _pgcm_key

- name: Read the status of the cluster from here
  ansible.builtin.command:
    argv: [pgcm, status, --json]
  register: _pgcm_status
  check_mode: false
  changed_when: ansible_check_mode and (_pgcm_needs_package or not _pgcm_key.stat.exists)
  failed_when: false

- name: Read the status of the cluster from a node
  ansible.builtin.command:
    argv: [pgcm, status, --json]
  delegate_to: "{{ _pgcm_operator }}"
  register: _pgcm_expected
  check_mode: false
  changed_when: false
  failed_when: _pgcm_expected.stdout == ''

- name: Refuse to take a host that works for another cluster
  ansible.builtin.fail:
    msg: "{{ _pgcm_config }} belongs to another cluster; take this host out of the inventory, or delete that file"
  when: _pgcm_status.stdout | default('{}', true) | from_json | pgcm_is_other_cluster(_pgcm_expected.stdout | from_json)

- name: Admit this host, and configure it
  vars:
    _pgcm_seen: "{{ _pgcm_status.stdout | default('{}', true) | from_json }}"
    _pgcm_cluster_name: "{{ (_pgcm_shown.stdout | from_json).cluster.name }}"
    _pgcm_has_access: "{{ _pgcm_status.rc in [0, 3] }}"
  when: not (ansible_check_mode or _pgcm_key.stat.exists and _pgcm_has_access)
  block:
    - name: Refuse to replace the configuration of another cluster
      ansible.builtin.fail:
        msg: "{{ _pgcm_config }} belongs to a node or to another cluster"
      when: _pgcm_seen | length > 0 and (_pgcm_seen.local or _pgcm_seen.cluster != _pgcm_cluster_name)

    - name: Create a directory on the node
      ansible.builtin.tempfile:
        state: directory
        path: /run
      delegate_to: "{{ _pgcm_operator }}"
      register: _pgcm_folder

    - name: Run pgcm config monitor
      ansible.builtin.command:
        argv: [pgcm, config, monitor, --yes, --table, --routes, "--address={{ _pgcm_own_address }}", pgcm.toml]
        chdir: "{{ _pgcm_folder.path }}"
      delegate_to: "{{ _pgcm_operator }}"
      throttle: 1
      changed_when: true

    - name: Fetch the files
      ansible.builtin.slurp:
        src: "{{ _pgcm_folder.path }}/{{ item }}"
      loop: "{{ ['pgcm.toml.key'] + ([] if _pgcm_has_access else ['pgcm.toml']) }}"
      delegate_to: "{{ _pgcm_operator }}"
      register: _pgcm_fetched
      no_log: true

    - name: Install the files
      ansible.builtin.copy:
        content: "{{ item.content | b64decode }}"
        dest: "{{ _pgcm_config | dirname }}/{{ item.item }}"
        owner: root
        mode: "0600"
        backup: true
      loop: "{{ _pgcm_fetched.results }}"
      register: _pgcm_configured
      no_log: true
  always:
    - name: Delete the directory on the node
      ansible.builtin.file:
        path: "{{ _pgcm_folder.path }}"
        state: absent
      delegate_to: "{{ _pgcm_operator }}"
      when: _pgcm_folder.path is defined

- name: Publish the metrics
  ansible.builtin.systemd:
    name: pgcm-serve
    state: "{{ 'restarted' if _pgcm_configured.changed else 'started' }}"
    enabled: true
  when: "'pgcm_monitor' in group_names and not (ansible_check_mode and _pgcm_needs_package)"
