using Npgsql;

namespace Milena.Connectors.Tests.Postgres;

/// <summary>An application that creates, changes and migrates random tables.</summary>
/// <remarks>The <c>row_id</c> column identifies each row.</remarks>
internal sealed class RandomTables : IDisposable
{
    /// <summary>The key's columns, and their values for a number <c>x</c>.</summary>
    private static readonly (string Type, string Value)[][] Keys =
    [
        [("INT", "x")],
        [("TEXT COLLATE \"POSIX\"", "x || ' ä''\"\\,'")],
        [("UUID", "md5(x::text)::uuid")],
        [("mood", "(enum_range(NULL::moods))[x % 3 + 1]"), ("NUMERIC(8,2)", "x / -4.0")],
        [("CHAR(4)", "(x % 7)::text"), ("TIMESTAMPTZ", "to_timestamp(x * 86400.000001 - 1e7)")],
        [("BYTEA", "int4send(x)"), ("FLOAT8", "x / 3.0")],
    ];

    private const string Large = "repeat(md5(random()::text), 100)";

    private readonly Random _random;
    private readonly NpgsqlConnection _connection;
    private readonly NpgsqlConnection _slowConnection;
    private readonly List<Table> _tables = [];
    private bool _isSlowOpen;
    private int _nameCounter;

    public RandomTables(CapturedDatabase database, Random random)
    {
        _random = random;
        _connection = database.Open();
        _slowConnection = database.Open();
        CapturedDatabase.Run(
            _connection, $"SET lock_timeout = 20; SELECT setseed({random.Next(100)} / 100.0); CREATE SEQUENCE ids");
        CapturedDatabase.Run(
            _connection, "CREATE TYPE moods AS ENUM ('sad', 'ok', 'glad'); CREATE DOMAIN mood AS moods");
        CapturedDatabase.Run(_slowConnection, "SET lock_timeout = 20");
    }

    /// <summary>The executed statements, printed when a test fails.</summary>
    public List<string> Log { get; } = [];

    /// <summary>Creates a table with rows, perhaps with partitions or a child.</summary>
    /// <returns>The table's name, which is also the prefix of its partition and child names.</returns>
    public string Create()
    {
        var name = $"t{++_nameCounter}";
        var kind = _random.Next(5);
        var table = new Table(name, Keys[kind == 0 ? 0 : _random.Next(Keys.Length)])
        {
            IsPartitioned = kind == 0,
            HasChild = kind == 1,
        };
        var columns = string.Join(", ", table.KeyNames.Zip(table.Key, (column, key) => $"{column} {key.Type}"));
        var key = $"PRIMARY KEY ({string.Join(", ", table.KeyNames)})";
        CapturedDatabase.Run(
            _connection,
            $"CREATE TABLE {name} (row_id BIGINT NOT NULL DEFAULT nextval('ids'), large TEXT, n INT, "
            + "twice BIGINT GENERATED ALWAYS AS (row_id * 2) STORED, "
            + $"{columns}, {key}){(table.IsPartitioned ? " PARTITION BY RANGE (k0)" : "")}; ALTER TABLE {name} ALTER large SET STORAGE EXTERNAL");
        _tables.Add(table);
        if (table.IsPartitioned)
        {
            TryExecute($"CREATE TABLE {name}_a PARTITION OF {name} FOR VALUES FROM (0) TO (40); "
                + $"CREATE TABLE {name}_b PARTITION OF {name} FOR VALUES FROM (40) TO (1000)");
        }
        else if (table.HasChild)
        {
            TryExecute(
                $"CREATE TABLE {name}_child ({key}) INHERITS ({name}); {BuildInsert(table, $"{name}_child", 0, 10)}");
        }

        TryExecute(BuildInsert(table, name, 0, _random.Next(80)));
        return name;
    }

    /// <summary>Runs a transaction that changes rows, and may roll it back.</summary>
    public void Write() => TryExecute(
        $"BEGIN; {string.Join("; ", Enumerable.Range(0, _random.Next(1, 5)).Select(_ => NextChange()))}; "
        + $"{(_random.Next(10) == 0 ? "ROLLBACK" : "COMMIT")}");

    /// <summary>Begins a transaction that stays open over other steps, or commits it.</summary>
    public void ToggleSlowTransaction()
    {
        var statement = _isSlowOpen ? "COMMIT" : $"BEGIN; {NextChange()}; {NextChange()}";
        var succeeded = TryExecute(statement, _slowConnection);
        _isSlowOpen = succeeded && !_isSlowOpen;
    }

    public void CommitSlowTransaction()
    {
        if (_isSlowOpen)
        {
            ToggleSlowTransaction();
        }
    }

