using Milena.Sql.Integration.Tests.ServerApi.Catalogs;
using Milena.Sql.Integration.Tests.ServerApi.Postgres;
using Milena.Support;

namespace Milena.Sql.Integration.Tests.ServerApi.Definitions;

/// <summary>Runs each line of a script here and in PostgreSQL, and compares the rows and the SQLSTATEs.</summary>
[Trait("Set", "Full")]
[Collection(CatalogInTest.Collection)]
public sealed class DefinitionOracleTests(BrokerFixture broker, RealPostgres real) : IClassFixture<BrokerFixture>
{
    private const string Tables = """
        CREATE TABLE vets (id int PRIMARY KEY, name varchar(5) NOT NULL, fee numeric(8,2) DEFAULT 9.999 CHECK (fee > 0))
        CREATE TABLE vets (id int)
        CREATE TABLE IF NOT EXISTS vets (id int)
        INSERT INTO vets VALUES (1, 'Ann', 1.005), (2, 'Bo      ', DEFAULT) RETURNING *
        INSERT INTO vets (name, id) VALUES ('Cy', 3), ('Di', 4)
        INSERT INTO vets VALUES (5, 'Eleanor')
        INSERT INTO vets VALUES (5, 'Ed'), (6, NULL)
        INSERT INTO vets (name) VALUES ('Ed')
        INSERT INTO vets VALUES (5, 'Ed', 0)
        INSERT INTO vets VALUES (5, 'Ed', 1000000)
        INSERT INTO vets SELECT id + 10, name, -fee FROM vets
        INSERT INTO vets SELECT id + 10, name, NULL::int FROM vets WHERE id = 1
        SELECT * FROM vets
        SELECT name FROM vets WHERE id = 2
        ALTER TABLE vets ADD COLUMN since timestamptz NOT NULL DEFAULT '2026-01-02 03:04:05.678901+02', ADD note text
        ALTER TABLE vets ADD COLUMN note int
        ALTER TABLE vets ADD COLUMN IF NOT EXISTS note int
        ALTER TABLE vets ADD COLUMN rank int NOT NULL
        INSERT INTO vets VALUES (7, 'Gus', 2, '2026-05-01 12:00:00.000001Z', 'new')
        SELECT * FROM vets
        SELECT column_name, data_type, is_nullable, character_maximum_length FROM information_schema.columns WHERE table_name = 'vets'
        SELECT conname, contype FROM pg_constraint WHERE conrelid = 'vets'::regclass
        DROP TABLE vets
        DROP TABLE vets
        CREATE TABLE vets (id text PRIMARY KEY)
        INSERT INTO vets VALUES (''), ('é')
        SELECT * FROM vets
        CREATE TABLE kinds (a smallint, b bigint, c real, d double precision, e numeric, f char(3), g bytea, h boolean, i date, j time, k timestamp(2), l interval, m uuid, n json, o jsonb, p int[], q varchar(2)[], r timestamptz[], "mixedCase" text, PRIMARY KEY (m, b))
        INSERT INTO kinds VALUES (1, 9007199254740993, 1.1, 'NaN', 1.234567890123456789012345678901234567891, 'x', '\x00ff', true, '2026-05-01', '12:00:00.000001', '2026-05-01 12:00:00.126', '1 month 2 days 00:00:00.000003', 'A0EEBC99-9C0B-4EF8-BB6D-6BB9BD380A11', '{"b":  1, "a": 2}', '{"b":  1.10, "a": null}', '{1,NULL}', '{ab}', '{"2026-05-01 12:00:00.000001Z"}', 'q')
        INSERT INTO kinds (m, b) VALUES ('a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11', 2)
        INSERT INTO kinds (m, b, q) VALUES (gen_random_uuid(), 3, '{abc}')
        INSERT INTO kinds (m, b, a) VALUES (gen_random_uuid(), 3, 40000)
        SELECT * FROM kinds
        SELECT * FROM kinds WHERE m = 'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11' AND b = 2
        SELECT attname, format_type(atttypid, atttypmod) FROM pg_attribute WHERE attrelid = 'kinds'::regclass AND attnum > 0
        SELECT pg_get_constraintdef(oid) FROM pg_constraint WHERE conrelid = 'kinds'::regclass
        CREATE TABLE visits (note text, at timestamptz, fee numeric(4,1), PRIMARY KEY (at, fee))
        INSERT INTO visits VALUES ('a', '2026-05-01 12:00:00.000001Z', 1), ('b', '2026-05-01 12:00:00.000002Z', 1.0)
        SELECT * FROM visits WHERE at = '2026-05-01 12:00:00.000002Z' AND fee = 1.00
        CREATE TABLE log (line text, n int)
        INSERT INTO log VALUES ('a', 1), ('a', 1), (NULL, NULL) RETURNING *
        SELECT * FROM log
        SELECT * FROM log JOIN visits ON line = note
        SELECT v.*, row_to_json(l) FROM log l, visits v WHERE n = 1
        SELECT * FROM log NATURAL JOIN log AS other
        SELECT x FROM visits v(x)
        CREATE MATERIALIZED VIEW lines AS SELECT * FROM log
        REFRESH MATERIALIZED VIEW lines
        SELECT * FROM lines
        CREATE TABLE bad (a int, a int)
        CREATE TABLE bad (a int PRIMARY KEY, b int PRIMARY KEY)
        CREATE TABLE bad (a int, PRIMARY KEY (b))
        CREATE TABLE bad (a nothing)
        CREATE TABLE bad (a int CHECK (b > 0))
        CREATE TABLE bad (a int CHECK (a))
        CREATE TABLE bad (a int CHECK (a > (SELECT 1)))
        CREATE TABLE bad (a int DEFAULT 'x')
        CREATE TABLE bad (a int DEFAULT true)
        CREATE TABLE bad (a int, b int DEFAULT a)
        CREATE TABLE bad (a int,)
        SELECT * FROM bad
        """;

