---
- name: Install and start HAProxy
  ansible.builtin.include_tasks: proxy_file.yml
  vars:
    _pgcm_proxy: haproxy
    _pgcm_proxy_file: /etc/haproxy/haproxy.cfg

- name: Look for the sections that pgcm maintains
  ansible.builtin.command:
    argv: [grep, --quiet, "# pgcm: primary of ", /etc/haproxy/haproxy.cfg]
  register: _pgcm_marker
  changed_when: false
  failed_when: false

- name: Refuse a file that would not follow the members
  ansible.builtin.fail:
    msg: >-
      /etc/haproxy/haproxy.cfg is your own; add to its section for writers the comment
      "# pgcm: primary of {{ (_pgcm_shown.stdout | from_json).cluster.name }}"
  when: _pgcm_marker.rc | default(0) != 0
