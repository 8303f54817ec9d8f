using Milena.Connect.Api;
using Milena.Connectors.Tests.Jdbc;

namespace Milena.Connectors.Tests.Postgres;

[Collection(DatabaseServers.Name)]
[Trait("Set", "Full")]
public sealed class UnusualTableTests(DatabaseServers servers)
{
    [SkippableFact]
    public async Task An_update_of_another_column_leaves_a_large_key_as_it_is()
    {
        await using var database = new CapturedDatabase(servers);
        database.Run(
            "CREATE TABLE t (url TEXT PRIMARY KEY, n INT)",
            "ALTER TABLE t ALTER url SET STORAGE EXTERNAL",
            "INSERT INTO t VALUES (repeat('x', 2500), 1)");
        await database.StartAsync();
        var row = Assert.Single(await database.ReadAsync(1));

        database.Run("UPDATE t SET n = 2");

        var change = Assert.Single(await database.ReadAsync(1));
        Assert.Equal("u", ((Struct)change.Value!)["op"]);
        Assert.Equal(row.Key, change.Key);
    }

    [SkippableFact]
    public async Task A_row_that_gets_a_new_key_or_enters_the_filter_has_its_large_values()
    {
        await using var database = new CapturedDatabase(servers, ("tombstones.on.delete", "false"));
        database.Run(
            "CREATE TABLE t (id INT PRIMARY KEY, large TEXT)",
            "ALTER TABLE t ALTER large SET STORAGE EXTERNAL",
            "INSERT INTO t VALUES (1, repeat('x', 5000)), (-2, repeat('y', 5000))",
            "CREATE PUBLICATION dbz_publication FOR TABLE t WHERE (id > 0)");
        await database.StartAsync();
        await database.ReadAsync(1);

        database.Run("UPDATE t SET id = 3 WHERE id = 1", "UPDATE t SET id = 2 WHERE id = -2");

        Assert.Equal(
            [null, new string('x', 5000), new string('y', 5000)],
            (await database.ReadAsync(3)).Select(change => ((Struct?)((Struct)change.Value!)["after"])?["large"]));
    }

    [SkippableTheory]
    [InlineData("DEFAULT", true)]
    [InlineData("FULL", false)]
    public async Task Records_have_no_key_if_the_server_sends_only_a_part_of_it(string identity, bool isAlert)
    {
        await using var database = new CapturedDatabase(servers);
        database.Run(
            "CREATE TABLE users (tenant INT, mail TEXT, folded TEXT GENERATED ALWAYS AS (lower(mail)) STORED, PRIMARY KEY (tenant, folded))",
            $"ALTER TABLE users REPLICA IDENTITY {identity}; INSERT INTO users VALUES (1, 'Ann')",
            "CREATE TABLE notes (tenant INT, id INT, PRIMARY KEY (tenant, id)); INSERT INTO notes VALUES (1, 1)",
            $"ALTER TABLE notes REPLICA IDENTITY {identity}; CREATE PUBLICATION dbz_publication FOR TABLE users, notes (tenant)");
        await database.StartAsync();
        var rows = await database.ReadAsync(2);

        database.Run("INSERT INTO users VALUES (1, 'Bob')", "INSERT INTO notes VALUES (1, 2)");

        Assert.All(rows.Concat(await database.ReadAsync(2)), record => Assert.Null(record.Key));
        Assert.Contains("public.notes (id), public.users (folded)", database.Notes["keys"], StringComparison.Ordinal);
        Assert.Equal(isAlert, database.Failures["keys"] is not null);
    }

