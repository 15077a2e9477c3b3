---
# docs/ansible.md explains these variables.

# The inventory group that has all nodes of the cluster, and no other host.
pgcm_group: pgcm

# The absolute path of a .deb file on the control node. If empty, the package comes from apt.
pgcm_package_file: ""
# From apt: a version, "latest", or "present", which keeps the installed one.
pgcm_package_version: present

# Only for a new cluster. It is created on the first host of the group.
pgcm_cluster_name: main
pgcm_durability: ""

# Only for a host that is not a node yet. If empty, pgcm chooses.
pgcm_node_name: ""
pgcm_address: ""
pgcm_data_dir: ""

# Of a node, witness or pooler. A new node outside the primary's site joins as passive.
pgcm_site: ""

# PostgreSQL's settings for all nodes. The value null resets one.
pgcm_settings: {}
# Allows a rolling restart, which ends with a switchover.
pgcm_allow_restart: false

# All entries of `pgcm hba`, in their order. With null the role leaves them alone.
pgcm_hba: null

# The names of the nodes that must not be members.
pgcm_removed_nodes: []

# An unused address of the nodes' subnet, or one for each site; "" removes it. With null the role leaves it alone.
pgcm_virtual_ip: null

# The options of `pgcm backup setup`: repository, stanza, every, full_every, and as options the text of a pgbackrest.conf.
pgcm_backup: {}

# The roles that log in through PgBouncer.
pgcm_pooler_roles: []

# From where a witness admits the nodes, also future ones, as in pg_hba.conf.
pgcm_witness_network: samenet

# Seconds to wait for a healthy cluster.
pgcm_health_timeout: 300
