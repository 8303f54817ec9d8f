-- Queries like those of tools that the tests cannot run. They use the same tables, functions and syntax, and are not the tools' own texts.
-- A case is a comment with its name, a query, and the rows of its answer after "=> ". An empty line ends it.

-- pgAdmin chooses the format of bytes
SELECT set_config('bytea_output', 'hex', false) FROM pg_show_all_settings() WHERE name = 'bytea_output'
=> hex

-- pgAdmin reads the database
SELECT d.oid > 16383::OID, d.datallowconn, pg_encoding_to_char(d.encoding), has_database_privilege(d.oid, 'CREATE'), d.datistemplate, s.spcname,
  c.description
FROM pg_catalog.pg_database d LEFT OUTER JOIN pg_catalog.pg_tablespace s ON s.oid = d.dattablespace
  LEFT OUTER JOIN pg_catalog.pg_shdescription c ON (c.objoid = d.oid AND c.classoid = 'pg_database'::regclass)
WHERE d.datname = current_database()
=> t|t|UTF8|f|f|pg_default|

-- pgAdmin asks whether the connection uses Kerberos
SELECT gss_authenticated, encrypted FROM pg_catalog.pg_stat_gssapi WHERE pid = pg_backend_pid()
=> f|f

-- pgAdmin follows the memberships of the user
SELECT me.rolsuper, 'pg_signal_backend' = ANY(ARRAY(
  WITH RECURSIVE member_of AS (
    SELECT pg_roles.oid, pg_roles.rolname FROM pg_catalog.pg_roles WHERE pg_roles.oid = me.oid
    UNION ALL
    SELECT m.roleid, r.rolname FROM member_of known JOIN pg_catalog.pg_auth_members m ON m.member = known.oid
      JOIN pg_catalog.pg_roles r ON r.oid = m.roleid)
  SELECT rolname FROM member_of))
FROM pg_catalog.pg_roles AS me WHERE rolname = current_user
=> f|f

-- pgAdmin asks whether the server is a standby
SELECT usesuper, pg_catalog.pg_is_in_recovery(), pg_is_wal_replay_paused() FROM pg_catalog.pg_user WHERE usename = current_user
=> f|f|f

-- pgAdmin lists schemas
SELECT s.nspname, pg_catalog.has_schema_privilege(s.oid, 'CREATE'), pg_catalog.has_schema_privilege(s.oid, 'USAGE'), c.description IS NOT NULL
FROM pg_catalog.pg_namespace s LEFT OUTER JOIN pg_catalog.pg_description c ON (c.objoid = s.oid AND c.classoid = 'pg_namespace'::regclass)
WHERE nspname NOT LIKE E'pg\\_%'
  AND NOT (s.nspname = 'information_schema' AND EXISTS (SELECT 1 FROM pg_catalog.pg_class WHERE relname = 'tables' AND relnamespace = s.oid LIMIT 1))
ORDER BY nspname
=> public|f|t|t
=> topics|f|t|t

-- pgAdmin lists tables
SELECT t.relname AS name, (SELECT count(*) FROM pg_catalog.pg_trigger WHERE tgrelid = t.oid AND tgisinternal = FALSE),
  (SELECT count(1) FROM pg_catalog.pg_inherits WHERE inhparent = t.oid LIMIT 1), c.description
FROM pg_catalog.pg_class t LEFT OUTER JOIN pg_catalog.pg_description c ON (c.objoid = t.oid AND c.objsubid = 0)
WHERE t.relkind IN ('r', 'p') AND t.relnamespace = 2200::oid AND NOT t.relispartition
=> users|0|0|Table on the topic users (JSON)

-- pgAdmin lists columns
SELECT DISTINCT a.attnum AS OID, a.attname AS name, pg_catalog.format_type(t.oid, a.atttypmod), a.attnotnull, owned.relname
FROM pg_catalog.pg_attribute a JOIN pg_catalog.pg_type t ON t.oid = atttypid
  LEFT OUTER JOIN (pg_catalog.pg_depend JOIN pg_catalog.pg_class owned ON classid = 'pg_class'::regclass AND objid = owned.oid)
    ON refobjid = a.attrelid AND refobjsubid = a.attnum
  LEFT OUTER JOIN pg_catalog.pg_index i ON i.indrelid = a.attrelid AND indisprimary
WHERE a.attrelid = 'users'::regclass::oid AND a.attisdropped IS FALSE ORDER BY a.attnum
=> 1|id|integer|t|
=> 2|name|text|f|
=> 3|nickName|text|f|

-- pgAdmin reads hidden columns
SELECT c.tableoid::regclass::text, c.xmin IS NULL FROM pg_catalog.pg_class c WHERE c.relname = 'users_pkey'
=> pg_class|f

-- pgAdmin reads rights
SELECT n.nspname, r.rolname, array_agg(granted.privilege_type ORDER BY granted.privilege_type)
FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace, pg_catalog.aclexplode(c.relacl) granted
  JOIN pg_catalog.pg_roles r ON r.oid = granted.grantee
WHERE c.relname = 'users' GROUP BY 1, 2 ORDER BY 1
=> public|alice|{DELETE,INSERT,SELECT,TRUNCATE,UPDATE}
=> topics|alice|{SELECT}

-- pgAdmin counts sessions for its dashboard
SELECT pg_catalog.row_to_json(counts) FROM (SELECT (SELECT count(*) FROM pg_catalog.pg_stat_activity WHERE state = 'active') AS "Active") counts
=> {"Active":1}

-- DBeaver reads the session
SELECT current_schema(), session_user = current_user, version() LIKE 'PostgreSQL 16.% (Milena %)'
=> public|t|t

-- DBeaver reads a setting
SELECT s.setting FROM (SELECT * FROM pg_catalog.pg_settings WHERE name = 'standard_conforming_strings') s
=> on

-- DBeaver reads keywords
SELECT string_agg(word, ',') FROM pg_catalog.pg_get_keywords() WHERE word <> ALL ('{analyze}'::text[]) AND word LIKE 'ana%'
=> analyse

-- DBeaver reads types
SELECT typname, relkind, base, description FROM (
  SELECT t.*, c.relkind, format_type(nullif(t.typbasetype, 0), t.typtypmod) AS base, d.description
  FROM pg_catalog.pg_type t LEFT OUTER JOIN pg_catalog.pg_type item ON item.oid = t.typelem
    LEFT OUTER JOIN pg_catalog.pg_class c ON c.oid = t.typrelid LEFT OUTER JOIN pg_catalog.pg_description d ON d.objoid = t.oid
  WHERE (c.relkind IS NULL OR c.relkind = 'c') AND (item.typcategory IS NULL OR item.typcategory <> 'C')) types
WHERE oid IN (23, 1007) ORDER BY oid
=> int4|||
=> _int4|||

-- DBeaver lists tables and views with their sizes
SELECT c.relname, c.relkind, pg_catalog.pg_get_expr(c.relpartbound, c.oid), pg_catalog.pg_get_partkeydef(c.oid),
  pg_catalog.pg_total_relation_size(c.oid)
FROM pg_catalog.pg_class c WHERE c.relnamespace = 2200 AND c.relkind NOT IN ('i', 'I', 'c') ORDER BY 1
=> orders|v|||
=> users|r|||

-- DBeaver lists keys and indexes
SELECT k.conname, k.conkey, i.indkey, i.indkey[0], pg_catalog.pg_get_constraintdef(k.oid, true), pg_catalog.pg_get_indexdef(i.indexrelid)
FROM pg_catalog.pg_constraint k INNER JOIN pg_catalog.pg_index i ON i.indexrelid = k.conindid WHERE k.connamespace = 2200
=> users_pkey|{1}|1|1|PRIMARY KEY (id)|CREATE UNIQUE INDEX users_pkey ON public.users USING btree (id)

-- Grafana reads the version, and looks for an extension
SELECT current_setting('server_version_num')::int / 10000, (SELECT extversion FROM pg_extension WHERE extname = 'timescaledb')
=> 16|

-- Grafana lists the tables of the search path
SELECT quote_ident(table_name) AS "table" FROM information_schema.tables
WHERE quote_ident(table_schema) IN (
  SELECT CASE WHEN trim(path[n]) = '"$user"' THEN user ELSE trim(path[n]) END
  FROM generate_series(1, array_upper(string_to_array(current_setting('search_path'), ','), 1)) AS n,
    string_to_array(current_setting('search_path'), ',') path)
ORDER BY 1
=> orders
=> users

-- Grafana lists columns
SELECT quote_ident(column_name) AS "column", data_type AS "type" FROM information_schema.columns
WHERE table_schema = (parse_ident('public.users'))[1] AND table_name = (parse_ident('public.users'))[2] ORDER BY ordinal_position
=> id|integer
=> name|text
=> "nickName"|text

-- Metabase lists tables with their rights
SELECT c.relname, nullif(s.n_live_tup, 0), has_table_privilege(current_user, quote_ident(n.nspname) || '.' || quote_ident(c.relname), 'SELECT'),
  has_any_column_privilege(current_user, c.oid, 'update')
FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
  LEFT JOIN pg_stat_user_tables s ON s.schemaname = n.nspname AND s.relname = c.relname
WHERE n.nspname !~ '^pg_' AND n.nspname IN ('public') AND c.relkind IN ('r', 'v') ORDER BY 1
=> orders||t|f
=> users||t|t

-- Metabase lists columns with their keys and comments
SELECT c.column_name, format('%s', c.udt_name), k.column_name IS NOT NULL,
  col_description(CAST(CAST(format('%I.%I', c.table_schema, c.table_name) AS regclass) AS oid), c.ordinal_position)
FROM information_schema.columns c LEFT JOIN (
  SELECT u.table_name, u.column_name FROM information_schema.table_constraints t
    JOIN information_schema.key_column_usage u ON u.constraint_name = t.constraint_name AND u.table_schema = t.table_schema
  WHERE t.constraint_type = 'PRIMARY KEY') k ON k.table_name = c.table_name AND k.column_name = c.column_name
WHERE c.table_schema = 'public' AND c.table_name = 'users' ORDER BY c.ordinal_position
=> id|int4|t|From the key of the record
=> name|text|f|
=> nickName|text|f|

-- DuckDB reads columns and keys in one query
SELECT relname, attname, pg_type.typname type_name, attnum, attnotnull AS notnull, NULL key_columns
FROM pg_class JOIN pg_attribute ON attrelid = pg_class.oid JOIN pg_type ON pg_type.oid = atttypid WHERE relname = 'users' AND relnamespace = 2200
UNION ALL
SELECT relname, NULL, NULL, NULL, NULL, conkey FROM pg_class JOIN pg_constraint ON (conrelid = pg_class.oid) WHERE contype IN ('p', 'u')
ORDER BY relname, attnum
=> users|id|int4|1|t|
=> users|name|text|2|f|
=> users|nickName|text|3|f|
=> users|||||{1}

-- pgjdbc finds the columns of a primary key
SELECT a.attname, (i.keys).n FROM pg_catalog.pg_attribute a
  JOIN (SELECT indrelid, information_schema._pg_expandarray(indkey) AS keys FROM pg_catalog.pg_index) i
    ON a.attrelid = i.indrelid AND a.attnum = (i.keys).x
=> id|1

-- DataGrip looks for the oldest transaction, and for its own
SELECT (SELECT l.transactionid::varchar::bigint FROM pg_catalog.pg_locks l ORDER BY pg_catalog.age(l.transactionid) DESC LIMIT 1) IS NULL,
  (pg_catalog.txid_current() % 4294967296)::varchar::bigint IS NULL, extract(epoch FROM pg_postmaster_start_time() AT TIME ZONE 'UTC') > 0
=> t|t|t

-- DataGrip reads abbreviations of zones, casts and operators, and DBeaver aggregate functions
SELECT abbrev FROM pg_timezone_abbrevs WHERE is_dst AND utc_offset = '2 hours'
  UNION SELECT castcontext::text FROM pg_cast UNION SELECT oprname::text FROM pg_operator
  UNION SELECT opfname::text FROM pg_opfamily UNION SELECT p.proname::text FROM pg_aggregate a JOIN pg_proc p ON p.oid = a.aggfnoid
=> CEST

-- Django groups a table by its key alone
SELECT u.*, count(g) FROM users u LEFT JOIN generate_series(1, 3) g ON g > u.id GROUP BY u.id HAVING u.name <> '' ORDER BY u."nickName"
=> 1|Ann|annie|2

-- pgjdbc recognizes arrays
SELECT typname, typinput = 'pg_catalog.array_in'::regproc FROM pg_catalog.pg_type WHERE oid IN (25, 1009) ORDER BY oid
=> text|f
=> _text|t

-- Columns have PostgreSQL's types
SELECT column_name, data_type, udt_name, numeric_precision, numeric_scale FROM information_schema.columns
WHERE table_schema = 'public' AND table_name = 'orders' ORDER BY ordinal_position
=> id|integer|int4|32|0
=> city|text|text||
=> amount|numeric|numeric|9|2
=> ordered_at|timestamp without time zone|timestamp||
=> tags|ARRAY|_text||
=> address|jsonb|jsonb||

-- Names and OIDs convert both ways
SELECT 'PUBLIC.Orders'::regclass::oid::regclass::text, 'topics.orders'::regclass::text, 'character varying(3)[]'::regtype::oid,
  2200::regnamespace::text, to_regclass('missing') IS NULL, to_regtype('hstore') IS NULL
=> orders|topics.orders|1015|public|t|t

-- Every system table has columns of known types
SELECT count(*) FROM pg_attribute a LEFT JOIN pg_type t ON t.oid = a.atttypid WHERE t.oid IS NULL
=> 0

-- pgcli leaves out the functions of triggers
SELECT proname, proargtypes::regtype[]::text[], prorettype::regtype::text FROM pg_proc WHERE prorettype <> 'trigger'::regtype AND proname = 'pg_sleep'
=> pg_sleep|{"double precision"}|void

-- pg_dump recognizes array types by the first letter of their name
SELECT typname[0], acldefault('T', typowner) FROM pg_type WHERE oid = 1007
=> _|{=U/milena,milena=U/milena}

-- psql 18 looks for the keys of a table and of its parents
SELECT conname FROM pg_constraint WHERE conrelid IN (SELECT pg_partition_ancestors('users') UNION ALL VALUES ('users'::regclass))
=> users_pkey

-- psql 18 asks whether it may show the size of a database
SELECT pg_has_role('pg_read_all_stats', 'USAGE'), has_database_privilege('alice', 'milena', 'CONNECT')
=> f|t
