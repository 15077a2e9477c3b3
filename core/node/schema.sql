-- What `pgcm join`, `hba`, `settings` and `backup` need in the database pgcm. `pgcm init` runs this as a superuser, in
-- one transaction, and may run it again. The role pgcm_join has the invitation's code as the source of its password,
-- and expires with the invitation.

CREATE SCHEMA IF NOT EXISTS pgcm;
DO $$ BEGIN
    IF NOT (SELECT rolsuper FROM pg_namespace JOIN pg_roles r ON r.oid = nspowner WHERE nspname = 'pgcm') THEN
        RAISE 'schema pgcm in database pgcm is not owned by a superuser';
    END IF;
    IF to_regrole('pgcm_join') IS NULL THEN
        CREATE ROLE pgcm_join;
    END IF;
END $$;

-- Earlier releases kept the invitation in a setting, which every role can read.
ALTER ROLE pgcm_join RESET ALL;

CREATE TABLE IF NOT EXISTS pgcm.invitation (
    sealed text NOT NULL,
    config_file text NOT NULL  -- pgcm.toml on the host that issued it
);

-- The addresses from which a node connects. pg_hba.conf admits them until expires_at, and while the membership has that
-- node with that host. The primary's agent revokes INSERT and UPDATE once it can write the table as a superuser.
DO $$ BEGIN
    IF to_regclass('pgcm.client_addresses') IS NULL THEN
        CREATE TABLE pgcm.client_addresses (
            node text,
            host text,
            address inet,
            expires_at timestamptz DEFAULT now() + interval '1 hour',
            PRIMARY KEY (node, host, address)
        );
        GRANT INSERT, UPDATE ON pgcm.client_addresses TO pgcm;
    END IF;
END $$;

-- Agents apply the next three tables with a superuser's privileges, so only superusers may write them.

-- One row: the lines that `pgcm hba` maintains in pg_hba.conf.
CREATE TABLE IF NOT EXISTS pgcm.hba (
    version bigint PRIMARY KEY,
    entries text NOT NULL
);
INSERT INTO pgcm.hba SELECT 0, '' WHERE NOT EXISTS (SELECT FROM pgcm.hba);

-- The changes of `pgcm settings` that a node has missed. Its agent runs each version once.
CREATE TABLE IF NOT EXISTS pgcm.deferred_settings (
    node text,
    name text,
    version bigint NOT NULL,
    statement text NOT NULL,
    PRIMARY KEY (node, name)
);

-- At most one row: the settings of `pgcm backup setup`, encrypted with the admin key.
CREATE TABLE IF NOT EXISTS pgcm.backup (
    version bigint PRIMARY KEY,
    sealed text NOT NULL
);

-- The audit trail of `pgcm history`. pgcm's role can add to it, but neither change nor delete a row.
CREATE TABLE IF NOT EXISTS pgcm.changes (
    id text,
    is_final boolean,
    record text NOT NULL,  -- pgcm.change/1
    stored_at timestamptz NOT NULL DEFAULT now(),
    PRIMARY KEY (id, is_final)
);

-- The hosts of `pgcm config monitor --routes`, which fetch the next password with a role of their own.
CREATE TABLE IF NOT EXISTS pgcm.hosts (
    login text PRIMARY KEY,
    sealed_key text NOT NULL,  -- the host's key, encrypted with the admin key
    sealed_password text       -- that of pgcm's role, encrypted with the host's key
);

-- A counter would repeat a version whose commit was lost in a failover.
CREATE OR REPLACE FUNCTION pgcm.version_after(bigint) RETURNS bigint
LANGUAGE sql STABLE SET search_path = pg_catalog, pg_temp AS $$
    SELECT greatest($1 + 1, (date_part('epoch', now()) * 1000)::bigint)
$$;

-- For `pgcm hba list`: pg_hba.conf without comment lines, other than markers, and without passwords.
CREATE OR REPLACE FUNCTION pgcm.hba_text() RETURNS bytea
LANGUAGE sql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
    SELECT decode(regexp_replace(entries, '(ldapbindpasswd|radiussecrets).*', E'\\1=********', 'gn'), 'escape')
      FROM encode(pg_read_binary_file(current_setting('hba_file')), 'escape') file,
           replace(file, chr(13), '') without_cr,
           replace(without_cr, repeat(chr(92), 2) || chr(10), '') without_continuations,
           regexp_replace(without_continuations, '^[[:blank:]]*#(?! BEGIN | END ).*', '', 'gn') entries
$$;