    private const string Writes = """
        CREATE SCHEMA shop
        CREATE TABLE shop.items (name text DEFAULT 'none', id smallint CONSTRAINT item_key PRIMARY KEY, price numeric CHECK (price > 0))
        INSERT INTO shop.items VALUES ('pen', 1, 1.50), (DEFAULT, 2, 2) RETURNING *
        INSERT INTO shop.items (id) VALUES (1)
        INSERT INTO shop.items (id) VALUES (3), (3)
        INSERT INTO shop.items SELECT 'ink', 3, NULL
        INSERT INTO shop.items (id) VALUES (1) ON CONFLICT ON CONSTRAINT items_pkey DO NOTHING
        INSERT INTO shop.items (id) VALUES (1) ON CONFLICT ON CONSTRAINT item_key DO UPDATE SET name = excluded.name RETURNING *
        INSERT INTO shop.items (id) VALUES (1) ON CONFLICT (id) DO UPDATE SET price = -1
        UPDATE shop.items SET price = 0
        UPDATE shop.items SET id = 2 WHERE id = 1
        UPDATE shop.items SET id = NULL WHERE id = 1
        ALTER TABLE shop.items ADD stock int NOT NULL DEFAULT 5, ADD extra jsonb DEFAULT '{"a": 1}'
        UPDATE shop.items SET price = price * 2 WHERE id = 1 RETURNING *
        UPDATE shop.items SET extra = NULL, stock = stock + 1 WHERE id = 2
        UPDATE shop.items SET stock = NULL
        UPDATE shop.items SET id = 4, name = DEFAULT WHERE id = 3
        TABLE shop.items
        CREATE TABLE notes (line text, n int DEFAULT 1)
        INSERT INTO notes VALUES ('a'), ('a'), ('b') ON CONFLICT DO NOTHING RETURNING *
        INSERT INTO notes (rowid) VALUES (gen_random_uuid())
        INSERT INTO notes VALUES ('a') ON CONFLICT ON CONSTRAINT notes_pkey DO NOTHING
        CREATE VIEW dear AS SELECT * FROM shop.items WHERE price > 2
        UPDATE notes SET n = (SELECT max(stock) FROM dear) WHERE line = 'a' AND n IN (SELECT id FROM dear) RETURNING *, (SELECT count(*) FROM dear)
        UPDATE notes SET line = name FROM shop.items WHERE id = n RETURNING *
        UPDATE shop.items i SET stock = n FROM notes JOIN dear ON n = dear.id WHERE i.id = n RETURNING *
        INSERT INTO notes VALUES ('c', (SELECT min(id) FROM dear))
        DELETE FROM notes USING dear WHERE n = id AND line = 'c' RETURNING notes.*
        WITH notes AS (SELECT 5 AS n) DELETE FROM notes WHERE n <> (TABLE notes) RETURNING *
        TABLE notes
        TRUNCATE notes, shop.items
        SELECT count(*) FROM notes FULL JOIN shop.items ON id = n
        CREATE TABLE keys (a numeric(30,2), b char(3), c timestamptz, d uuid, e bytea, f boolean, g date, n int, PRIMARY KEY (g, f, e, d, c, b, a))
        INSERT INTO keys VALUES (0, 'x', '2026-05-01 12:00Z', 'A0EEBC99-9C0B-4EF8-BB6D-6BB9BD380A11', '\x00', true, '2026-05-01', 1)
        INSERT INTO keys VALUES (-0.001, 'x ', '2026-05-01 14:00:00.0000001+02', 'a0eebc999c0b4ef8bb6d6bb9bd380a11', '\000', 'yes', 'May 1, 2026', 2)
        INSERT INTO keys SELECT a * 1.000, b, c + interval '1 microsecond' - interval '1 microsecond', d, e, f, g, 3 FROM keys
        UPDATE keys SET a = 1234567890123456789012345678 RETURNING *
        INSERT INTO keys SELECT 1234567890123456789012345678.001, b, c, d, e, f, g, 4 FROM keys
        UPDATE keys SET n = 5 WHERE (a, b, c, f, g) = (1234567890123456789012345678, 'x', '2026-05-01 12:00Z', true, '2026-05-01') RETURNING n
        CREATE TABLE codes (code char(3) PRIMARY KEY)
        INSERT INTO codes VALUES ('a'), ('b')
        INSERT INTO codes VALUES ('a  ')
        DELETE FROM codes WHERE code = 'a' RETURNING *
        BEGIN
        CREATE TABLE fresh (n int, id numeric(3,1) PRIMARY KEY)
        INSERT INTO fresh VALUES (1, 1), (2, 2), (3, 3)
        UPDATE fresh SET n = n * 10 WHERE id = 1
        DELETE FROM fresh WHERE id = 2.00
        ALTER TABLE fresh RENAME TO ripe
        INSERT INTO ripe VALUES (4, 3.0) ON CONFLICT (id) DO UPDATE SET n = ripe.n + excluded.n
        CREATE MATERIALIZED VIEW ripe_sum AS SELECT sum(n) FROM ripe
        TABLE ripe
        COMMIT
        SELECT * FROM ripe, ripe_sum
        """;

