---
_pgcm_config: /etc/pgcm/pgcm.toml

# The file that was installed last. Its checksum distinguishes two builds with the same version.
_pgcm_package_copy: /var/cache/pgcm-ansible.deb
# Exists until an installation is complete, so that the next run repeats one that was interrupted.
_pgcm_unfinished_mark: /var/cache/pgcm-ansible.unfinished

_pgcm_apt_package: "{{ 'pgcm' if pgcm_package_version in ['present', 'latest'] else 'pgcm=' ~ pgcm_package_version }}"
_pgcm_package: "{{ _pgcm_package_copy if pgcm_package_file else _pgcm_apt_package }}"
_pgcm_follows_apt: "{{ not pgcm_package_file and pgcm_package_version != 'present' }}"
_pgcm_apt_install: >-
  {{ ['apt-get', 'install', '--yes', '--no-remove', _pgcm_package]
     + ([] if pgcm_package_file or _pgcm_follows_apt else ['--no-upgrade']) }}

# The command module expands $NAME and ~ in its arguments. Text from variables therefore reaches pgcm through xargs,
# as one argument for each line of standard input.
_pgcm_with_stdin_arguments: [xargs, '--delimiter=\n', --exit, pgcm]

_pgcm_node_options: >-
  {{ {'--name': pgcm_node_name, '--address': pgcm_address, '--pgdata': pgcm_data_dir} | pgcm_options }}
_pgcm_wait_for_health: [pgcm, status, --wait, --table, "--timeout={{ pgcm_health_timeout }}s"]
_pgcm_dry_run: "{{ ['--dry-run'] if ansible_check_mode else [] }}"

_pgcm_as_postgres: [runuser, --user=postgres, --]
_pgcm_psql_options: [--no-psqlrc, --no-align, --tuples-only, --quiet, --set=ON_ERROR_STOP=1]

_pgcm_site_option: "{{ {'--site': pgcm_site} | pgcm_options }}"