CREATE OR REPLACE FUNCTION pgcm.invitation_is_valid() RETURNS boolean
LANGUAGE sql STABLE SET search_path = pg_catalog, pg_temp AS $$
    SELECT EXISTS (SELECT FROM pgcm.invitation, pg_roles WHERE rolname = 'pgcm_join' AND rolvaliduntil > now())
$$;

CREATE OR REPLACE FUNCTION pgcm.request_admission(node text, host text, addresses inet[]) RETURNS void
LANGUAGE sql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
    INSERT INTO pgcm.client_addresses
    SELECT DISTINCT $1, $2, a FROM unnest($3 || inet_client_addr()) a WHERE a IS NOT NULL AND pgcm.invitation_is_valid()
        ON CONFLICT ON CONSTRAINT client_addresses_pkey DO UPDATE SET expires_at = DEFAULT
$$;

CREATE OR REPLACE FUNCTION pgcm.agent_configuration() RETURNS bytea
LANGUAGE sql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
    SELECT pg_read_binary_file(config_file) FROM pgcm.invitation WHERE pgcm.invitation_is_valid()
$$;

-- The server's configuration files. Those in the directory of postgresql.conf have a relative name and their content.
-- The others, such as the host's certificate, have only their path.
CREATE OR REPLACE FUNCTION pgcm.configuration_files() RETURNS TABLE (name text, content bytea, is_hba boolean)
LANGUAGE sql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
    WITH place AS (
        SELECT regexp_replace(current_setting('config_file'), '[^/]*$', '') AS folder, current_setting('hba_file') AS hba
    ), paths (path) AS (
        SELECT setting FROM pg_settings WHERE name IN ('config_file', 'hba_file', 'ident_file')
        UNION SELECT sourcefile FROM pg_file_settings
        -- An included file without settings is in no view.
        UNION SELECT folder || f FROM place, pg_ls_dir(folder) f
               WHERE f LIKE '%.conf' AND f <> 'start.conf' AND NOT (pg_stat_file(folder || f, true)).isdir
        -- pg_hba.conf can include files since PostgreSQL 16, and lists of names with @.
        UNION SELECT to_jsonb(r) ->> 'file_name' FROM pg_hba_file_rules r
        UNION SELECT CASE WHEN m[1] LIKE '/%' THEN '' ELSE regexp_replace(hba, '[^/]*$', '') END || m[1]
                FROM place, regexp_replace(encode(pg_read_binary_file(hba), 'escape'), '#.*', '', 'gn') entries,
                     regexp_matches(entries, '[[:space:],]@([^[:space:],]+)', 'g') m
        UNION SELECT setting FROM pg_settings
               WHERE name LIKE 'ssl%file' AND setting LIKE '/%' AND current_setting('ssl') = 'on'
    )
    SELECT * FROM (
        SELECT CASE WHEN inside THEN substr(path, length(folder) + 1) ELSE path END,
               CASE WHEN inside THEN pg_read_binary_file(path) END, path = hba
          FROM place, paths, LATERAL (SELECT starts_with(path, folder) AND path NOT LIKE '%/../%' AS inside) i
         WHERE path NOT LIKE '%/postgresql.auto.conf' AND (pg_stat_file(path, true)).size IS NOT NULL
        UNION ALL
        SELECT 'postgresql.auto.conf', coalesce(pg_read_binary_file('postgresql.auto.conf', 0, 1048576, true), ''), false
    ) files WHERE pgcm.invitation_is_valid()
$$;

REVOKE ALL ON SCHEMA pgcm FROM PUBLIC;
REVOKE ALL ON ALL FUNCTIONS IN SCHEMA pgcm FROM PUBLIC;
GRANT USAGE ON SCHEMA pgcm TO pgcm, pgcm_join;

GRANT SELECT, DELETE ON pgcm.invitation TO pgcm;
GRANT SELECT, DELETE ON pgcm.client_addresses TO pgcm;
GRANT EXECUTE ON FUNCTION pgcm.invitation_is_valid(), pgcm.hba_text() TO pgcm;
REVOKE ALL ON pgcm.hba, pgcm.deferred_settings, pgcm.backup FROM PUBLIC, pgcm;  -- in case of default privileges
REVOKE ALL ON pgcm.changes, pgcm.hosts FROM PUBLIC, pgcm;
GRANT SELECT, INSERT (id, is_final, record) ON pgcm.changes TO pgcm;
GRANT SELECT (version) ON pgcm.hba TO pgcm;
GRANT SELECT (node, name, version) ON pgcm.deferred_settings TO pgcm;

GRANT CONNECT ON DATABASE pgcm TO pgcm_join;
GRANT SELECT ON pgcm.invitation TO pgcm_join;
GRANT EXECUTE ON ALL FUNCTIONS IN SCHEMA pgcm TO pgcm_join;