    private const string Views = """
        CREATE TABLE pets (id int PRIMARY KEY, age int)
        CREATE TABLE names (id int PRIMARY KEY, name text)
        INSERT INTO pets VALUES (1, 1), (2, 2), (3, 9)
        INSERT INTO names VALUES (1, 'Rex'), (3, 'Tom')
        CREATE VIEW young AS SELECT * FROM pets WHERE age < 3
        CREATE VIEW young AS SELECT 1
        CREATE VIEW named (pet) AS SELECT * FROM young JOIN names USING (id)
        CREATE VIEW called AS SELECT name, age FROM pets JOIN names ON names.id = pets.id
        CREATE VIEW clock AS SELECT now() > '2000-01-01' AS late, 'x' AS word, relname FROM pg_class WHERE relname = 'pets'
        CREATE VIEW bad AS SELECT id, id FROM pets
        CREATE VIEW bad (a, b) AS SELECT id FROM pets
        CREATE VIEW bad AS SELECT * FROM nothing
        ALTER TABLE pets ADD COLUMN name text DEFAULT 'none'
        SELECT * FROM named
        SELECT * FROM called
        SELECT * FROM clock
        WITH pets AS (SELECT 7 AS id, 0 AS age) SELECT * FROM young
        WITH young AS (SELECT 7 FROM young) SELECT * FROM young
        SELECT id, (SELECT count(*) FROM young y(n) WHERE n <= pets.id) FROM pets WHERE id IN (SELECT id FROM young)
        CREATE MATERIALIZED VIEW total AS SELECT count(*), sum(age) FROM young
        REFRESH MATERIALIZED VIEW total
        SELECT * FROM total
        CREATE OR REPLACE VIEW young AS SELECT id FROM pets
        CREATE OR REPLACE VIEW pets AS SELECT 1
        CREATE OR REPLACE VIEW young AS SELECT id, age, name FROM pets
        REFRESH MATERIALIZED VIEW total
        SELECT * FROM total
        SELECT * FROM named
        SELECT viewname FROM pg_views WHERE schemaname = 'public'
        SELECT column_name, data_type FROM information_schema.columns WHERE table_name = 'named'
        SELECT DISTINCT ev_class::regclass, refobjid::regclass FROM pg_depend JOIN pg_rewrite r ON r.oid = objid WHERE refobjid <> ev_class AND ev_class = 'named'::regclass
        DROP TABLE pets
        DROP VIEW young RESTRICT
        DROP VIEW pets
        DROP TABLE young
        DROP VIEW total
        DROP VIEW named, nothing
        DROP VIEW IF EXISTS named, nothing, clock
        DROP TABLE pets CASCADE
        SELECT relname FROM pg_class WHERE relnamespace = 'public'::regnamespace
        """;

