namespace Milena.Sql.Tests.Views;

/// <summary>
/// Generates seeded random queries and input. Every subquery returns the columns k, g, v and t, so any operators can
/// be nested.
/// </summary>
/// <remarks>Rows that tie in an ORDER BY are identical, so each query has a deterministic result.</remarks>
internal sealed class RandomViews(Random random)
{
    /// <summary>The maximum time by which a row's timestamp lags behind that of an earlier row.</summary>
    public const int MaxLateMs = 6000;

    private const string Columns = "k, g, v, t";
    private const string Window = "date_bin(interval '5 seconds', t, timestamp '1970-01-01')";

    /// <summary>Includes long strings, so that even a group with few rows fills its state pages.</summary>
    private static readonly string?[] Texts = ["a", "b", "c", "B", "", null, new('x', 700), new('y', 1500)];

    private int _joinCount;

    /// <summary>Additions, updates and deletions, out of order.</summary>
    public List<InputRow> GenerateInputs(int count)
    {
        var rows = new List<InputRow>();
        var timeMs = 1_700_000_000_000L;
        while (rows.Count < count)
        {
            timeMs += random.Next(3) * 500;
            var source = Pick("s", "s", "r", "u", "u");
            var id = random.Next(14);
            int? key = random.Next(8) == 0 ? null : random.Next(5);
            var text = Pick(Texts);
            long? value = random.Next(8) == 0 ? null : random.Next(-5, 30);
            var lateMs = random.Next(4) == 0 ? random.Next(MaxLateMs / 500) * 500 : 0;
            var isDeletion = source == "u" && random.Next(4) == 0;
            var row = new InputRow(source, id, key, text, value, timeMs - lateMs, isDeletion);
            rows.AddRange(Enumerable.Repeat(row, random.Next(10) == 0 ? 3 : 1));
        }

        return rows;
    }

    public string GeneratePostgresQuery()
    {
        _joinCount = 0;
        var rows = GenerateSubquery(random.Next(1, 4), isPostgres: true);
        if (random.Next(3) > 0)
        {
            return rows;
        }

        return Pick(
            $"SELECT k, avg(v), sum(v * 1.25), avg(v / 4.0), sum(v::float8 / 4), avg(v::float8), bool_and(v > 0) FROM ({rows}) x GROUP BY k",
            $"SELECT g, string_agg(v::text, ',' ORDER BY v), array_agg(DISTINCT k), var_pop(v), max(t) - min(t) FROM ({rows}) x GROUP BY g",
            $"SELECT count(*), count(DISTINCT g) FILTER (WHERE v > 3), sum(DISTINCT k), "
                + $"percentile_disc(0.5) WITHIN GROUP (ORDER BY v) FROM ({rows}) x",
            $"SELECT k, g, grouping(k, g), count(*), min(v) FROM ({rows}) x GROUP BY {Pick("ROLLUP", "CUBE")} (k, g)",
            $"SELECT k, v, avg(v) OVER w, rank() OVER w, first_value(v) OVER w FROM ({rows}) x WINDOW w AS (PARTITION BY k ORDER BY v {Direction()})",
            $"SELECT k, percent_rank() OVER (ORDER BY v), t + interval '1 microsecond', t - timestamp '2023-01-01' FROM ({rows}) x",
            $"SELECT g FROM ({rows}) x");
    }

    public string GenerateKsqlQuery()
    {
        _joinCount = 0;
        var rows = GenerateSubquery(random.Next(1, 4), isPostgres: false);
        return Pick(
            $"SELECT {Columns} FROM ({rows}) x",
            $"SELECT k, AVG(v) AS a, SUM(CAST(v AS DOUBLE)) AS b, COUNT(DISTINCT g) AS c FROM ({rows}) x GROUP BY k",
            $"SELECT k, EXPLODE(ARRAY[v, v + 1]) AS e FROM ({rows}) x",
            "SELECT w, MAX(n) AS m FROM (SELECT k, WINDOWEND AS w, COUNT(*) AS n FROM s WINDOW HOPPING (SIZE 6 SECONDS, ADVANCE BY 2 SECONDS) "
                + "GROUP BY k) x GROUP BY w",
            $"SELECT s.g, COUNT(r.v) AS n FROM s {Pick("", "LEFT", "RIGHT")} JOIN r WITHIN 3 SECONDS ON s.k = r.k GROUP BY s.g");
    }

    private T Pick<T>(params T[] items) => items[random.Next(items.Length)];

    private string Direction() => Pick("", "DESC", "NULLS FIRST", "DESC NULLS LAST");

