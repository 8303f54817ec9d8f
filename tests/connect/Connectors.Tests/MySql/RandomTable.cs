using System.Globalization;
using System.Text;

namespace Milena.Connectors.Tests.MySql;

/// <summary>
/// Generates a table with random columns, key and indexes, and random statements for it. The <c>uid</c> column
/// identifies each row.
/// </summary>
internal sealed class RandomTable
{
    /// <summary>
    /// Column types, each with sample SQL values and an expression that formats the column (<c>$</c>) as it appears in
    /// a record.
    /// </summary>
    private static readonly (string Type, string[] Values, string Shown)[] Types =
    [
        ("INT", ["-2147483648", "0", "7"], "$"),
        ("BIGINT UNSIGNED", ["18446744073709551615", "1"], "$"),
        ("TINYINT ZEROFILL", ["5", "255"], "$ + 0"),
        ("DECIMAL(30,10)", ["-0.0000000001", "99999999999999999999.5"], "$"),
        ("DOUBLE", ["0.25", "-3"], "$"),
        ("YEAR", ["0", "2155"], "$ + 0"),
        ("VARCHAR(300)", ["''", "'it''s \\\\ 😀 '", "REPEAT('é', 300)"], "$"),
        ("CHAR(9) CHARSET latin1", ["'€ä'", "'a '"], "$"),
        ("MEDIUMTEXT", ["'a'", "'b'", "REPEAT('ab😀', 12000)"], "$"),
        ("BLOB", ["0x00FF", "REPEAT(0xFE, 65535)"], "HEX($)"),
        ("BINARY(3)", ["0x01", "0x000000"], "HEX($)"),
        ("ENUM('a', 'b,c', 'ü')", ["1", "2", "3"], "$"),
        ("SET('x', 'y')", ["0", "3"], "$"),
        ("JSON", ["""'{"a": [1, "é", null]}'""", "'[]'"], "$"),
        ("TIME(3)", ["'-838:59:59'", "'00:00:05.5'"], "FLOOR(TIME_TO_SEC($)) * 1000000 + MICROSECOND($)"),
        ("DATE", ["'1969-12-25'", "'2025-02-30'", "'2025-00-01'", "0", "'9999-12-31'"],
            "IF(DAY($) <= DAY(LAST_DAY($)), DATEDIFF($, '1970-01-01'), NULL)"),
        ("DATETIME(6)", ["'1000-01-01 00:00:00.000001'", "'2024-02-29 23:59:59'", "0"],
            "TIMESTAMPDIFF(MICROSECOND, '1970-01-01', $)"),
    ];

    /// <summary>
    /// Key definitions, each with a function that maps a number to key values. The keys sort differently from the
    /// numbers.
    /// </summary>
    private static readonly (string Columns, string Constraint, Func<int, (string, string)> Values)[] Keys =
    [
        ("k1 INT, k2 INT", "PRIMARY KEY (k1)", n => ($"{Scatter(n) - 5000}", "0")),
        ("k1 BIGINT UNSIGNED ZEROFILL, k2 INT", "PRIMARY KEY (k1 DESC)",
            n => ($"{(n % 2 == 0 ? (ulong)n : ulong.MaxValue - (ulong)n)}", "0")),
        ("k1 VARCHAR(20), k2 INT", "PRIMARY KEY (k1)", n => (Word(n), "0")),
        ("k1 VARCHAR(20) CHARSET latin1 COLLATE latin1_german2_ci, k2 INT", "PRIMARY KEY (k2, k1)",
            n => (Word(n), $"{n % 3}")),
        ("k1 VARBINARY(9), k2 DECIMAL(25,5)", "PRIMARY KEY (k1, k2)",
            n => ($"REPEAT(0x00, {n % 3})", $"10000000000000000000.{n:00000}")),
        ("k1 DATE, k2 INT", "PRIMARY KEY (k1, k2)", n => ($"'2025-{n % 4:00}-{28 + (n % 3)}'", $"{n}")),
        ("k1 TIMESTAMP(3), k2 TIME(1)", "PRIMARY KEY (k1, k2)",
            n => ($"FROM_UNIXTIME(1.5 + {n % 5})", $"SEC_TO_TIME({Scatter(n) - 5000})")),
        ("k1 INT NOT NULL, k2 YEAR NOT NULL", "UNIQUE (k2, k1)", n => ($"{n}", $"{n % 2 * 2000}")),
        ("k1 TEXT, k2 ENUM('z', 'a')", "PRIMARY KEY (k2, k1(20))", n => (Word(n), $"{1 + (n % 2)}")),
        ("k1 UUID, k2 INET6", "PRIMARY KEY (k2, k1)",
            n => ($"'{Scatter(n):x8}-e89b-12d3-a456-{n:x12}'", $"'::{n % 3}'")),
    ];

    private readonly Random _random;
    private readonly bool _isMariaDb;
    private readonly Func<int, (string, string)> _keyOf;
    private readonly List<(string Name, int Type)> _columns = [];
    private readonly List<int> _rows = [];
    private readonly string _definition;
    private int _counter;