    private const string Names = """
        CREATE SCHEMA marts
        CREATE SCHEMA marts
        CREATE SCHEMA IF NOT EXISTS marts
        CREATE SCHEMA pg_mine
        CREATE TABLE nowhere.t (n int)
        CREATE TABLE t (n int PRIMARY KEY)
        CREATE TABLE marts.t (n int CONSTRAINT marts_key PRIMARY KEY)
        INSERT INTO t VALUES (1)
        INSERT INTO marts.t VALUES (2)
        CREATE VIEW one AS SELECT * FROM t
        SET search_path = marts, public
        INSERT INTO t VALUES (3)
        CREATE MATERIALIZED VIEW m AS SELECT n FROM t UNION SELECT n FROM one
        REFRESH MATERIALIZED VIEW m
        SELECT current_schema(), (SELECT sum(n) FROM t), (SELECT sum(n) FROM one), (SELECT sum(n) FROM marts.m)
        RESET search_path
        SELECT * FROM m
        ALTER TABLE marts.t SET SCHEMA public
        ALTER TABLE t RENAME TO one
        ALTER VIEW t RENAME TO u
        ALTER TABLE nothing RENAME TO u
        ALTER TABLE IF EXISTS nothing RENAME TO u
        ALTER TABLE t RENAME TO u
        ALTER TABLE u SET SCHEMA marts
        ALTER VIEW one RENAME TO "Two"
        ALTER MATERIALIZED VIEW marts.m SET SCHEMA public
        CREATE TABLE t (word text PRIMARY KEY)
        INSERT INTO marts.u VALUES (4)
        REFRESH MATERIALIZED VIEW m
        SELECT (SELECT count(*) FROM t), (SELECT sum(n) FROM "Two"), (SELECT sum(n) FROM m)
        SELECT table_schema, table_name FROM information_schema.tables WHERE table_schema IN ('public', 'marts')
        DROP SCHEMA marts
        DROP SCHEMA nowhere
        DROP SCHEMA IF EXISTS nowhere, marts CASCADE
        SELECT relname FROM pg_class WHERE relnamespace = 'public'::regnamespace AND relkind <> 'i'
        """;

    private const string Transactions = """
        BEGIN
        CREATE SCHEMA s
        CREATE TABLE s.t (n int PRIMARY KEY)
        INSERT INTO s.t VALUES (1)
        CREATE VIEW v AS SELECT n FROM s.t
        COMMIT
        SELECT * FROM v
        BEGIN
        DROP SCHEMA s CASCADE
        CREATE TABLE v (word text)
        SELECT * FROM v
        ROLLBACK
        SELECT * FROM v
        BEGIN
        ALTER TABLE s.t ADD COLUMN more int DEFAULT 5
        SAVEPOINT a
        CREATE MATERIALIZED VIEW v AS SELECT 1
        ROLLBACK TO a
        CREATE VIEW w AS SELECT * FROM s.t
        DROP VIEW v
        ROLLBACK TO a
        INSERT INTO s.t VALUES (2, 6)
        COMMIT
        SELECT * FROM s.t, v
        SELECT * FROM w
        BEGIN
        DROP TABLE s.t CASCADE
        CREATE TABLE s.t (word text)
        INSERT INTO s.t VALUES ('new')
        CREATE TABLE gone (n int)
        DROP TABLE gone
        COMMIT
        SELECT * FROM s.t
        BEGIN READ ONLY
        DROP TABLE s.t
        COMMIT
        SELECT relname FROM pg_class WHERE relnamespace IN ('public'::regnamespace, 's'::regnamespace)
        """;

