using System.Text;
using Milena.Sql.Execution;
using Milena.Sql.Parsing;
using Milena.Sql.Testing;

namespace Milena.Sql.Tests.Statements;

/// <summary>Which planner and dialect a statement gets, and how its results are stored.</summary>
public sealed class ViewStatementTests : IDisposable
{
    private readonly TestHost _host = new();
    private readonly Engine _engine;

    public ViewStatementTests()
    {
        _engine = _host.CreateEngine();
        Run("""
            CREATE STREAM s (k STRING, n INT) WITH (KAFKA_TOPIC='s', VALUE_FORMAT='JSON', PARTITIONS=1);
            CREATE TABLE t (id INT PRIMARY KEY, name STRING) WITH (KAFKA_TOPIC='t', VALUE_FORMAT='JSON', PARTITIONS=1);
            CREATE MATERIALIZED VIEW bag AS SELECT count(*) AS n FROM s GROUP BY k;
            CREATE MATERIALIZED VIEW keyed AS SELECT k, count(*) AS n FROM s GROUP BY k;
            """);
    }

    [Theory]
    [InlineData("TABLE x AS SELECT k, COUNT(*) AS c FROM s GROUP BY k", "classic", "`K` STRING KEY, `C` BIGINT")]
    [InlineData(
        "STREAM x AS SELECT s.n, name FROM s JOIN t ON s.n = t.id", "classic", "`N` INTEGER KEY, `NAME` STRING")]
    [InlineData("TABLE x AS SELECT * FROM keyed", "classic", "`K` STRING KEY, `N` BIGINT")]
    [InlineData("TABLE x AS SELECT AVG(n) AS mean FROM s GROUP BY k HAVING mean > 20", "ksql", "`MEAN` DOUBLE")]
    [InlineData("TABLE x AS SELECT * FROM bag", "ksql", "`N` BIGINT")]
    [InlineData("TABLE x AS SELECT SUM(n) AS total FROM s EMIT CHANGES", "ksql", "`TOTAL` INTEGER")]
    [InlineData("TABLE x AS SELECT s.n, t.id FROM s JOIN t ON s.k = t.name", "ksql", "`N` INTEGER, `ID` INTEGER")]
    [InlineData("TABLE x AS SELECT COUNT(DISTINCT n) AS c, k FROM s GROUP BY k", "ksql", "`K` STRING KEY, `C` BIGINT")]
    [InlineData("TABLE x AS SELECT n FROM s ORDER BY n LIMIT 3 /* top */ EMIT CHANGES", "ksql", "`N` INTEGER")]
    [InlineData(
        "STREAM `x` WITH (VALUE_FORMAT='AVRO') AS SELECT n FROM s UNION ALL SELECT n FROM s", "ksql", "`N` INTEGER")]
    [InlineData(
        "TABLE x AS SELECT k, sum(n) FILTER (WHERE n > 1) FROM s GROUP BY k",
        "postgres",
        "`K` STRING KEY, `SUM` BIGINT")]
    [InlineData(
        "TABLE x AS SELECT n::text FROM s WHERE n IN (SELECT count(*) AS c FROM s GROUP BY k HAVING c > 1)",
        "postgres",
        "`N` STRING")]
    [InlineData("STREAM x AS SELECT n AS topic, n::text FROM s", "postgres", "`TOPIC` INTEGER, `N` STRING")]
    [InlineData(
        "STREAM `x` AS SELECT n::numeric AS \"Exact\", $$-$$ AS sign FROM s",
        "postgres",
        "`Exact` DOUBLE, `SIGN` STRING")]
    [InlineData(
        "TABLE x WITH (dialect='postgres') AS SELECT k, SUM(n) FROM s GROUP BY k",
        "postgres",
        "`K` STRING KEY, `SUM` BIGINT")]
    [InlineData(
        "TABLE \"public\".x (a, b) WITH (dialect = 'postgres') AS (SELECT n, k FROM s)",
        "postgres",
        "`A` INTEGER, `B` STRING")]
    public void A_query_gets_the_first_planner_and_dialect_that_takes_its_syntax(
        string statement, string planner, string schema)
    {
        Run($"-- A comment.\nCREATE {statement};");
        var query = _engine.Queries[^1];
        var actualPlanner = query.View switch
        {
            null => "classic",
            { Query.IsPostgres: true } => "postgres",
            _ => "ksql",
        };
        Assert.Equal((planner, schema), (actualPlanner, query.Sink.Schema));
        Assert.Equal($"CREATE {statement}", query.Text);
    }

