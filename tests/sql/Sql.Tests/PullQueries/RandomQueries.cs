namespace Milena.Sql.Tests.PullQueries;

/// <summary>Makes tables and queries at random, in the SQL that both Milena and SQLite understand.</summary>
/// <remarks>
/// The queries avoid the intentional differences between the two:
/// <list type="bullet">
/// <item>
/// A comparison with null is false in Milena and unknown in SQLite. NOT is therefore applied only to non-null operands,
/// and conditions are never selected as results.
/// </item>
/// <item>
/// SUM and AVG of no values are 0 in Milena and null in SQLite, so they get only non-null values in non-empty groups.
/// </item>
/// <item>
/// Division by zero makes the whole expression null in Milena, but only the quotient in SQLite, so no divisor is zero.
/// </item>
/// <item>
/// Concatenation ignores a null operand in Milena and returns null in SQLite, so its operands are never null.
/// </item>
/// </list>
/// </remarks>
internal sealed class RandomQueries(int seed)
{
    /// <summary>The columns of both tables. Only ID is unique and non-null.</summary>
    public static readonly (string Name, string Type)[] Columns =
        [("ID", "INT"), ("K", "INT"), ("N", "INT"), ("D", "DOUBLE"), ("S", "STRING")];

    private static readonly string[] Texts = ["", "A", "AB", "B", "BA", "C"];

    private readonly Random _random = new(seed);

    public List<object?[]> GenerateTable()
    {
        var rows = new List<object?[]>();
        for (var id = _random.Next(3); rows.Count < 12 && _random.Next(14) > 0; id += _random.Next(1, 4))
        {
            rows.Add(
                [
                    id,
                    OrNull(_random.Next(4)),
                    OrNull(_random.Next(-9, 10)),
                    OrNull(_random.Next(-6, 7) / 2.0),
                    OrNull(Texts[_random.Next(Texts.Length)])
                ]);
        }

        return rows;
    }

    /// <summary>A query, and whether its rows have an order.</summary>
    public (string Sql, bool IsOrdered) GenerateQuery()
    {
        var with = "";
        var columns = 0;
        string body;
        switch (_random.Next(8))
        {
            case 0:
                columns = 2;
                body = $"{Select("T", columns)} {Pick("UNION", "UNION ALL", "INTERSECT", "EXCEPT")} {Select("U", columns)}";
                break;
            case 1:
                columns = 2;
                with = $"WITH X AS ({Select("T", 2)}) ";
                body = Flip()
                    ? "SELECT A.C0 AS C0, B.C1 AS C1 FROM X AS A JOIN X AS B ON A.C0 = B.C0"
                    : "SELECT C1 AS C0, COUNT(*) AS C1 FROM X GROUP BY C1";
                break;
            case 2:
                columns = 2;
                body = $"SELECT Q.C0 AS C0, B.ID AS C1 FROM ({Select("T", 1)}) AS Q {Pick("JOIN", "LEFT JOIN")} U AS B ON Q.C0 = B.K";
                break;
            case 3 or 4:
                (body, columns) = Groups();
                break;
            default:
                var from = From(out var tables);
                columns = _random.Next(1, 4);
                var distinct = Flip() ? "" : "DISTINCT ";
                var items = string.Join(
                    ", ", Enumerable.Range(0, columns).Select(index => $"{Value(tables)} AS C{index}"));
                body = $"SELECT {distinct}{items} FROM {from}{Where(tables)}";
                break;
        }

        // Sort by all columns, so that only identical rows tie and the result is deterministic.
        var isOrdered = Flip();
        var order = isOrdered ? " ORDER BY " + string.Join(", ", Enumerable.Range(1, columns).Select(SortKey)) : "";
        var limit = isOrdered && Flip() ? Limit() : "";
        return ($"{with}{body}{order}{limit};", isOrdered);
    }

    private string SortKey(int column)
    {
        var positionOrAlias = Flip() ? $"{column}" : $"C{column - 1}";
        return $"{positionOrAlias}{Pick("", " ASC", " DESC")}{Pick("", "", " NULLS FIRST", " NULLS LAST")}";
    }

    private string Limit()
    {
        var count = _random.Next(6);
        var offset = Flip() ? $" OFFSET {_random.Next(4)}" : "";
        return $" LIMIT {count}{offset}";
    }

    private bool Flip() => _random.Next(2) == 0;

    private string Pick(params string[] texts) => texts[_random.Next(texts.Length)];

    private object? OrNull(object value) => _random.Next(4) == 0 ? null : value;

    private string Select(string table, int columns) =>
        $"SELECT {Integer([table])} AS C0{(columns == 2 ? $", {Text([table])} AS C1" : "")} FROM {table}{Where([table])}";

    private string From(out string[] names)
    {
        names = ["A"];
        if (_random.Next(3) == 0)
        {
            return "T AS A";
        }

        names = ["A", "B"];
        var kind = Pick("JOIN", "INNER JOIN", "LEFT JOIN", "RIGHT JOIN", "FULL OUTER JOIN", "CROSS JOIN");
        var more = Flip() ? "" : $" {Pick("AND", "OR")} {Condition(names)}";
        var join = $"T AS A {kind} {Pick("T", "U")} AS B";
        if (kind == "CROSS JOIN")
        {
            return join;
        }

        var condition = Pick("A.K = B.K", "B.ID = A.K", "A.N + 1 = B.ID", "A.S = B.S AND A.K = B.K", "A.D < B.D");
        return $"{join} ON {condition}{more}";
    }