    [SkippableTheory]
    [InlineData("tables")]
    [InlineData("writes")]
    [InlineData("views")]
    [InlineData("names")]
    [InlineData("transactions")]
    public async Task Definitions_have_the_results_and_errors_of_PostgreSQL(string subject)
    {
        var script = subject switch
        {
            "tables" => Tables,
            "writes" => Writes,
            "views" => Views,
            "names" => Names,
            _ => Transactions,
        };
        await using var expected = await PostgresSession.OpenAsync(real.Port, await CreateDatabaseAsync(subject));
        await using var sql = await SqlInTest.StartAsync(broker, $"{subject}_");
        await using var actual = await PostgresSession.OpenAsync(sql.ListenForPostgres());

        var differences = new List<string>();
        foreach (var statement in script.Split('\n'))
        {
            var wanted = await expected.TryAsync(statement);
            var found = await actual.TryAsync(statement);
            if (found != wanted)
            {
                differences.Add($"{statement}\n  PostgreSQL: {wanted}\n  Milena: {found} ({actual.Message})");
            }
        }

        Assert.True(differences.Count == 0, string.Join('\n', differences));
        Assert.DoesNotContain((await sql.NodeAsync()).Engine.Catalog.RelationNames, Execution.StagedNames.IsStaged);
    }

    [SkippableFact]
    public async Task Psql_describes_constraints_and_a_dump_keeps_them()
    {
        var database = await CreateDatabaseAsync("dump");
        await using var sql = await SqlInTest.StartAsync(broker, "dump_");
        var port = sql.ListenForPostgres();
        var described = await PostgresInTest.PsqlAsync(port, """
            CREATE SCHEMA shop;
            CREATE TABLE shop.items (name varchar(9) NOT NULL DEFAULT 'none', id int PRIMARY KEY CHECK (id > 0));
            COPY shop.items FROM STDIN WITH (FORMAT csv);
            pen,1
            \.
            CREATE VIEW item_names AS SELECT name FROM shop.items;
            \d shop.items
            \d+ item_names
            """);
        Assert.Contains("name|character varying(9)||not null|'none'", described, StringComparison.Ordinal);
        Assert.Contains("\"items_id_check\" CHECK (id > 0)", described, StringComparison.Ordinal);
        Assert.Contains("View definition:\nSELECT name FROM shop.items", described, StringComparison.Ordinal);

        var dump = await PostgresInTest.RunAsync("", "pg_dump", $"postgresql://postgres@127.0.0.1:{port}");
        var loaded = await PostgresInTest.RunAsync(
            dump, "psql", "-Xq", $"postgresql://postgres@127.0.0.1:{real.Port}/{database}");

        Assert.DoesNotContain("ERROR", dump + loaded, StringComparison.OrdinalIgnoreCase);
        await using var copy = await PostgresSession.OpenAsync(real.Port, database);
        Assert.Equal("!23514", await copy.TryAsync("INSERT INTO shop.items (id) VALUES (0)"));
        Assert.Equal("!23505", await copy.TryAsync("INSERT INTO shop.items (id) VALUES (1)"));
        Assert.Equal("pen|1|pen", await copy.TryAsync("SELECT * FROM shop.items, item_names"));
    }

    [SkippableFact]
    public async Task The_examples_of_the_manual_run()
    {
        var page = await File.ReadAllTextAsync(Checkout.PathOf("docs/sql/postgres-tables.md"));
        var examples = page.Split("```").Where(block => block.StartsWith("sql", StringComparison.Ordinal));
        var script = string.Concat(examples.Select(block => block["sql".Length..]));
        await using var sql = await SqlInTest.StartAsync(broker, "manual_");

        var output = await PostgresInTest.PsqlAsync(sql.ListenForPostgres(), $"{script}SELECT * FROM fees;");

        Assert.DoesNotContain("ERROR", output, StringComparison.Ordinal);
        Assert.Contains("total\n100.00\n", output, StringComparison.Ordinal);
        Assert.EndsWith("total\n50.00\n(1 row)", output, StringComparison.Ordinal);
    }

    private async Task<string> CreateDatabaseAsync(string subject)
    {
        await real.QueryAsync($"CREATE DATABASE definitions_{subject}");
        return $"definitions_{subject}";
    }
}
