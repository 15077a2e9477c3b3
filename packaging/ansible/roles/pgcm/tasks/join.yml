---
# Each host gets its own invitation, because the clones before it may take longer than one is valid.
# no_log also hides errors, so a second task prints standard error, which never has the code.
- name: Invite {{ _pgcm_turn }}
  any_errors_fatal: true
  when: inventory_hostname == _pgcm_plan.primary
  block:
    - name: Check what pgcm init would change on the primary
      ansible.builtin.command:
        argv: [pgcm, init, --adopt, --dry-run, --json]
      register: _pgcm_preview
      changed_when: false

    - name: Refuse to restart the primary
      ansible.builtin.fail:
        msg: >-
          an invitation would restart the primary ({{ _pgcm_restarts | join('; ') }});
          first set these values with pgcm settings --restart
      vars:
        _pgcm_restarts: >-
          {{ (_pgcm_preview.stdout | from_json).steps | map(attribute='what') | select('search', 'restart the server') }}
      when: _pgcm_restarts | length > 0

    - name: Create an invitation
      ansible.builtin.command:
        argv: [pgcm, init, --adopt, --yes, --quiet, --table]
      register: _pgcm_invitation
      no_log: true
      changed_when: true
      failed_when: false

    - name: Report the failure of the invitation
      ansible.builtin.fail:
        msg: "{{ _pgcm_invitation.stderr | default('pgcm init did not run', true) }}"
      when: _pgcm_invitation.rc | default(1) != 0

- name: Add {{ _pgcm_turn }}
  any_errors_fatal: true
  when: inventory_hostname == _pgcm_turn
  block:
    - name: Run pgcm join
      ansible.builtin.command:
        argv: "{{ ['pgcm', 'join', '--quiet', '--table', _pgcm_words[-1]] + _pgcm_node_options + _pgcm_place }}"
        stdin: "{{ _pgcm_words[1] }}"
      vars:
        # echo CODE | sudo pgcm join ADDRESS:PORT
        _pgcm_words: "{{ hostvars[_pgcm_plan.primary]._pgcm_invitation.stdout.split() }}"
        _pgcm_active_site: "{{ hostvars[_pgcm_plan.primary]._pgcm_variables.pgcm_site }}"
        _pgcm_place: "{{ _pgcm_site_option + ([] if pgcm_site in ['', _pgcm_active_site] else ['--passive']) }}"
      register: _pgcm_join
      no_log: true
      changed_when: true
      failed_when: false

    - name: Report the failure of pgcm join
      ansible.builtin.fail:
        msg: "{{ _pgcm_join.stderr | default('pgcm join did not run', true) }}"
      when: _pgcm_join.rc | default(1) != 0
