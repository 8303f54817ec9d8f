using System.Text.Json;
using System.Text.Json.Nodes;
using Milena.Sql.Testing;

namespace Milena.Sql.Tests.Parsing;

/// <summary>
/// Verifies that unsupported syntax is rejected with a message that names the feature and suggests an alternative.
/// The tests run the suggested alternative and check its first row.
/// </summary>
public sealed class UnsupportedSyntaxTests
{
    private const string ExamplePrefix = "Write, for example: ";
    private const string JoinedRow = """[1,"Rome"]""";

    private static readonly string[] Setup =
    [
        "CREATE STREAM orders (id INT, customer STRING, amount INT, ts TIMESTAMP, tags ARRAY<STRING>, doc STRING) "
            + "WITH (KAFKA_TOPIC='orders', VALUE_FORMAT='JSON', PARTITIONS=1);",
        "CREATE TABLE customers (name STRING PRIMARY KEY, city STRING) WITH (KAFKA_TOPIC='customers', VALUE_FORMAT='JSON', PARTITIONS=1);",
        "INSERT INTO customers VALUES ('Ann', 'Rome');",
        """INSERT INTO orders VALUES (1, 'Ann', 50, '2024-05-01T12:30:00', ARRAY['gift'], '{"city":"Rome"}');""",
        """INSERT INTO orders VALUES (2, 'Ann', 150, '2024-05-01T13:30:00', ARRAY['sale'], '{}');""",
    ];