    private (string Body, int Columns) Groups()
    {
        var from = From(out var tables);
        var groups = Enumerable.Range(0, _random.Next(1, 3)).Select(_ => Value(tables)).ToList();
        var aggregates = Enumerable.Range(groups.Count, _random.Next(1, 4))
            .Select(index => $"{Aggregate(tables)} AS C{index}")
            .ToList();
        var items = groups.Select((group, index) => $"{group} AS C{index}").Concat(aggregates);
        var by = groups.Select((group, index) => Pick(group, $"{index + 1}"));
        var having = _random.Next(3) > 0
            ? ""
            : $" HAVING {Pick("COUNT(*) > 1", $"MIN({Integer(tables)}) < 3", $"C{groups.Count} IS NOT NULL")}";
        return (
            $"SELECT {string.Join(", ", items)} FROM {from}{Where(tables)} GROUP BY {string.Join(", ", by)}{having}",
            groups.Count + aggregates.Count);
    }

    private string Aggregate(string[] tables) => _random.Next(8) switch
    {
        0 => "COUNT(*)",
        1 => $"COUNT({Value(tables)})",
        2 => $"COUNT(DISTINCT {Value(tables)})",
        3 => $"SUM(COALESCE({Integer(tables)}, 1))",
        4 => $"AVG(COALESCE({Number(tables)}, 0.5))",
        5 => $"MAX({Text(tables)})",
        6 => $"MIN({Number(tables)})",
        _ => $"MAX({Integer(tables)}) - MIN({Integer(tables)})",
    };

    private string Where(string[] tables) => Flip() ? "" : $" WHERE {Condition(tables)}";

    private string Condition(string[] tables, int depth = 0)
    {
        var table = Pick(tables);
        return _random.Next(depth > 2 ? 7 : 14) switch
        {
            0 => $"{Integer(tables)} {Pick("=", "<>", "<", "<=", ">", ">=")} {Integer(tables)}",
            1 => $"{table}.D {Pick("<", ">=")} {_random.Next(-3, 4)}",
            2 => $"{table}.S LIKE '{Pick("A%", "%A", "_", "%B%")}'",
            3 => $"{Value(tables)} IS {Pick("", "NOT ")}NULL",
            4 => $"{table}.N BETWEEN -4 AND {_random.Next(6)}",
            5 => $"{table}.K IN (0, {_random.Next(4)})",
            6 => $"{table}.S {Pick("=", "<>", ">")} '{Pick(Texts)}'",
            7 or 8 => $"({Condition(tables, depth + 1)} AND {Condition(tables, depth + 1)})",
            9 or 10 => $"({Condition(tables, depth + 1)} OR {Condition(tables, depth + 1)})",
            11 => $"{table}.K IN (SELECT I.{Pick("ID", "K")} FROM U AS I WHERE {Condition(["I"], depth + 1)})",
            12 => $"{Pick("", "NOT ")}EXISTS (SELECT I.ID FROM U AS I WHERE I.K = {table}.{Pick("K", "N")} AND {Condition(["I", table], depth + 1)})",
            _ => $"{table}.N {Pick("<", ">")} (SELECT COUNT(*) FROM U AS I WHERE I.{Pick("K", "N")} {Pick("=", "<")} {table}.K)",
        };
    }

    private string Value(string[] tables) =>
        _random.Next(3) switch { 0 => Text(tables), 1 => Number(tables), _ => Integer(tables) };

    private string Number(string[] tables) =>
        Flip()
            ? Integer(tables)
            : _random.Next(3) switch
            {
                0 => $"{Pick(tables)}.D",
                1 => $"({Pick(tables)}.D * 2)",
                _ => $"({Pick(tables)}.D + {Pick(tables)}.N)",
            };

    private string Integer(string[] tables, int depth = 0) => _random.Next(depth > 1 ? 4 : 7) switch
    {
        0 => $"{Pick(tables)}.ID",
        1 => $"{Pick(tables)}.K",
        2 or 3 => $"{Pick(tables)}.N",
        4 when Flip() => $"({Integer(tables, depth + 1)} {Pick("+", "-", "*")} {Integer(tables, depth + 1)})",
        4 => $"({Integer(tables, depth + 1)} {Pick("/", "%")} {_random.Next(1, 5)})",
        5 => $"COALESCE({Integer(tables, depth + 1)}, {_random.Next(5)})",
        _ => $"(CASE WHEN {Condition(tables, depth: 3)} THEN {Integer(tables, depth + 1)} ELSE {_random.Next(5)} END)",
    };

    /// <summary>
    /// Generates a string expression. COALESCE avoids concatenating null, on which the engines differ.
    /// </summary>
    private string Text(string[] tables) =>
        _random.Next(3) == 0 ? $"(COALESCE({Pick(tables)}.S, '') || '{Pick(Texts)}')" : $"{Pick(tables)}.S";
}