    private string GenerateSubquery(int depth, bool isPostgres)
    {
        if (depth == 0)
        {
            return $"SELECT {Columns} FROM {Pick("s", "s", "r", "u")}";
        }

        string From(string name) =>
            random.Next(5) == 0
                ? $"{Pick("s", "r", "u")} {name}"
                : $"({GenerateSubquery(depth - 1, isPostgres)}) {name}";
        Func<string>[] plain =
        [
            () => $"SELECT {Columns} FROM {From("x")} WHERE {Condition("x")}",
            () => $"SELECT k % 3 AS k, g, v + k AS v, t FROM {From("x")}",
            () => $"SELECT k, {Pick("MIN", "MAX")}(g) AS g, {Aggregate(isPostgres)} AS v, MAX(t) AS t FROM {From("x")} GROUP BY k {Having()}",
            () => $"SELECT MIN(k) AS k, g, {Aggregate(isPostgres)} AS v, MIN(t) AS t FROM {From("x")} GROUP BY g",
            () => $"SELECT MAX(k) AS k, MIN(g) AS g, {Aggregate(isPostgres)} AS v, MAX(t) AS t FROM {From("x")} WHERE {Condition("x")}",
            () => $"SELECT DISTINCT k, g, v % 2 AS v, t FROM {From("x")}",
            () => $"SELECT {Columns} FROM {From("x")} {SetOperator(isPostgres)} SELECT {Columns} FROM {From("y")}",
            () => $"SELECT {Columns} FROM {From("x")} ORDER BY v DESC, k, g, t LIMIT {random.Next(8)} {Pick("", "OFFSET 2")}",
        ];
        Func<string>[] joins =
        [
            () => $"SELECT x.k AS k, y.g AS g, x.v + y.v AS v, {Pick("x", "y")}.t AS t FROM {From("x")} {JoinKind()} JOIN {From("y")} "
                + $"ON x.k = y.k {Residual()}",
            () => $"SELECT {Columns} FROM {From("x")} WHERE {Pick("", "NOT")} EXISTS (SELECT 1 FROM {From("y")} WHERE y.k = x.k {Residual()})",
            () => $"SELECT {Columns} FROM {From("x")} WHERE v {Pick("", "NOT")} IN (SELECT y.v FROM {From("y")} {Pick("", "WHERE y.g = x.g")})",
            () => $"SELECT k, g, (SELECT {Pick("COUNT(*)", "MAX(y.v)")} FROM {From("y")} {Pick("", "WHERE y.k = x.k")}) AS v, t FROM {From("x")}",
            () => $"WITH c AS ({GenerateSubquery(depth - 1, isPostgres)}) SELECT x.k AS k, x.g AS g, y.v AS v, x.t AS t FROM c x "
                + "JOIN (SELECT k, MAX(v) AS v FROM c GROUP BY k) y ON x.k = y.k",
        ];
        var (postgresPlain, postgresJoins) = isPostgres ? (PostgresOnly(From), PostgresJoins(From)) : ([], []);
        var choices = plain.Concat(postgresPlain).Concat(_joinCount < 2 ? joins.Concat(postgresJoins) : []).ToArray();
        var chosen = random.Next(choices.Length);
        _joinCount += chosen >= plain.Length + postgresPlain.Length ? 1 : 0;
        return choices[chosen]();
    }

    private Func<string>[] PostgresOnly(Func<string, string> from) =>
    [
        () => $"SELECT k, min(g) AS g, {Aggregate(true)} AS v, {Window} AS t FROM {from("x")} GROUP BY k, 4",
        () => $"SELECT max(k) AS k, g, count(*) AS v, e AS t "
            + $"FROM (SELECT *, generate_series({Window}, t + interval '5 seconds', interval '5 seconds') AS e FROM {from("x")}) z GROUP BY g, e",
        () => $"SELECT k, g, {Pick("v", "n AS v")}, t FROM (SELECT {Columns}, {Pick("row_number", "row_number", "rank", "dense_rank")}() OVER "
            + $"({Partition()} ORDER BY v {Direction()}, t, k, g) AS n FROM {from("x")}) z "
            + $"WHERE {Pick("n = 1", "n <= 3", "n < 3", "n = 2", "n > 2")}",
        () => $"SELECT k, g, n AS v, t FROM (SELECT {Columns}, {Pick("rank", "dense_rank")}() OVER ({Partition()} ORDER BY k DESC) AS n "
            + $"FROM {from("x")}) z WHERE n BETWEEN 1 AND 2",
        () => $"SELECT DISTINCT ON (k) {Columns} FROM {from("x")} ORDER BY k, t DESC, v, g",
        () => $"SELECT k, g, ({Neighbour()} OVER ({Partition()} ORDER BY t, v, k, g))::bigint AS v, t FROM {from("x")}",
        () => $"SELECT k, g, ({Pick("sum(v)", "count(v)", "min(v)", "last_value(v)")} OVER ({Partition()} ORDER BY t, v, k, g ROWS BETWEEN "
            + Pick(
                "2 PRECEDING AND CURRENT ROW",
                "3 PRECEDING AND 1 PRECEDING",
                "1 PRECEDING AND 2 FOLLOWING",
                "UNBOUNDED PRECEDING AND CURRENT ROW")
            + $"))::bigint AS v, t FROM {from("x")}",
        () => $"SELECT k, g, ({Pick("sum(v)", "count(*) FILTER (WHERE k > 1)", "max(v + 1)")} OVER ({Partition()} {RangeFrame()}))::bigint AS v, t "
            + $"FROM {from("x")}",
        () => $"SELECT k, g, v * n AS v, t FROM {from("x")} "
            + $"{Pick("JOIN", "LEFT JOIN", "FULL JOIN")} (VALUES (1, 2), (1, 3), (7, 1)) c (m, n) ON m = k",
        () => $"SELECT k, g, n AS v, t FROM {from("x")}, unnest(ARRAY[v, k]) n",
    ];