    [Theory]
    [InlineData("SELECT SUM(amount) OVER (PARTITION BY customer) FROM orders", "OVER", """["Ann",200]""")]
    [InlineData("SELECT id FROM orders ORDER BY SUM(amount) OVER w", "OVER", """["Ann",200]""")]
    [InlineData("SELECT ROW_NUMBER() OVER (ORDER BY ts) FROM orders", "OVER", """["Ann",150]""")]
    [InlineData("SELECT id FROM orders QUALIFY RANK() OVER (ORDER BY ts) = 1", "OVER", """["Ann",150]""")]
    [InlineData("SELECT COUNT(*) FILTER (WHERE amount > 100) FROM orders", "FILTER", "[1]")]
    [InlineData("SELECT * FROM orders PIVOT (SUM(amount) FOR customer IN ('Ann'))", "PIVOT", "[200]")]
    [InlineData("SELECT PERCENTILE_CONT(0.5) WITHIN GROUP (ORDER BY amount) FROM orders", "WITHIN GROUP", "[[50,150]]")]
    [InlineData("SELECT id FROM orders WHERE ts > NOW() - INTERVAL '1 hour'", "INTERVAL", "[1714563000000]")]
    [InlineData("SELECT ts - INTERVAL 1 HOUR FROM orders", "INTERVAL", "[1714563000000]")]
    [InlineData("SELECT COUNT(*) FROM orders WINDOW TUMBLING (SIZE INTERVAL '1' HOUR) GROUP BY id", "INTERVAL", null)]
    [InlineData("SELECT EXTRACT(HOUR FROM ts) FROM orders", "EXTRACT", "[12]")]
    [InlineData("SELECT ts AT TIME ZONE 'Europe/Berlin' FROM orders", "AT TIME ZONE", "[1714573800000]")]
    [InlineData("SELECT id FROM orders WHERE customer NOT ILIKE 'a%'", "ILIKE", "[true]")]
    [InlineData("SELECT id FROM orders WHERE customer ~ '^A'", "regular expressions", "[true]")]
    [InlineData("SELECT amount::text FROM orders", "::", """["50"]""")]
    [InlineData("SELECT TRY_CAST(customer AS INT) FROM orders", "TRY_CAST", "[null]")]
    [InlineData("SELECT id FROM orders WHERE amount == 50", "==", "[true]")]
    [InlineData("SELECT amount ^ 2 FROM orders", "^", null)]
    [InlineData("SELECT doc->>'city' FROM orders", "->>", """["Rome"]""")]
    [InlineData("SELECT id FROM orders WHERE (amount > 100) IS NOT TRUE", "IS TRUE", "[false]")]
    [InlineData("SELECT SUBSTRING(customer FROM 1 FOR 2) FROM orders", "SUBSTRING", """["An"]""")]
    [InlineData("SELECT POSITION('n' IN customer) FROM orders", "POSITION", "[2]")]
    [InlineData("SELECT TRIM(LEADING 'A' FROM customer) FROM orders", "TRIM", """["nn"]""")]
    [InlineData("SELECT CAST(amount AS DOUBLE PRECISION) FROM orders", "DOUBLE PRECISION", null)]
    [InlineData("SELECT DISTINCT ON (customer) amount FROM orders", "DISTINCT ON", """["Ann",50]""")]
    [InlineData("SELECT TOP 1 id FROM orders", "TOP", "[1]")]
    [InlineData("SELECT id FROM orders FETCH FIRST 1 ROWS ONLY", "FETCH", "[1]")]
    [InlineData("SELECT id FROM orders LIMIT 1, 10", "LIMIT", "[2]")]
    [InlineData("SELECT id FROM orders, UNNEST(tags) t", "UNNEST", """[1,"gift"]""")]
    [InlineData("SELECT id FROM orders o, customers c", "list of sources", JoinedRow)]
    [InlineData("SELECT id FROM orders JOIN customers USING (name)", "USING", JoinedRow)]
    [InlineData("SELECT id FROM orders NATURAL JOIN customers", "NATURAL JOIN", JoinedRow)]
    [InlineData(
        "SELECT COUNT(*) FROM orders GROUP BY GROUPING SETS ((customer), ())", "GROUPING SETS", """["Ann",200]""")]
    [InlineData("SELECT * FROM TABLE(TUMBLE(TABLE orders, DESCRIPTOR(ts), INTERVAL '1' HOUR))", "window in FROM", null)]
    [InlineData("WITH RECURSIVE r AS (SELECT id FROM orders) SELECT * FROM r", "RECURSIVE", JoinedRow)]
    [InlineData("SELECT 1", "without FROM", null)]
    [InlineData("CREATE VIEW v AS SELECT * FROM orders", "view", null)]
    [InlineData("CREATE INDEX i ON orders (customer)", "index", null)]
    [InlineData("CREATE STREAM s AS (SELECT * FROM orders)", "parentheses", null)]
    [InlineData("UPDATE customers SET city = 'Oslo'", "UPDATE", null)]
    [InlineData("UPDATE customers SET city = 'Lima'", "--dialect postgres", null)]
    [InlineData("CREATE TABLE t (id int PRIMARY KEY, name text)", "--dialect postgres", null)]
    [InlineData("DELETE FROM orders WHERE id = 1", "DELETE", null)]
    [InlineData("INSERT INTO customers VALUES ('a', 'b'), ('c', 'd')", "several rows", null)]
    [InlineData(
        "INSERT INTO orders WITH (QUERY_ID='q') WITH a AS (SELECT * FROM orders) SELECT * FROM a", "WITH works", null)]
    [InlineData("INSERT INTO orders SELECT * FROM (SELECT * FROM orders)", "query within another", null)]
    [InlineData("INSERT INTO orders SELECT * FROM orders UNION ALL SELECT * FROM orders", "UNION", null)]
    [InlineData("INSERT INTO orders SELECT * FROM orders CROSS JOIN customers", "CROSS JOIN", JoinedRow)]
    [InlineData("SELECT id FROM orders ORDER BY amount EMIT CHANGES", "ORDER BY", "[2]")]
    [InlineData("INSERT INTO orders SELECT DISTINCT customer FROM orders", "DISTINCT", """["Ann",2]""")]
    [InlineData("INSERT INTO orders SELECT id, COUNT(DISTINCT customer) FROM orders GROUP BY id", "DISTINCT", "[1]")]
    [InlineData("INSERT INTO orders SELECT id, SUM(DISTINCT amount) FROM orders GROUP BY id", "DISTINCT", "[[50,150]]")]
    [InlineData("SELECT id FROM orders WHERE ts < CURRENT_TIMESTAMP", "CURRENT_TIMESTAMP", null)]
    [InlineData("SELECT DATEDIFF(day, ts, ts) FROM orders", "DATEDIFF", null)]
    [InlineData("SELECT customer, MEDIAN(amount) FROM orders GROUP BY customer", "MEDIAN", "[50]")]
    [InlineData(
        "CREATE TABLE t AS SELECT id, STRING_AGG(customer, ',') FROM orders GROUP BY id",
        "STRING_AGG",
        """["Ann, Ann"]""")]
    [InlineData("SELECT RIGHT(customer, 2) FROM orders", "RIGHT", """["nn"]""")]
    public void Unsupported_syntax_is_rejected_with_a_working_alternative(
        string typed, string missing, string? firstRow)
    {
        var result = RunExample(typed, missing);
        if (firstRow is not null)
        {
            Assert.Equal(firstRow, result["rows"]![0]!.ToJsonString());
        }
    }

