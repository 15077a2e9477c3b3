-- Makes the two roles and the database that pgcm needs, with the least privileges that are enough.
-- For psql, PostgreSQL 12 to 19. The script can be run again.
--
--   psql -X -d postgres -f least-privilege.sql              -- on the primary, and on each witness, as a superuser
--   psql -X -d postgres -c '\password pgcm' -c '\password replicator'
--
-- The agents log in to the database pgcm (cluster.dbname = "pgcm"). It is empty, and only pgcm's role may log in: every
-- role that may log in to this database can take the advisory locks that are the votes.
-- If cluster.dbname is another database: -v dbname=postgres. That database gets the grants, and everybody may still log
-- in to it.
-- On 12 to 14 only a superuser may use ALTER SYSTEM and CHECKPOINT, and write the mark of a promotion. There,
-- -v superuser=yes makes the role pgcm a superuser.
--
-- These lines belong into pg_hba.conf on every node, above all other lines, because the first line that matches decides.
-- They are for the agent's own server, and for the hosts of all nodes:
--   local  all          pgcm                     scram-sha-256
--   host   all          pgcm        10.0.0.0/24  scram-sha-256
--   host   replication  replicator  10.0.0.0/24  scram-sha-256
--   host   pgcm         replicator  10.0.0.0/24  scram-sha-256
-- The last line is for PostgreSQL 17 and later, where standbys copy the logical slots of the primary.
-- The passwords belong into a passfile with mode 0600 that is owned by the user who runs pgcm.

\set ON_ERROR_STOP on
-- A superuser runs this script. With an empty search_path it cannot call a function that another user has put into the
-- schema public.
SET search_path = '';
SET client_min_messages = warning;
SELECT current_setting('server_version_num')::int >= 150000 AS from_15,
       current_setting('server_version_num')::int >= 160000 AS from_16,
       current_setting('server_version_num')::int >= 170000 AS from_17 \gset

-- Standbys log in with this role to stream, and pg_basebackup uses it to copy the primary.
SELECT 'CREATE ROLE replicator LOGIN REPLICATION'
 WHERE NOT EXISTS (SELECT FROM pg_roles WHERE rolname = 'replicator') \gexec

-- The agents log in with this role. They need REPLICATION to log in when all other connections are taken, to read the
-- timeline of a standby, and to make replication slots.
SELECT 'CREATE ROLE pgcm LOGIN REPLICATION'
 WHERE NOT EXISTS (SELECT FROM pg_roles WHERE rolname = 'pgcm') \gexec

\if :{?dbname}
\else
    \set dbname pgcm
    -- From template0, because template1 may have functions of other users.
    SELECT 'CREATE DATABASE pgcm TEMPLATE template0'
     WHERE NOT EXISTS (SELECT FROM pg_database WHERE datname = 'pgcm') \gexec
    REVOKE ALL ON DATABASE pgcm FROM PUBLIC;
    GRANT CONNECT ON DATABASE pgcm TO pgcm;
\endif

-- A grant on a function is valid in one database only.
\connect :"dbname"
SET search_path = '';
SET client_min_messages = warning;

BEGIN;

-- To read the state of the walreceiver, primary_conninfo and sizes.
GRANT pg_monitor TO pgcm;

-- Agents exchange their status through pg_stat_activity.query.
-- Only once: it would collide with an agent that writes a setting of the role at the same moment.
SELECT 'ALTER ROLE pgcm SET track_activities = on'
 WHERE NOT EXISTS (SELECT FROM pg_roles WHERE rolname = 'pgcm' AND 'track_activities=on' = ANY (rolconfig)) \gexec

-- To promote the server, to reload a changed setting, to resume a paused replay, and to shorten a switchover.
GRANT EXECUTE ON FUNCTION pg_promote(boolean, integer), pg_reload_conf(), pg_wal_replay_resume(),
    pg_switch_wal() TO pgcm;

-- To end queries that delay a change of primary, where the agent cannot signal the server's processes.
GRANT pg_signal_backend TO pgcm;

-- pg_rewind reads the files of the primary with these functions.
GRANT EXECUTE ON FUNCTION pg_ls_dir(text, boolean, boolean), pg_stat_file(text, boolean), pg_read_binary_file(text),
    pg_read_binary_file(text, bigint, bigint, boolean) TO pgcm;

-- `pgcm config check` reads here whether the configuration files have errors, and which roles may log in.
GRANT SELECT ON pg_hba_file_rules, pg_file_settings TO pgcm;
GRANT EXECUTE ON FUNCTION pg_hba_file_rules(), pg_show_all_file_settings() TO pgcm;

\if :from_15
    -- After a promotion, so that pg_rewind sees the new timeline.
    GRANT pg_checkpoint TO pgcm;
    GRANT ALTER SYSTEM ON PARAMETER synchronous_standby_names, primary_conninfo, primary_slot_name,
        wal_retrieve_retry_interval, recovery_min_apply_delay TO pgcm;
    -- For `pgcm settings`: of these a standby needs as much as the primary.
    GRANT ALTER SYSTEM ON PARAMETER max_connections, max_worker_processes, max_wal_senders, max_prepared_transactions,
        max_locks_per_transaction TO pgcm;
    -- The promotion marker, a pause, the membership, requests and the planned operation are settings of the role pgcm.
    GRANT SET ON PARAMETER "pgcm.promotion", "pgcm.pause", "pgcm.switchover", "pgcm.members", "pgcm.rebuild",
        "pgcm.operation" TO pgcm;
\elif :{?superuser}
    ALTER ROLE pgcm SUPERUSER;
\else
    \echo 'Before PostgreSQL 15, ALTER SYSTEM, CHECKPOINT and the settings that pgcm keeps at its role need a superuser:'
    \echo 'without a superuser pgcm can look, keep the lease, elect and promote. But pgcm cannot write the mark of a'
    \echo 'promotion, point a running standby at another primary, pause, switch over, or set synchronous_standby_names.'
    \echo 'Run this script with -v superuser=yes to make the role pgcm a superuser.'
\endif

\if :from_16
    -- To use the connections that are reserved for such roles when all others are taken (reserved_connections).
    GRANT pg_use_reserved_connections TO pgcm;
\endif

\if :from_17
    -- Logical replication that goes on after a failover. Standbys log in to this database to copy the logical slots.
    GRANT ALTER SYSTEM ON PARAMETER sync_replication_slots, hot_standby_feedback, synchronized_standby_slots TO pgcm;
    GRANT CONNECT ON DATABASE :"dbname" TO replicator;
\endif

COMMIT;