    [SkippableFact]
    public async Task Generated_columns_that_are_published_are_in_rows_and_keys()
    {
        await using var database = new CapturedDatabase(servers);
        Skip.If(
            database.Query("SELECT current_setting('server_version_num')::int < 180000") == "True",
            "it needs PostgreSQL 18");
        database.Run(
            "CREATE TABLE users (mail TEXT, folded TEXT GENERATED ALWAYS AS (lower(mail)) STORED PRIMARY KEY, v TEXT GENERATED ALWAYS AS (mail))",
            "INSERT INTO users VALUES ('Ann')",
            "CREATE PUBLICATION dbz_publication FOR TABLE users WITH (publish_generated_columns = stored)");
        await database.StartAsync();
        var row = Assert.Single(await database.ReadAsync(1));

        database.Run("UPDATE users SET mail = 'ANN'");

        var change = Assert.Single(await database.ReadAsync(1));
        Assert.Equal(("Struct{folded=ann}", row.Key, row.ValueSchema), ($"{row.Key}", change.Key, change.ValueSchema));
    }

    [SkippableFact]
    public async Task A_deferrable_key_is_reported_in_the_status()
    {
        await using var database = new CapturedDatabase(servers);
        database.Run(
            "CREATE TABLE t (id INT PRIMARY KEY DEFERRABLE)",
            "ALTER TABLE t REPLICA IDENTITY FULL",
            "INSERT INTO t VALUES (1)");
        await database.StartAsync();
        await database.ReadAsync(1);

        Assert.Contains("DEFERRABLE in public.t", database.Failures["deferrable keys"], StringComparison.Ordinal);
    }

    [SkippableFact]
    public async Task Changes_from_before_a_type_was_dropped_are_read()
    {
        await using var database = new CapturedDatabase(servers, ("snapshot.mode", "no_data"));
        database.Run("CREATE TYPE mood AS ENUM ('good')", "CREATE TABLE t (id INT PRIMARY KEY, mood mood)");
        await database.StartAsync();
        await database.WaitForStreamingAsync();
        await database.DisposeAsync();
        database.Run(
            "INSERT INTO t VALUES (1, 'good')",
            "ALTER TABLE t ALTER mood TYPE TEXT",
            "DROP TYPE mood",
            "INSERT INTO t VALUES (2, 'bad')");

        await database.StartAsync();

        Assert.Equal(
            ["good", "bad"],
            (await database.ReadAsync(2)).Select(change => ((Struct)((Struct)change.Value!)["after"]!)["mood"]));
    }

    [SkippableFact]
    public async Task Changes_from_before_a_column_got_another_type_and_a_default_are_read()
    {
        await using var database = new CapturedDatabase(servers, ("snapshot.mode", "no_data"));
        database.Run("CREATE TABLE t (id INT PRIMARY KEY, tags TEXT[] NOT NULL)");
        await database.StartAsync();
        await database.WaitForStreamingAsync();
        await database.DisposeAsync();
        database.Run(
            "INSERT INTO t VALUES (1, '{a}')",
            "ALTER TABLE t ALTER tags TYPE JSONB USING to_jsonb(tags)",
            "ALTER TABLE t ALTER tags SET DEFAULT '[]'",
            "INSERT INTO t VALUES (2)");

        await database.StartAsync();

        var tags = (await database.ReadAsync(2))
            .Select(change => ((Struct)((Struct)change.Value!)["after"]!)["tags"])
            .ToList();
        Assert.Equal("a", Assert.Single((IReadOnlyList<object?>)tags[0]!));
        Assert.Equal("[]", tags[1]);
    }

    [SkippableFact]
    public async Task A_delete_has_the_same_key_as_the_snapshot_row()
    {
        await using var database = new CapturedDatabase(servers);
        database.Run(
            "CREATE TABLE a (n INT, id INT NOT NULL UNIQUE)",
            "ALTER TABLE a REPLICA IDENTITY USING INDEX a_id_key",
            "INSERT INTO a VALUES (5, 1)",
            "CREATE TABLE b (id INT, item TEXT, PRIMARY KEY (id) INCLUDE (item))",
            "INSERT INTO b VALUES (1, 'apple')");
        await database.StartAsync();
        var rows = await database.ReadAsync(2);

        database.Run("DELETE FROM a", "DELETE FROM b");

        var deleted = await database.ReadAsync(4);
        Assert.All(rows, row => Assert.Equal("id", Assert.Single(row.KeySchema!.Fields).Name));
        Assert.Equal(
            rows.Select(row => row.Key),
            deleted.Where(change => change.Value is not null).Select(change => change.Key));
    }