    [Theory]
    [InlineData(
        "SELECT {0}(amount) FROM orders",
        "LOWER UPPER LENGTH LEFT STRPOS LTRIM SPLIT_PART REGEXP_LIKE NVL IF MOD POW CEILING NOW CURDATE")]
    [InlineData(
        "SELECT {0}(amount) FROM orders",
        "YEAR DATE DATE_TRUNC TUMBLE DATE_ADD TO_CHAR TO_DATE TO_TIMESTAMP JSON_VALUE CARDINALITY ANY")]
    [InlineData(
        "SELECT {0}(amount) FROM orders",
        "UNNEST ARRAY_AGG COUNT_IF APPROX_DISTINCT FIRST LAST STDDEV VARIANCE ROLLUP")]
    [InlineData("SELECT CAST(amount AS {0}) FROM orders", "TEXT FLOAT NUMERIC DECIMAL SMALLINT LONG BOOL DATETIME")]
    public void Function_and_type_names_of_other_dialects_get_a_working_alternative(string typed, string names) =>
        Assert.All(
            names.Split(' '),
            name => Assert.NotNull(RunExample(string.Format(null, typed, name), name)["rows"]![0]![0]));

    [Fact]
    public void Syntax_hints_neither_reserve_words_nor_hide_other_errors()
    {
        Assert.NotNull(Run("SELECT id AS interval, LEN(customer) over, amount ilike FROM orders top")["rows"]);
        Assert.Contains(
            "expected a value",
            (string?)Run("SELECT id IS DISTINCT FROM amount, FROM orders")["error"],
            StringComparison.Ordinal);
    }

    private static JsonNode RunExample(string typed, string missing)
    {
        var message = (string?)Run(typed)["error"] ?? "";
        Assert.Contains(ExamplePrefix, message, StringComparison.Ordinal);
        var parts = message.Split(ExamplePrefix);
        Assert.Contains(missing, parts[0], StringComparison.Ordinal);
        var result = Run(
            parts[1].Split(' ')[0] is "SELECT" or "CREATE" or "INSERT"
                ? parts[1]
                : $"SELECT {parts[1]} AS result FROM orders");
        Assert.True(result["error"] is null, $"{message}: {result["error"]}");
        return result;
    }

    /// <returns>The rows, or the error.</returns>
    private static JsonNode Run(string sql)
    {
        var isQuery = sql.StartsWith("SELECT", StringComparison.Ordinal);
        string[] typed = [$"{sql};"];
        string[] statements = isQuery ? Setup : [.. Setup, .. typed];
        string[] requests = isQuery ? typed : [];
        var result = JsonNode.Parse(SqlTests.Run(JsonSerializer.Serialize(new { statements, requests })))!;
        return isQuery ? result["responses"]![0]! : new JsonObject { ["error"] = (string?)result["error"]?["message"] };
    }
}