    [Theory]
    [InlineData("CREATE OR REPLACE MATERIALIZED VIEW keyed AS SELECT n FROM s", "cannot be altered or replaced")]
    [InlineData("CREATE OR REPLACE TABLE x AS SELECT DISTINCT k, n FROM s", "CREATE OR REPLACE does not take")]
    [InlineData("CREATE OR REPLACE TABLE keyed AS SELECT k, COUNT(*) AS n FROM s GROUP BY k", "KEYED")]
    [InlineData("CREATE MATERIALIZED VIEW x AS SELECT n FROM s WITH NO DATA", "WITH NO DATA")]
    [InlineData("CREATE MATERIALIZED VIEW x AS SELECT n FROM s EMIT CHANGES", "leave out EMIT")]
    [InlineData("CREATE MATERIALIZED VIEW x AS SELECT n, n FROM s", "Two columns")]
    [InlineData("CREATE MATERIALIZED VIEW x (a, b) AS SELECT n FROM s", "2 column names")]
    [InlineData("CREATE MATERIALIZED VIEW x AS SELECT n, now() FROM s", "current")]
    [InlineData("CREATE MATERIALIZED VIEW x AS SELECT n, current_user FROM s", "current")]
    [InlineData("CREATE MATERIALIZED VIEW x AS SELECT * FROM topics.s", "CREATE STREAM")]
    [InlineData("CREATE MATERIALIZED VIEW x AS SELECT * FROM pg_class", "system table")]
    [InlineData(
        "CREATE MATERIALIZED VIEW x AS SELECT id FROM t WHERE id IN (SELECT count(*) AS id FROM s HAVING id > 1)",
        "the outer row")]
    [InlineData(
        "CREATE MATERIALIZED VIEW x AS SELECT n FROM TABLE(TUMBLE(TABLE s, DESCRIPTOR(rowtime), INTERVAL '1' MINUTE))",
        "FROM tumble(")]
    [InlineData(
        "CREATE MATERIALIZED VIEW x AS SELECT k, count(*) FROM s WINDOW TUMBLING (SIZE 1 MINUTE) GROUP BY k",
        "FROM tumble(")]
    [InlineData("CREATE MATERIALIZED VIEW x AS SELECT n FROM session(s, rowtime, '1 minute')", "WINDOW SESSION")]
    [InlineData(
        "CREATE MATERIALIZED VIEW x AS SELECT k, count(*) FROM s GROUP BY k EMIT ON WINDOW CLOSE", "EMIT FINAL")]
    [InlineData(
        "CREATE MATERIALIZED VIEW x AS SELECT n FROM s JOIN t FOR SYSTEM_TIME AS OF s.rowtime ON n = id",
        "CREATE STREAM")]
    [InlineData(
        "CREATE MATERIALIZED VIEW x AS SELECT n FROM s QUALIFY row_number() OVER (ORDER BY n) = 1", "in a subquery")]
    [InlineData("CREATE MATERIALIZED VIEW other.x AS SELECT n FROM s", "schema public")]
    [InlineData("CREATE MATERIALIZED VIEW x WITH (fillfactor = 70) AS SELECT n FROM s", "not FILLFACTOR")]
    [InlineData("CREATE MATERIALIZED VIEW x WITH (grace_period = '1 month') AS SELECT n FROM s", "no months")]
    [InlineData("CREATE MATERIALIZED VIEW x WITH (kafka_topic = 't') AS SELECT n FROM s", "cannot be shared")]
    [InlineData("CREATE STREAM x WITH (KAFKA_TOPIC='KEYED') AS SELECT * FROM s", "cannot be shared")]
    [InlineData("CREATE STREAM x WITH (VALUE_FORMAT='AVRO') AS SELECT n::numeric FROM s", "Only the VALUE_FORMAT JSON")]
    [InlineData(
        "CREATE TABLE x WITH (KEY_FORMAT='KAFKA') AS SELECT k, COUNT(DISTINCT n) AS c FROM s GROUP BY k",
        "written as JSON")]
    [InlineData("CREATE STREAM x AS SELECT n FROM s ORDER BY n LIMIT 1", "Write CREATE TABLE")]
    [InlineData("CREATE STREAM x AS SELECT n FROM s LIMIT 1", "takes no LIMIT")]
    [InlineData("CREATE STREAM x AS SELECT n::text, nothing FROM s", "PostgreSQL's dialect")]
    [InlineData("CREATE STREAM x AS SELECT n::text FROM s WHERE", "end of input")]
    [InlineData("CREATE STREAM x AS SELECT n AS topic FROM s", "back-ticks")]
    [InlineData("CREATE STREAM x AS SELECT * FROM (SELECT n FROM s WINDOW TUMBLING (SIZE 1))", "unit of time")]
    [InlineData("CREATE STREAM x AS SELECT n FROM s EMIT", "CHANGES or FINAL")]
    [InlineData("CREATE STREAM x AS SELECT `N`, rank() OVER (ORDER BY n) FROM s", "PostgreSQL's dialect")]
    [InlineData(
        "CREATE TABLE x (k STRING PRIMARY KEY, n BIGINT) WITH (KAFKA_TOPIC='KEYED', FORMAT='JSON')",
        "CREATE SOURCE TABLE")]
    [InlineData("CREATE TABLE x WITH (dialect='mysql') AS SELECT * FROM t", "takes 'postgres'")]
    [InlineData("CREATE MATERIALIZED VIEW x WITH (dialect='postgres') AS SELECT * FROM t", "not DIALECT")]
    [InlineData("INSERT INTO keyed VALUES ('a', 1)", "takes no INSERT")]
    [InlineData("ALTER TABLE keyed ADD COLUMN more INT", "takes no ALTER")]
    [InlineData("DROP MATERIALIZED VIEW t", "Use DROP TABLE")]
    [InlineData("DROP MATERIALIZED VIEW keyed CASCADE", "CASCADE")]
    [InlineData("DROP STREAM s", "[BAG, KEYED]")]
    [InlineData("REFRESH MATERIALIZED VIEW s", "no materialized view")]
    public void An_invalid_statement_is_rejected_without_side_effects(string statement, string message)
    {
        Assert.Contains(message, Assert.Throws<SqlException>(() => Run(statement)).Message, StringComparison.Ordinal);
        Assert.Equal((4, 2, null), (_engine.Sources.Count, _engine.Queries.Count, _host.PartitionsOf("X")));
    }