    [SkippableFact]
    public async Task Changes_logged_before_a_rename_keep_the_old_key_column_names()
    {
        await using var database = new CapturedDatabase(servers, ("snapshot.mode", "no_data"));
        database.Run(
            "CREATE TABLE a (tenant INT, nr INT, n INT, PRIMARY KEY (nr, tenant))",
            "CREATE TABLE b (id INT PRIMARY KEY, n INT NOT NULL)",
            "CREATE TABLE c (id INT PRIMARY KEY)",
            "ALTER TABLE c REPLICA IDENTITY FULL");
        await database.StartAsync();
        await database.WaitForStreamingAsync();
        await database.DisposeAsync();
        database.Run(
            "INSERT INTO a VALUES (1, 2, 3)",
            "DELETE FROM a",
            "INSERT INTO b VALUES (4, 5)",
            "INSERT INTO c VALUES (6)",
            "ALTER TABLE a RENAME nr TO num",
            "ALTER TABLE b RENAME id TO num",
            "ALTER TABLE b RENAME TO renamed",
            "ALTER TABLE c RENAME id TO num");

        await database.StartAsync();

        var changes = await database.ReadAsync(5);
        Assert.Equal(
            ["Struct{nr=2,tenant=1}", "Struct{nr=2,tenant=1}", "Struct{nr=2,tenant=1}", "Struct{id=4}", "Struct{id=6}"],
            changes.Select(change => $"{change.Key}"));
        Assert.All(
            ((Struct)((Struct)changes[3].Value!)["after"]!).Schema.Fields,
            field => Assert.False(field.Schema.IsOptional));
    }

    [SkippableFact]
    public async Task Constant_defaults_are_included_in_the_schema()
    {
        await using var database = new CapturedDatabase(servers, ("column.mask.with.3.chars", "public.t.masked"));
        database.Run(
            "CREATE DOMAIN price AS NUMERIC(6,1)",
            "CREATE TABLE t (id SERIAL PRIMARY KEY, optional INT DEFAULT 1, random FLOAT8 NOT NULL DEFAULT random(), none FLOAT8 NOT NULL DEFAULT 'NaN')",
            "INSERT INTO t DEFAULT VALUES",
            "ALTER TABLE t ADD a BIGINT NOT NULL DEFAULT -1, ADD b BOOL NOT NULL DEFAULT true, ADD c CHAR(3) NOT NULL DEFAULT 'x', ADD d price NOT NULL DEFAULT 2, ADD e DATE NOT NULL DEFAULT '1970-01-03'",
            "ALTER TABLE t ADD f VARCHAR(9) NOT NULL DEFAULT 'it''s', ADD g INT NOT NULL DEFAULT abs(-7), ADD h NUMERIC NOT NULL DEFAULT 1.5, ADD masked TEXT NOT NULL DEFAULT 'secret'",
            "ALTER TABLE t ALTER g DROP DEFAULT");
        await database.StartAsync();

        var row = (Struct)((Struct)Assert.Single(await database.ReadAsync(1)).Value!)["after"]!;

        Assert.Equal(
            "a=-1 b=True c=x   d=2.0 e=2 f=it's g=7 h=Struct{scale=1,value=System.Byte[]} masked=***",
            string.Join(
                ' ',
                row.Schema.Fields.Where(field => field.Schema.Default is not null)
                    .Select(field => $"{field.Name}={field.Schema.Default}")));
        Assert.All(
            row.Schema.Fields.Where(field => field.Schema.Default is not null),
            field => Assert.Equal(row[field.Name], field.Schema.Default));
    }

