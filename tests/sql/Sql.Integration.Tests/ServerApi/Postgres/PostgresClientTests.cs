using System.Globalization;
using Milena.Support;

namespace Milena.Sql.Integration.Tests.ServerApi.Postgres;

/// <summary>Tests the PostgreSQL protocol with the real clients psql, psycopg and pgjdbc.</summary>
[Trait("Set", "Full")]
[Collection(PostgresInTest.Collection)]
public sealed class PostgresClientTests(PostgresInTest server)
{
    private const string Driver = "/usr/share/java/postgresql.jar";

    private string Port => server.Port.ToString(CultureInfo.InvariantCulture);

    [SkippableFact]
    public async Task Psql_runs_the_first_lines_of_the_guide()
    {
        var statements = (await File.ReadAllLinesAsync(Checkout.PathOf("docs/sql/postgres.md")))
            .Where(line => line.StartsWith("psql -h 127.0.0.1 -c", StringComparison.Ordinal))
            .Select(line => line.Split('"')[1].Replace("orders", "guide", StringComparison.Ordinal) + ";\n");
        Assert.EndsWith(
            "CREATE STREAM\nINSERT 0 3\ncity|count\nOslo|2\nLima|1\n(2 rows)",
            await PostgresInTest.PsqlAsync(server.Port, string.Concat(statements)),
            StringComparison.Ordinal);
    }

    [SkippableFact]
    public async Task Unsupported_statements_fail_with_the_expected_SQLSTATE() => Assert.Equal(
        ["0A000", "0A000", "0A000", "0A000", "0A000", "55000", "0A000", "42501", "25001"],
        (await PostgresInTest.PsqlAsync(server.Port, """
            MERGE INTO orders USING orders o ON true WHEN MATCHED THEN DELETE;
            COPY orders TO '/tmp/orders';
            COPY orders FROM '/tmp/orders';
            INSERT INTO topics.orders VALUES (9);
            CREATE SOURCE CONNECTOR c WITH (a='b');
            FETCH BACKWARD 1 FROM c;
            SET client_encoding = 'LATIN1';
            SET SESSION AUTHORIZATION admin;
            \set QUIET on
            BEGIN;
            CREATE TYPE size AS INT;
            """)).Split('\n').Select(line => line.Split(' ')[^1]));

    [SkippableFact]
    public async Task An_insert_returns_the_values_that_it_stores()
    {
        await server.CreateStreamAsync("returned", "id STRING KEY, price DECIMAL(5, 1), seen TIMESTAMP, note STRING");
        var lines = (await PostgresInTest.PsqlAsync(server.Port, """
            \t on
            INSERT INTO returned (seen, id, price) VALUES ('2026-05-01 12:00:00.0006', gen_random_uuid(), 1.26) RETURNING *;
            SELECT * FROM returned;
            PREPARE p AS INSERT INTO returned VALUES ($1), ('b') RETURNING upper(returned.id) || $2 AS big;
            BEGIN; EXECUTE p('a', '!'); ROLLBACK;
            INSERT INTO returned VALUES ('c', 1), ('d', 1 / 0) RETURNING id;
            INSERT INTO returned VALUES ('e', 0) RETURNING 1 / price;
            BEGIN READ ONLY; INSERT INTO returned VALUES ('f') RETURNING id; END;
            SELECT count(*) FROM returned;
            """)).Split('\n');
        Assert.EndsWith("|1.3|2026-05-01 12:00:00.001|", lines[0], StringComparison.Ordinal);
        Assert.Equal(
            [
                "INSERT 0 1", lines[0], "PREPARE", "BEGIN", "A!", "B!", "INSERT 0 2", "ROLLBACK", "ERROR:  22012",
                "ERROR:  22012", "BEGIN",
                "ERROR:  25006", "ROLLBACK", "1",
            ],
            lines[1..]);
    }