    [Fact]
    public void A_terminated_view_can_be_dropped_without_its_topic()
    {
        Assert.Contains(
            "Use DROP MATERIALIZED VIEW",
            Assert.Throws<SqlException>(() => Run("DROP TABLE keyed;")).Message,
            StringComparison.Ordinal);
        Run("TERMINATE ALL; DROP TABLE IF EXISTS `KEYED`;");
        Assert.DoesNotContain(_engine.Sources, source => source.Name == "KEYED");
        Assert.NotNull(_host.PartitionsOf("KEYED"));
    }

    [Fact]
    public void View_records_are_JSON_and_a_null_group_key_is_preserved()
    {
        Run("""
            CREATE MATERIALIZED VIEW IF NOT EXISTS keyed AS SELECT 1;
            CREATE MATERIALIZED VIEW means AS SELECT rowtime + interval '1 microsecond' AS seen, avg(n) FROM s GROUP BY 1;
            INSERT INTO s (ROWTIME, n) VALUES (5, 2);
            """);
        Assert.Equal("""null {"N":1}""", LastOf("KEYED"));
        Assert.Equal("""5.001 {"AVG":2.0000000000000000}""", LastOf("MEANS"));
        var rounded = _engine.RunPullQuery("SELECT * FROM means WHERE seen = '1970-01-01T00:00:00.005';", _host);
        Assert.Equal([5L, 2.0], Assert.Single(rounded.Rows.ToBlockingEnumerable()));
        Assert.Equal(
            [1L], Assert.Single(_engine.RunPullQuery("SELECT * FROM bag;", _host).Rows.ToBlockingEnumerable()));

        string LastOf(string topic) => _host.Records.Where(record => record.Topic == topic)
            .Select(record => $"{Encoding.UTF8.GetString(record.Key!)} {Encoding.UTF8.GetString(record.Value!)}")
            .Last();
    }

    [Fact]
    public void A_view_may_have_columns_with_the_names_of_system_columns()
    {
        Run("""
            CREATE MATERIALIZED VIEW timed AS SELECT rowtime - interval '1 ms' AS rowtime, n AS windowstart FROM s;
            INSERT INTO s (ROWTIME, n) VALUES (5, 2);
            """);
        Assert.Equal(
            [4L, 2], Assert.Single(_engine.RunPullQuery("SELECT * FROM timed;", _host).Rows.ToBlockingEnumerable()));
        var push = PushPlan.Of(
            (Select)_engine.Parse("SELECT * FROM timed EMIT CHANGES;")[0], _engine.Catalog, _engine.Functions);
        Assert.Equal(["ROWTIME", "WINDOWSTART"], push.Columns.Select(column => column.Name));
    }

    [Theory]
    [InlineData("SELECT n FROM s WHERE to_jsonb(n) = '9.0'")]
    [InlineData("SELECT n FROM (SELECT n FROM s ORDER BY to_jsonb(n) LIMIT 1) smallest WHERE n = 9")]
    public void A_view_compares_jsonb_by_value(string query)
    {
        Run($"CREATE MATERIALIZED VIEW x AS {query};");
        Run("INSERT INTO s (n) VALUES (10); INSERT INTO s (n) VALUES (9);");
        Assert.Single(_host.Records, record => record.Topic == "X");
    }

    public void Dispose() => _host.Dispose();

    private void Run(string text)
    {
        foreach (var statement in _engine.Parse(text))
        {
            _engine.Execute(statement);
        }
    }
}