    private Func<string>[] PostgresJoins(Func<string, string> from) =>
    [
        () => $"SELECT k, x.g, y.v, x.t FROM {from("x")} {JoinKind()} JOIN {from("y")} USING (k)",
        () => $"SELECT x.k, y.g, y.v, {Pick("x", "y")}.t FROM {from("x")} {JoinKind()} JOIN {from("y")} ON x.k = y.k "
            + $"AND x.t BETWEEN y.t - interval '{random.Next(1, 5)} seconds' AND y.t {Pick("", "+ interval '1 second'")}",
        () => $"SELECT x.k, y.g, x.v + y.v AS v, x.t FROM (SELECT k, count(*) AS v, {Window} AS t FROM {from("a")} GROUP BY 1, 3) x "
            + $"{JoinKind()} JOIN (SELECT max(g) AS g, max(v) AS v, {Window} AS t FROM {from("b")} GROUP BY 3) y ON x.t = y.t",
        () => $"SELECT x.k, z.g, z.v, x.t FROM {from("x")} {Pick("", "LEFT")} JOIN LATERAL "
            + $"(SELECT y.g, y.v FROM {from("y")} WHERE y.k = x.k ORDER BY y.v DESC, y.g LIMIT 2) z ON true",
        () => $"SELECT k, max(g) AS g, count(*) AS v, max(t) AS t FROM {from("x")} GROUP BY k HAVING max(v) >= (SELECT avg(y.v) FROM {from("y")})",
    ];

    private string Aggregate(bool isPostgres) => isPostgres
        ? Pick(
            "count(*)", "sum(v)::bigint", "min(v)", "max(v)", "count(DISTINCT v)", "count(*) FILTER (WHERE v > 9)",
            "sum(k)")
        : Pick("COUNT(*)", "SUM(v)", "MIN(v)", "MAX(v)", "COUNT(DISTINCT v)");

    private string Having() => Pick("", "", "HAVING COUNT(*) > 2");

    private string Condition(string name) =>
        Pick($"{name}.v > 8", $"{name}.k <> 2", $"{name}.g IS NOT NULL", $"{name}.v % 2 = 0 OR {name}.k = 1", "k > 99");

    private string SetOperator(bool isPostgres) =>
        isPostgres && random.Next(3) == 0
            ? Pick("INTERSECT ALL", "EXCEPT ALL")
            : Pick("UNION ALL", "UNION ALL", "UNION", "INTERSECT", "EXCEPT");

    private string JoinKind() => Pick("", "", "LEFT", "RIGHT", "FULL OUTER");

    private string Residual() => Pick("", "AND x.g = y.g", "AND x.v < y.v", "AND y.v > 10", "AND x.v > 10");

    private string Partition() =>
        Pick("", "PARTITION BY k", "PARTITION BY k", "PARTITION BY g", $"PARTITION BY {Window}");

    private string Neighbour() =>
        Pick("lag(v)", "lag(v, 2, -1)", "lead(v)", "lead(k, 3)", "row_number()", "ntile(3)", "nth_value(v, 2)");

    private string RangeFrame() => Pick(
        "",
        "ORDER BY t",
        "ORDER BY k DESC",
        "ORDER BY t RANGE BETWEEN interval '4 seconds' PRECEDING AND CURRENT ROW",
        "ORDER BY t RANGE BETWEEN interval '1 second' PRECEDING AND interval '2 seconds' FOLLOWING",
        "ORDER BY v DESC RANGE BETWEEN 3 PRECEDING AND 1 PRECEDING",
        "ORDER BY k GROUPS BETWEEN 1 PRECEDING AND CURRENT ROW",
        "ORDER BY t RANGE BETWEEN CURRENT ROW AND UNBOUNDED FOLLOWING");
}