    [SkippableFact]
    public async Task Sessions_cursors_and_copies_respond_as_those_of_PostgreSQL()
    {
        Skip.IfNot(TestProfile.IsNightly, "it starts a PostgreSQL server");
        Skip.IfNot(PostgreSqlServer.IsInstalled, "the package postgresql is not installed");
        using var original = new PostgreSqlServer();
        const string Rows =
            """(VALUES (1, E'a\tb\\c'), (2, ''), (3, NULL), (4, E'"x",\ny'), (5, '\.'), (6, 'NULL')) v(id, "Name")""";
        const string Script = $$"""
            SET TIME ZONE 'UTC';
            ;
            COMMIT; BEGIN; BEGIN;
            SET application_name = 'outer'; SAVEPOINT a; SET LOCAL application_name TO inner_one; SHOW application_name;
            SELECT 1 / 0; SELECT 1; RELEASE a; ROLLBACK TO nowhere; ROLLBACK TO a; SHOW application_name; SELEC; COMMIT; SHOW application_name;
            SAVEPOINT a; SET no_such = 1; SHOW no_such; SET server_version = '1'; SET statement_timeout = 'soon'; SET TIME ZONE 'Nowhere';
            SET my.own = 'x'; SELECT current_setting('my.own'); SET search_path = "A b", public; SHOW search_path; RESET search_path;
            SET SESSION CHARACTERISTICS AS TRANSACTION ISOLATION LEVEL REPEATABLE READ, READ ONLY; SHOW transaction_read_only;
            START TRANSACTION READ WRITE; SHOW TRANSACTION ISOLATION LEVEL; SHOW transaction_read_only; DISCARD ALL; END; DISCARD ALL;
            SET TIME ZONE 'Asia/Tokyo'; SELECT timestamptz '2026-05-01 00:00Z'; SET TIME ZONE 'UTC';
            DECLARE c CURSOR FOR SELECT 1;
            BEGIN; DECLARE c NO SCROLL CURSOR FOR SELECT * FROM {{Rows}}; DECLARE h CURSOR WITH HOLD FOR SELECT * FROM {{Rows}};
            FETCH c; MOVE 2 IN c; FETCH FORWARD 2 FROM c; FETCH ALL c; FETCH NEXT FROM c; COMMIT; FETCH c; FETCH 2 h; CLOSE h; CLOSE h; CLOSE ALL;
            PREPARE p(int) AS SELECT $1 + 1 AS n, $2 || '!' AS t; EXECUTE p(1, 'a'); EXECUTE p(1); PREPARE p AS SELECT 1; DEALLOCATE p; EXECUTE p;
            SELECT 1 AS a \; SELECT 2 AS b; SELECT $1;
            COPY (SELECT * FROM {{Rows}}) TO STDOUT;
            COPY (SELECT * FROM {{Rows}}) TO STDOUT (DELIMITER ',', NULL 'nil', HEADER);
            COPY (SELECT "Name" FROM {{Rows}}) TO STDOUT WITH CSV HEADER;
            COPY (SELECT * FROM {{Rows}}) TO STDOUT (FORMAT csv, NULL 'NULL', QUOTE '''', ESCAPE '\', FORCE_QUOTE (id));
            COPY (SELECT 1) TO STDOUT (FORMAT xml);
            \o | od -An -tx1
            COPY (SELECT 1 WHERE false) TO STDOUT BINARY;
            COPY (SELECT true, 1::int2, 2, 3::int8, 1.5::float4, -2.5::float8, 0.00, -0.00012, 120000.5, 10000::numeric, 'ö', 'x'::"char", 7::oid,
              '\x00ff'::bytea, date '1969-12-31', date 'infinity', time '12:00:00.000001', timestamp '1999-12-31 23:59:59.999999',
              timestamptz '-infinity', interval '1 year 2 days -3 seconds', '{"a": 1}'::jsonb, '[1]'::json, ARRAY[1, NULL], '{}'::text[],
              'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11'::uuid, NULL::int) TO STDOUT (FORMAT binary);
            """;
        Assert.Equal(
            (await PostgresInTest.PsqlAsync(original.Port, Script)).Split('\n'),
            (await PostgresInTest.PsqlAsync(server.Port, Script)).Split('\n'));
    }