    [SkippableFact]
    public async Task A_heartbeat_is_emitted_even_if_its_action_query_fails()
    {
        await using var database = new CapturedDatabase(
            servers, ("heartbeat.interval.ms", "1"), ("heartbeat.action.query", "INSERT INTO nowhere VALUES (1)"));
        await database.StartAsync();

        Assert.Equal("__debezium-heartbeat.shop", Assert.Single(await database.ReadAsync(1)).Topic);
        Assert.Contains("nowhere", database.Notes["heartbeat"], StringComparison.Ordinal);
    }

    [SkippableTheory]
    [InlineData(
        "connect",
        "-735160|86400000|9224318015999999|-0043-03-15T12:00:00Z",
        "6585322|00:00:00.000Z|-63517824000000|+20000-01-01T00:00:00Z")]
    [InlineData(
        "isostring", "-0043-03-15Z|24:00:00Z|+294276-12-31T23:59:59.999999Z|-0043-03-15T12:00:00Z",
        "+20000-01-01Z|00:00:00Z|-0043-03-15T00:00:00Z|+20000-01-01T00:00:00Z")]
    public async Task Times_beyond_the_years_1_to_9999_keep_their_values(string mode, string row, string change)
    {
        await using var database = new CapturedDatabase(servers, ("time.precision.mode", mode));
        database.Run(
            "CREATE TABLE t (a DATE, b TIME, c TIMESTAMP, d TIMESTAMPTZ)",
            "INSERT INTO t VALUES ('0044-03-15 BC', '24:00', '294276-12-31 23:59:59.999999', '0044-03-15 12:00+00 BC')");
        await database.StartAsync();
        var records = await database.ReadAsync(1);

        database.Run("INSERT INTO t VALUES ('20000-01-01', '00:00', '0044-03-15 BC', '20000-01-01 00:00+00')");

        Assert.Equal(
            [row, change],
            records.Concat(await database.ReadAsync(1)).Select(record => (Struct)((Struct)record.Value!)["after"]!)
                .Select(
                    after => string.Join('|', after.Schema.Fields.Select(field => JavaText.Of(after[field.Name])))));
        Assert.Contains("decimal.handling.mode=string", database.Notes["types"], StringComparison.Ordinal);
    }

    [SkippableTheory]
    [InlineData("TIMESTAMP", "294276-12-31 00:00:00", "time.precision.mode")]
    [InlineData("INTERVAL", "P178000000Y", "interval.handling.mode")]
    public async Task A_time_that_overflows_int64_microseconds_fails_with_a_suggested_fix(
        string type, string value, string fix)
    {
        await using var database = new CapturedDatabase(servers);
        database.Run($"CREATE TABLE t (a {type})", $"INSERT INTO t VALUES ('{value}')");
        await database.StartAsync();

        Assert.Matches(
            $"{value}.*{fix}", (await Assert.ThrowsAsync<ConnectException>(() => database.ReadAsync(1))).Message);
    }

    [SkippableFact]
    public async Task Streaming_requires_no_schema_privileges()
    {
        await using var database =
            new CapturedDatabase(servers, ("snapshot.mode", "no_data"), ("database.user", "capture_only"));
        database.Run(
            "DO $$ BEGIN CREATE ROLE capture_only LOGIN REPLICATION; EXCEPTION WHEN duplicate_object THEN NULL; END $$",
            "CREATE SCHEMA inventory",
            "CREATE TABLE inventory.t (id INT PRIMARY KEY)",
            "CREATE PUBLICATION dbz_publication FOR TABLE inventory.t");
        await database.StartAsync();
        await database.WaitForStreamingAsync();
        database.Run("INSERT INTO inventory.t VALUES (1)");

        Assert.Equal("shop.inventory.t", Assert.Single(await database.ReadAsync(1)).Topic);
    }
}