    public void Migrate()
    {
        var table = _tables[_random.Next(_tables.Count)];
        var name = table.Name;
        var newColumn = $"c{++_nameCounter}";
        switch (_random.Next(12))
        {
            case 0:
                TryExecute(
                    $"ALTER TABLE {name} ALTER {table.NumberColumn} TYPE {(_random.Next(2) == 0 ? "BIGINT" : "INT")} "
                        + $"USING {table.NumberColumn} + {_random.Next(2)}");
                break;
            case 1:
                TryExecute($"VACUUM FULL {name}");
                break;
            case 2:
                TryExecute($"TRUNCATE {name}; {BuildInsert(table, name, 0, 30)}");
                break;
            case 3 when TryExecute(
                $"ALTER TABLE {name} ADD {newColumn} INT NOT NULL DEFAULT {(_random.Next(2) == 0 ? "7" : "random() * 100")}"):
                table.AddedColumns.Push(newColumn);
                break;
            case 4 when table.AddedColumns.TryPeek(out var added) && TryExecute($"ALTER TABLE {name} DROP {added}"):
                table.AddedColumns.Pop();
                break;
            case 5 when TryExecute($"ALTER TABLE {name} RENAME {table.NumberColumn} TO {newColumn}"):
                table.NumberColumn = newColumn;
                break;
            case 6 when TryExecute($"ALTER TABLE {name} RENAME {table.KeyNames[0]} TO k{newColumn}"):
                table.KeyNames[0] = $"k{newColumn}";
                break;
            case 7 when TryExecute($"ALTER TABLE {name} RENAME TO {name}_{_nameCounter}"):
                table.Name = $"{name}_{_nameCounter}";
                break;
            case 8:
                TryExecute($"ALTER TABLE {name} REPLICA IDENTITY {(_random.Next(2) == 0 ? "FULL" : "DEFAULT")}");
                break;
            case 9 when table.IsPartitioned:
                var partition = $"{name}_p{_nameCounter}";
                var first = _nameCounter * 1000;
                TryExecute(
                    $"CREATE TABLE staged (LIKE {name} INCLUDING ALL); {BuildInsert(table, "staged", first, 20)}; "
                        + $"ALTER TABLE staged RENAME TO {partition}; "
                        + $"ALTER TABLE {name} ATTACH PARTITION {partition} FOR VALUES FROM ({first}) TO ({first + 1000})");
                break;
            case 10 when table is { IsPartitioned: false, HasChild: false, Key: [("INT", _)] }:
                TryExecute($"ALTER TABLE {name} ALTER {table.KeyNames[0]} TYPE BIGINT");
                break;
            case 11 when _tables.Count > 3 && TryExecute($"DROP TABLE {name} CASCADE"):
                _tables.Remove(table);
                break;
        }
    }

    /// <summary>Runs a statement, and rolls back on a lock timeout, cancellation or duplicate key.</summary>
    /// <returns>Whether the statement succeeded.</returns>
    public bool TryExecute(string statement, NpgsqlConnection? connection = null)
    {
        try
        {
            CapturedDatabase.Run(connection ?? _connection, statement);
            Log.Add(connection is null ? statement : $"slow: {statement}");
            return true;
        }
        catch (PostgresException e) when (
            e.SqlState is PostgresErrorCodes.LockNotAvailable or PostgresErrorCodes.UniqueViolation
                or PostgresErrorCodes.QueryCanceled)
        {
            CapturedDatabase.Run(connection ?? _connection, "ROLLBACK");
            return false;
        }
    }

    /// <summary>The current name of a table of <see cref="Create"/>; null if it was dropped.</summary>
    public string? FindName(string created) => _tables.Find(table => table.Name.Split('_')[0] == created)?.Name;

    /// <summary>Reads a table's rows. Omits the key columns, because records format their values differently.</summary>
    public List<Dictionary<string, string>> Read(string from)
    {
        using var command = new NpgsqlCommand($"SELECT * FROM {from}", _connection) { AllResultTypesAreUnknown = true };
        using var reader = command.ExecuteReader();
        var rows = new List<Dictionary<string, string>>();
        while (reader.Read())
        {
            rows.Add(Enumerable.Range(0, reader.FieldCount).Where(column => reader.GetName(column)[0] != 'k')
                .ToDictionary(reader.GetName, column => reader.IsDBNull(column) ? "null" : reader.GetString(column)));
        }

        return rows;
    }

    public void Dispose()
    {
        _connection.Dispose();
        _slowConnection.Dispose();
    }

    private string NextChange()
    {
        var table = _tables[_random.Next(_tables.Count)];
        var name = table.Name;
        var rowFilter = $"row_id % 11 = {_random.Next(11)}";
        return _random.Next(6) switch
        {
            0 => BuildInsert(table, name, _random.Next(150), _random.Next(1, 12)),
            1 => $"DELETE FROM {name} WHERE {rowFilter}",
            2 => $"UPDATE {name} SET large = {Large} WHERE {rowFilter}",
            3 => $"UPDATE {name} SET ({string.Join(", ", table.KeyNames)}) = (SELECT {table.Values} FROM (SELECT {_random.Next(400)} AS x) s) "
                + $"WHERE row_id = (SELECT min(row_id) FROM {name} WHERE {rowFilter})",
            _ => $"UPDATE {name} SET {table.NumberColumn} = {_random.Next(1000)} WHERE row_id % 3 = {_random.Next(3)}",
        };
    }

    private static string BuildInsert(Table table, string into, int first, int count) =>
        $"INSERT INTO {into} ({string.Join(", ", table.KeyNames)}, large, {table.NumberColumn}) "
        + $"SELECT {table.Values}, CASE WHEN x % 2 = 0 THEN {Large} END, x "
        + $"FROM generate_series({first}, {first + count - 1}) x ON CONFLICT DO NOTHING";

    private sealed class Table(string name, (string Type, string Value)[] key)
    {
        public string Name { get; set; } = name;

        public (string Type, string Value)[] Key => key;

        public string[] KeyNames { get; } = [.. key.Select((_, index) => $"k{index}")];

        public string Values => string.Join(", ", key.Select(column => column.Value));

        /// <summary>The current name of the column <c>n</c>.</summary>
        public string NumberColumn { get; set; } = "n";

        public Stack<string> AddedColumns { get; } = [];

        public bool IsPartitioned { get; init; }

        public bool HasChild { get; init; }
    }
}