    [SkippableFact]
    public async Task Psycopg_reads_writes_streams_and_cancels()
    {
        Skip.IfNot(TestProfile.IsNightly, "it needs the package python3-psycopg");
        Skip.IfNot(
            Directory.Exists("/usr/lib/python3/dist-packages/psycopg"), "the package python3-psycopg is not installed");
        await server.CreateStreamAsync(
            "python",
            "id BIGINT KEY, tags ARRAY<STRING>, place STRUCT<x INT, name STRING>, counts MAP<STRING, INT>, born DATE");
        const string Program = """
            import datetime, decimal, sys, psycopg
            from psycopg.types.json import Jsonb
            def same(found, wanted): assert found == wanted, found
            with psycopg.connect(host="127.0.0.1", port=sys.argv[1], user="alice") as db:
                for binary in False, True:
                    same(db.execute("SELECT amount, ordered_at FROM orders WHERE id = %s AND city = %s", (1, "Oslo"), binary=binary, prepare=True)
                         .fetchall(), [(decimal.Decimal("10.50"), datetime.datetime(2026, 5, 1, 12, 30, 15, 250000))])
                day = datetime.date(2026, 5, 1)
                db.cursor().executemany("INSERT INTO python VALUES (%s, %s, %s, %s, %s)",
                                        [(n, ["a", None], Jsonb({"x": n, "name": "é"}), Jsonb({"k": n}), day) for n in range(300)])
                db.commit()
                for binary in False, True:
                    same(db.execute("SELECT * FROM python WHERE id = 7", binary=binary).fetchall(),
                         [(7, ["a", None], {"x": 7, "name": "é"}, {"k": 7}, day)])
                with db.cursor("named") as rows:
                    same([row[0] for row in rows.execute("SELECT id FROM python WHERE id >= %s ORDER BY id", (50,))], list(range(50, 300)))
                db.execute("SET auto.offset.reset = 'earliest'")
                try:
                    for (n,) in db.cursor().stream("SELECT id FROM python WHERE id > %s EMIT CHANGES", (298,)):
                        same(n, 299)
                        db.cancel()
                except psycopg.errors.QueryCanceled:
                    db.rollback()
                    print(db.execute("SELECT count(*) FROM python").fetchone()[0])
            """;
        Assert.Equal("300", await PostgresInTest.RunAsync(Program, "/usr/bin/python3", "-", Port));
    }

    [SkippableFact]
    public async Task Pgjdbc_reads_in_portions_prepares_writes_batches_and_cancels()
    {
        Skip.IfNot(TestProfile.IsNightly, "it starts a JVM");
        Skip.IfNot(File.Exists(Driver), "the package libpostgresql-jdbc-java is not installed");
        await server.CreateStreamAsync("java", "id INT KEY, name STRING, seen TIMESTAMP");
        const string Program = """
            import java.sql.*;
            public class Client {
              public static void main(String[] port) throws Exception {
                try (var db = DriverManager.getConnection("jdbc:postgresql://127.0.0.1:" + port[0] + "/milena", "alice", "")) {
                  db.setAutoCommit(false);
                  var insert = db.prepareStatement("INSERT INTO java VALUES (?, ?, ?)");
                  for (int n = 0; n < 500; n++) {
                    insert.setInt(1, n); insert.setString(2, "n" + n); insert.setTimestamp(3, Timestamp.valueOf("2026-05-01 12:30:15.25"));
                    insert.addBatch();
                  }
                  System.out.println(java.util.Arrays.stream(insert.executeBatch()).sum());
                  db.commit();
                  var all = db.createStatement();
                  all.setFetchSize(7);
                  int sum = 0;
                  for (var rows = all.executeQuery("SELECT id FROM java"); rows.next();) sum += rows.getInt("id");
                  System.out.println(sum);
                  // From the fifth time on, the statement is prepared and its values are binary.
                  var one = db.prepareStatement("SELECT o.amount, j.seen, j.name FROM orders o JOIN java j ON j.id = o.id WHERE o.id = ?");
                  var seen = new java.util.TreeSet<String>();
                  for (int n = 0; n < 8; n++) {
                    one.setLong(1, 1);
                    for (var rows = one.executeQuery(); rows.next();)
                      seen.add(rows.getBigDecimal(1) + " " + rows.getTimestamp(2) + " " + rows.getString(3));
                  }
                  var columns = one.getMetaData();
                  System.out.println(seen + " " + columns.getColumnTypeName(1) + " " + columns.getPrecision(1) + " " + columns.getScale(1));
                  all.setMaxRows(2);
                  all.execute("SET auto.offset.reset = 'earliest'");
                  for (var rows = all.executeQuery("SELECT city FROM orders EMIT CHANGES"); rows.next();) System.out.println(rows.getString(1));
                  db.rollback();
                  all.setQueryTimeout(1);
                  try { all.executeQuery("SELECT city FROM orders EMIT CHANGES"); } catch (SQLException e) { System.out.println(e.getSQLState()); }
                  db.rollback();
                  System.out.println(db.isValid(100));
                }
              }
            }
            """;
        var folder = Directory.CreateTempSubdirectory("milena-pgjdbc-");
        try
        {
            var file = Path.Combine(folder.FullName, "Client.java");
            await File.WriteAllTextAsync(file, Program);
            Assert.Equal(
                "500\n124750\n[10.50 2026-05-01 12:30:15.25 n1] numeric 9 2\nOslo\nLima\n57014\ntrue",
                await PostgresInTest.RunAsync("", ["java", .. QuickJava.Options, "-cp", Driver, file, Port]));
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }
}