    public RandomTable(string name, Random random, bool isMariaDb)
    {
        Name = name;
        _random = random;
        _isMariaDb = isMariaDb;
        var key = Keys[random.Next(Keys.Length - (isMariaDb ? 0 : 1))];
        _keyOf = key.Values;
        var columns = Enumerable.Range(0, random.Next(1, 5)).Select(_ => AddColumn()).ToList();
        _definition = $"(uid INT NOT NULL, {key.Columns}, {string.Join(", ", columns)}, note TEXT, {key.Constraint})";
    }

    public string Name { get; private set; }

    /// <summary>The names of the compared columns, and a query for them.</summary>
    public (string[] Names, string Query) Contents => (
        ["uid", "note", .. _columns.Select(column => column.Name)],
        $"SELECT uid, note{string.Concat(_columns.Select(column => $", {Types[column.Type].Shown.Replace("$", column.Name)}"))} FROM {Name}");

    public string Create() => $"CREATE TABLE {(_random.Next(2) == 0 ? "IF NOT EXISTS " : "")}{Name} {_definition}";

    public string Insert(int count)
    {
        var names = string.Concat(_columns.Select(column => $", {column.Name}"));
        var text = new StringBuilder($"INSERT INTO {Name} (uid, k1, k2{names}) VALUES ");
        for (var i = 0; i < count; i++)
        {
            _rows.Add(++_counter);
            var (first, second) = _keyOf(_counter);
            var values = string.Concat(_columns.Select(column => $", {PickValue(column.Type)}"));
            text.Append(CultureInfo.InvariantCulture, $"{(i > 0 ? ", " : "")}({_counter}, {first}, {second}{values})");
        }

        return text.ToString();
    }

    /// <summary>
    /// Returns a random DML statement. It has no effect if its target rows were deleted or never committed.
    /// </summary>
    public string Change()
    {
        var uid = _rows.Count == 0 ? 0 : _rows[_random.Next(_rows.Count)];
        var (name, type) = _columns[_random.Next(_columns.Count)];
        return _random.Next(8) switch
        {
            0 or 1 => Insert(_random.Next(1, 6)),
            2 => $"DELETE FROM {Name} WHERE uid BETWEEN {uid} AND {uid + _random.Next(3)}",
            3 or 4 => MoveKey(uid),
            5 => $"UPDATE {Name} SET note = CONCAT(uid, '-{++_counter}') WHERE uid % 4 = {uid % 4}",
            _ => $"UPDATE {Name} SET {name} = {PickValue(type)}, note = '{++_counter}' WHERE uid = {uid}",
        };
    }

    /// <summary>Returns random DDL that either preserves row values or produces change records.</summary>
    public string[] Alter()
    {
        var index = _random.Next(_columns.Count);
        var (name, type) = _columns[index];
        switch (_random.Next(9))
        {
            case 0 or 1:
                return [$"ALTER TABLE {Name} ADD {AddColumn()}{(_random.Next(2) == 0 ? " FIRST" : "")}"];
            case 2 when _columns.Count > 1:
                _columns.RemoveAt(index);
                return [$"ALTER TABLE {Name} DROP {name}"];
            case 3:
                _columns[index] = ($"c{++_counter}", type);
                return [$"ALTER TABLE {Name} CHANGE {name} c{_counter} {Types[type].Type} AFTER uid"];
            case 4 when _isMariaDb:
                return [$"ALTER TABLE {Name} ADD UNIQUE (note, uid)"];
            case 4:
                _counter++;
                return [$"CREATE INDEX i{_counter} ON {Name} ((uid + 1))"];
            case 5:
                return
                [
                    $"ALTER TABLE {Name} ADD v{++_counter} BIGINT AS (uid * 2) {(_random.Next(2) == 0 ? "VIRTUAL" : "STORED")}",
                ];
            case 6:
                return [$"TRUNCATE {Name}", Insert(10)];
            case 7:
                // As gh-ost migrates a table.
                var columns = $"uid, k1, k2, note{string.Concat(_columns.Select(column => $", {column.Name}"))}";
                return
                [
                    $"CREATE TABLE _copy LIKE {Name}", $"INSERT INTO _copy ({columns}) SELECT {columns} FROM {Name}",
                    $"RENAME TABLE {Name} TO _old, _copy TO {Name}", "DROP TABLE _old",
                ];
            default:
                return [$"ALTER TABLE {Name} MODIFY uid BIGINT NOT NULL, FORCE"];
        }
    }

    public string Rename(string name)
    {
        var statement = _random.Next(2) == 0
            ? $"RENAME TABLE {Name} TO {name}"
            : $"ALTER TABLE {Name} RENAME TO {name}";
        Name = name;
        return statement;
    }

    private static int Scatter(int number) => number * 7919 % 10007;

    private static string Word(int number) => $"'{"aBäZß_é"[number % 7]}{Scatter(number)}'";

    private string MoveKey(int uid)
    {
        var (first, second) = _keyOf(++_counter);
        return $"UPDATE {Name} SET k1 = {first}, k2 = {second} WHERE uid = {uid}";
    }

    private string AddColumn()
    {
        _columns.Add(($"c{++_counter}", _random.Next(Types.Length)));
        return $"{_columns[^1].Name} {Types[_columns[^1].Type].Type}{(_random.Next(6) == 0 ? " INVISIBLE" : "")}";
    }

    private string PickValue(int type) =>
        _random.Next(5) == 0 ? "NULL" : Types[type].Values[_random.Next(Types[type].Values.Length)];
}
