namespace Milena.Sql.Tests.Columns;

/// <summary>
/// Generates queries over two streams of <see cref="RandomRecords"/>, <c>l</c> and <c>r</c>, and the table <c>t</c>.
/// </summary>
internal sealed class RandomScans(Random random, bool isPostgres, bool hasIntKeys)
{
    private const string Projection =
        "SELECT k, i, i AS j, b + 1 AS b, d, e, w, f, s, u, ok, ts, dt, tm, a, rowtime FROM l";

    private string[] _sources = [];

    /// <param name="mayEndEarly">Whether a query may have LIMIT without ORDER BY.</param>
    public string Next(bool mayEndEarly)
    {
        _sources = random.Next(4) == 0 ? ["x", "y"] : ["x"];
        var from = _sources.Length == 2 ? GenerateJoin() : Pick("l x", "l x", "l x", "timed x", $"({Projection}) x");
        var where = string.Concat(
            Enumerable.Range(0, random.Next(3))
                .Select(index => $" {(index == 0 ? "WHERE" : "AND")} {GenerateCondition(2)}"));
        var keys = GenerateList(
            random.Next(1, 3), () => Pick(GenerateExpression, () => PickColumn("s", "i", "ok", "e", "k"))());
        return random.Next(6) switch
        {
            0 => $"SELECT {GenerateList(3, GenerateExpression)} FROM {from}{where}{(mayEndEarly ? Pick("", " LIMIT 40") : "")}",
            1 => $"SELECT * FROM {from}{where}",
            2 or 3 => $"SELECT {GenerateList(random.Next(1, 4), GenerateAggregate)} FROM {from}{where}",
            _ => $"SELECT {keys}, {GenerateList(2, GenerateAggregate)} FROM {from}{where} GROUP BY {keys}",
        };
    }

    private static string GenerateList(int count, Func<string> item) =>
        string.Join(", ", Enumerable.Range(0, count).Select(_ => item()));

    private T Pick<T>(params T[] items) => items[random.Next(items.Length)];

    private string PickColumn(params string[] names) => $"{Pick(_sources)}.{Pick(names)}";

    private string GenerateJoin()
    {
        var on = Pick(
            "x.i = y.i", "x.j = y.b", "x.u = y.u", "x.s = y.s AND x.i = y.i", "x.e = y.e AND x.k = y.k", "x.w = y.w",
            "x.f = y.f", "12 / x.i = y.j");
        on += random.Next(3) == 0 ? $" AND {GenerateCondition(1)}" : "";
        return $"l x {Pick("JOIN", "JOIN", "LEFT JOIN", "RIGHT JOIN")} {Pick("r", "r", "t")} y ON {on}";
    }

    private string GenerateExpression() => random.Next(6) switch
    {
        0 => GenerateCondition(1),
        1 => PickColumn("s", "u", "ts", "dt", "tm", "a", "k"),
        2 when isPostgres => Pick(
            $"length({PickColumn("s")})",
            $"date_trunc('day', {PickColumn("ts")})",
            $"{PickColumn("d")}::text",
            $"{PickColumn("s")} || 'x'"),
        _ => $"{PickColumn("i", "b", "d", "w", "f")} + {GenerateNumber(1)}",
    };

    private string GenerateAggregate()
    {
        var call = random.Next(8) switch
        {
            0 => "count(*)",
            1 => $"count({Pick("", "DISTINCT ")}{GenerateExpression()})",
            2 => $"{Pick("min", "max")}({PickColumn("s", "ts", "dt", "i", "d", "f")})",
            3 => $"{Pick("sum", "avg")}({Pick("", "", "DISTINCT ")}{PickColumn("i", "j", "b", "d", "w", "f")})",
            _ => $"{Pick("sum", "sum", "min", "max", isPostgres ? "avg" : "count")}({GenerateNumber(2)})",
        };
        return isPostgres && random.Next(4) == 0 ? $"{call} FILTER (WHERE {GenerateCondition(1)})" : call;
    }

    private string GenerateNumber(int depth) => random.Next(depth == 0 ? 4 : 9) switch
    {
        0 => Pick(
            "0", "1", "3", "(-2)", "0.05", "1.50", "0.1", "2147483647", "9000000000000000000", "0.123456789012345678",
            "25e-1"),
        1 => PickColumn("i", "j", "b"),
        2 => PickColumn("i", "d", "e"),
        3 => PickColumn("j", "w", "f", "f"),
        4 => $"CASE WHEN {GenerateCondition(depth - 1)} THEN {GenerateNumber(depth - 1)}{Pick("", " ELSE 0", $" ELSE {GenerateNumber(0)}")} END",
        5 => $"CAST({Pick(PickColumn("s"), GenerateNumber(0), GenerateNumber(0))} AS {Pick("INT", "BIGINT", "DECIMAL(10,1)")})",
        _ => $"({GenerateNumber(depth - 1)} {Pick("+", "-", "*", "*", "/", "%")} {GenerateNumber(depth - 1)})",
    };

    private string GenerateCondition(int depth)
    {
        var sign = Pick("=", "<>", "<", "<=", ">", ">=");
        return random.Next(depth == 0 ? 10 : 15) switch
        {
            0 or 1 => $"({GenerateNumber(0)} {sign} {GenerateNumber(0)})",
            2 => $"({PickColumn("i", "d", "f", "s", "a", "k")} IS {Pick("", "NOT ")}NULL)",
            3 => $"({PickColumn("s", "u")} {Pick($"{sign} 'b'", "LIKE '%e%'", "IN ('a', '12')", "NOT LIKE '1%'")})",
            4 => $"({PickColumn("i", "e", "f")} {Pick("", "NOT ")}BETWEEN {GenerateNumber(0)} AND {GenerateNumber(0)})",
            5 => $"({PickColumn("i", "j", "d")} {Pick("", "NOT ")}IN (1, 2{Pick("", ", 5000000000", ", 0.5", ", NULL")}))",
            6 => Pick(
                $"({PickColumn("ts")} {sign} {Pick("'2023-11-16T10:13:20'", PickColumn("ts", "dt"))})",
                $"({PickColumn("dt")} {sign} '1970-01-04')"),
            7 => Pick(PickColumn("ok"), $"({PickColumn("ok")} = true)"),
            8 => Pick(
                $"({PickColumn("k")} {sign} {(hasIntKeys ? "2" : "'a'")})",
                $"(CAST({PickColumn("k")} AS INT) {sign} 2)"),
            9 when isPostgres => Pick(
                $"(x.rowoffset {sign} 77)", $"(x.rowpartition {sign} 1)", $"(x.rowtime {sign} '2023-11-14 22:13:22')"),
            9 => $"(x.rowtime {sign} {Pick("1700000002000", "'2023-11-14T22:13:22'")})",
            10 => $"(NOT {GenerateCondition(depth - 1)})",
            11 or 12 => $"({GenerateCondition(depth - 1)} {Pick("AND", "OR")} {GenerateCondition(depth - 1)})",
            _ => $"({GenerateNumber(depth)} {sign} {GenerateNumber(0)})",
        };
    }
}
