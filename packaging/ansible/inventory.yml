---
pgcm:
  hosts:
    p1:
      ansible_host: 10.0.0.1
    p2:
      ansible_host: 10.0.0.2
    p3:
      ansible_host: 10.0.0.3
  vars:
    # Without pipelining, the invitation code is briefly in a temporary file.
    ansible_pipelining: true
    ansible_python_interpreter: /usr/bin/python3

    pgcm_package_file: "{{ playbook_dir }}/pgcm.deb"
    pgcm_settings:
      work_mem: 16MB
      log_lock_waits: true
    pgcm_hba:
      - host shop app 192.0.2.0/24 scram-sha-256

# Optional; give them hosts as above. One host can be in several of these groups.
pgcm_haproxy:
pgcm_pgbouncer:
pgcm_monitor:
pgcm_witness:
