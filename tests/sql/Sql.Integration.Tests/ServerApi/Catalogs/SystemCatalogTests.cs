using System.Net;
using Milena.Sql.Integration.Tests.ServerApi.Postgres;
using Milena.Support;
using Npgsql;

namespace Milena.Sql.Integration.Tests.ServerApi.Catalogs;

/// <summary>Compares the lists of system tables, types and functions with those of a real PostgreSQL.</summary>
[Trait("Set", "Full")]
[Collection(CatalogInTest.Collection)]
public sealed class SystemCatalogTests(CatalogInTest catalog, RealPostgres real)
{
    /// <summary>A regex that matches the names of the system information and administration functions.</summary>
    private const string SystemFunctions =
        "^(pg_|has_|txid_|to_reg|current_|inet_(client|server)|acl(default|explode)|makeacl|row_security|mxid_|system_user|format_type|set_config)"
        + "|_description$|^(next|curr|last|set)val$";

    /// <summary>
    /// A regex that matches undocumented functions, which support types, indexes and PostgreSQL's own setup and tests.
    /// </summary>
    private const string InternalFunctions =
        "_(in|out|recv|send|old)$|^pg_(lsn|nextoid|stop_making|isolation_test|extension_config_dump)";

    /// <summary>Milena has the catalog of version 16, and Debian 12 has version 15.</summary>
    private static readonly string[] ChangedIn16 =
    [
        "pg_catalog.pg_attribute.attstattarget int4",
        "pg_catalog.pg_attribute.attndims int4",
        "pg_catalog.pg_attribute.attinhcount int4",
        "pg_catalog.pg_constraint.coninhcount int4",
        "pg_catalog.pg_subscription.substream bool",
        "pg_get_publication_tables(text)",
    ];

    [SkippableFact]
    public Task Every_system_table_has_the_columns_and_types_that_PostgreSQL_has() => AssertHasAllAsync("""
        SELECT n.nspname || '.' || c.relname || '.' || a.attname || ' ' || replace(coalesce(base.typname, t.typname), '_pg_statistic', '_record')
        FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace JOIN pg_attribute a ON a.attrelid = c.oid JOIN pg_type t ON t.oid = a.atttypid
          LEFT JOIN pg_type base ON base.oid = t.typbasetype
        WHERE n.nspname IN ('pg_catalog', 'information_schema') AND c.relkind IN ('r', 'v') AND a.attnum > 0
        """);

    [SkippableFact]
    public Task Every_built_in_type_has_the_same_OID_and_names_as_in_PostgreSQL() => AssertHasAllAsync("""
        SELECT concat_ws(' ', oid, typname, oid::regtype, typtype, typcategory, typarray) FROM pg_type
        WHERE oid < 10000 AND typtype <> 'c' AND typname NOT LIKE '\_%'
        """);

    [SkippableFact]
    public Task Every_system_function_takes_the_arguments_that_PostgreSQL_takes() => AssertHasAllAsync($"""
        SELECT proname || '(' || oidvectortypes(proargtypes) || ')' FROM pg_proc
        WHERE proname ~ '{SystemFunctions}' AND proname !~ '{InternalFunctions}' AND provariadic = 0 AND proname <> 'pg_typeof'
        """);

    [Fact]
    public async Task Every_system_table_can_be_read()
    {
        var tables = await catalog.QueryAsync(
            "SELECT table_schema || '.' || table_name FROM information_schema.tables WHERE table_schema IN ('pg_catalog', 'information_schema')");
        Assert.True(tables.Count > 200);
        foreach (var table in tables)
        {
            await catalog.QueryAsync($"SELECT * FROM {table}");
        }
    }

    [SkippableFact]
    public async Task No_system_function_is_undefined_or_fails_with_an_internal_error()
    {
        Skip.IfNot(TestProfile.IsNightly, "it runs some 500 statements");
        var calls = await catalog.QueryAsync($"""
            SELECT proname || '(' || coalesce((
                SELECT string_agg(
                  CASE WHEN t.typcategory = 'P' THEN '1' WHEN t.typname[0] = '_' THEN 'ARRAY[]::' || t.oid::regtype
                    ELSE $$'0'::$$ || t.oid::regtype END, ', ' ORDER BY given.place)
                FROM unnest(proargtypes) WITH ORDINALITY given (oid, place) JOIN pg_type t ON t.oid = given.oid), '') || ')'
            FROM pg_proc WHERE proname ~ '{SystemFunctions}' AND proname !~ '{InternalFunctions}'
            """);
        Assert.True(calls.Count > 400);
        var failures = new List<string>();
        foreach (var call in calls)
        {
            var error = await Record.ExceptionAsync(() => catalog.QueryAsync($"SELECT pg_catalog.{call}"));
            // XX000 is internal_error and 42883 is undefined_function. The latter is acceptable only if it refers to
            // the dummy argument '0'.
            if (error is not (null or PostgresException { SqlState: not ("XX000" or "42883") })
                && !error.Message.Contains("function \"0\"", StringComparison.Ordinal))
            {
                failures.Add($"{call}: {error.Message}");
            }
        }

        Assert.True(failures.Count == 0, string.Join('\n', failures));
    }

    [SkippableFact]
    public async Task System_functions_describe_a_table_as_PostgreSQL_does()
    {
        await real.QueryAsync("""CREATE TABLE users (id int PRIMARY KEY, name text, "nickName" text)""");
        const string Objects = """
            (VALUES ('table', '{users}'::text[], '{}'::text[]), ('table column', '{public,users,nickName}', '{}'), ('index', '{users_pkey}', '{}'),
              ('table constraint', '{users,users_pkey}', '{}'), ('schema', '{public}', '{}'), ('type', '{int4}', '{}'), ('type', '{text}', '{}'),
              ('function', '{lpad}', '{text,int4}'), ('collation', '{C}', '{}'), ('access method', '{btree}', '{}')) o (kind, names, args),
              pg_get_object_address(kind, names, args) a
            """;
        const string Script = $$"""
            SELECT pg_describe_object(classid, objid, objsubid), i.*, n.* FROM {{Objects}},
              pg_identify_object(classid, objid, objsubid) i, pg_identify_object_as_address(classid, objid, objsubid) n;
            SELECT pg_describe_object('pg_class'::regclass, 7, 0); SELECT * FROM pg_get_object_address('view', '{nothing}', '{}');
            SELECT 'trigger'::regtype::oid, 'inet[]'::regtype, to_regtype('bit varying(3)'), to_regcollation('"C"')::oid, to_regproc('lpad');
            SELECT 'array_in(cstring,oid,integer)'::regprocedure, to_regprocedure('lpad(int)'), pg_get_function_result('now'::regproc);
            SELECT 'lpad'::regproc; SELECT 'none()'::regprocedure; SELECT 'none'::regconfig; SELECT NULL::pg_lsn, pg_typeof(NULL::xml);
            SELECT count(*) FROM pg_stat_replication WHERE client_addr = '127.0.0.1' AND sent_lsn - replay_lsn > 0;
            SELECT kind, e.* FROM unnest('{r,n,d,f}'::"char"[]) kind, aclexplode(acldefault(kind, 10)) e ORDER BY 1, 3, 4;
            SELECT * FROM aclexplode(ARRAY[makeaclitem(0, 10, 'select', false)]);
            SELECT count(*), pg_partition_root('users') FROM pg_partition_ancestors('users');
            SELECT pg_get_replica_identity_index('users'), pg_index_column_has_property('users_pkey', 1, 'desc'), row_security_active('users');
            SELECT pg_size_bytes('1.5 kB'), pg_size_bytes('-2gb'), pg_collation_for('a'::text), oidvectortypes('23 25'); SELECT pg_size_bytes('1 x');
            SELECT * FROM pg_options_to_table('{a=b=c,d}'); SELECT pg_advisory_unlock_all(), pg_is_in_recovery(), pg_trigger_depth();
            SELECT current_query();
            PREPARE p (int) AS SELECT $1; SELECT name, statement, parameter_types, from_sql FROM pg_prepared_statements;
            BEGIN; DECLARE c BINARY NO SCROLL CURSOR WITH HOLD FOR SELECT 1; SELECT name, is_holdable, is_binary, is_scrollable FROM pg_cursors; END;
            """;
        // Unlike PostgreSQL, Milena reports a statement's text without the trailing semicolon.
        var expected = (await PostgresInTest.PsqlAsync(real.Port, Script)).Replace(";", "", StringComparison.Ordinal);
        Assert.Equal(expected.Split('\n'), (await PostgresInTest.PsqlAsync(catalog.Server.Port, Script)).Split('\n'));
    }

    [Theory]
    [InlineData("SELECT pg_advisory_lock(1)")]
    [InlineData("SELECT pg_try_advisory_xact_lock(1, 2)")]
    [InlineData("SELECT pg_backup_start('nightly')")]
    [InlineData("SELECT pg_export_snapshot()")]
    [InlineData("SELECT pg_cancel_backend(1)")]
    [InlineData("SELECT pg_read_file('settings')")]
    [InlineData("SELECT '10.0.0.1'::inet")]
    [InlineData("SELECT 1::money")]
    [InlineData("LOCK users")]
    [InlineData("LOCK TABLE users IN SHARE MODE")]
    [InlineData("SET TRANSACTION SNAPSHOT '1'")]
    [InlineData("PREPARE TRANSACTION 'a'")]
    [InlineData("SET DateStyle = German")]
    [InlineData("SET standard_conforming_strings = off")]
    public async Task Unsupported_features_fail_with_feature_not_supported(string statement) =>
        Assert.Equal(
            "0A000", (await Assert.ThrowsAsync<PostgresException>(() => catalog.QueryAsync(statement))).SqlState);

    [Fact]
    public async Task Inet_functions_return_the_connection_addresses()
    {
        Assert.Equal(
            [$"127.0.0.1|127.0.0.1|{catalog.Port}|t"],
            await catalog.QueryAsync(
                "SELECT inet_client_addr(), inet_server_addr(), inet_server_port(), inet_client_port() <> inet_server_port()"));

        await using var binary = catalog.Server.Source.CreateCommand("SELECT inet_client_addr()");
        Assert.Equal(IPAddress.Loopback, Assert.IsAssignableFrom<IPAddress>(await binary.ExecuteScalarAsync()));
    }

    [Fact]
    public async Task Input_validation_functions_check_text_against_a_type() => Assert.Equal(
        ["t|f|f|22003"],
        await catalog.QueryAsync("""
            SELECT pg_input_is_valid('42', 'integer'), pg_input_is_valid('abcd', 'varchar(3)'), pg_input_is_valid('x', 'date'),
              (pg_input_error_info('1234.5', 'numeric(3,1)')).sql_error_code
            """));

    private async Task AssertHasAllAsync(string query)
    {
        Skip.IfNot(
            (await real.QueryAsync("SHOW server_version_num"))[0][..2] is "15" or "16",
            "Debian's PostgreSQL is neither version 15 nor 16");
        var expected = await real.QueryAsync(query);
        var missing = expected.Except(await catalog.QueryAsync(query)).Except(ChangedIn16).ToList();
        Assert.True(
            expected.Count > 100 && missing.Count == 0,
            $"Of {expected.Count}, these are missing:\n{string.Join('\n', missing)}");
    }
}
