using Microsoft.Data.Sqlite;
using Microsoft.SqlServer.TransactSql.ScriptDom;
using Milena.Connectors.SqlServer;

namespace Milena.Connectors.Tests.SqlServer;

/// <summary>
/// A mock of SQL Server. Microsoft's parser checks each statement, and SQLite runs it against a catalog and change
/// tables that follow Microsoft's documentation. The server's time zone is UTC+2. The capture job never lags.
/// </summary>
internal sealed class StandIn : IDisposable
{
    private const string Catalog =
        """
        ATTACH ':memory:' AS sys; ATTACH ':memory:' AS cdc; ATTACH ':memory:' AS dbo;
        CREATE TABLE sys.databases AS SELECT 'shop' AS name, 0 AS is_cdc_enabled;
        CREATE TABLE sys.schemas AS SELECT 1 AS schema_id, 'dbo' AS name UNION SELECT 5, 'cdc';
        CREATE TABLE sys.tables (object_id, schema_id, name, modify_date, is_ms_shipped);
        CREATE TABLE sys.columns (
          object_id, column_id, name, system_type_id, user_type_id, max_length, precision, scale, is_nullable, default_object_id, is_computed);
        CREATE TABLE sys.partitions (object_id, index_id, partition_number);
        CREATE TABLE sys.indexes (object_id, index_id, is_primary_key);
        CREATE TABLE sys.index_columns (object_id, index_id, column_id, key_ordinal);
        CREATE TABLE cdc.change_tables (
          object_id, source_object_id, capture_instance, start_lsn, create_date, partition_switch);
        CREATE TABLE cdc.captured_columns (object_id, column_name, column_id, column_ordinal, is_computed);
        CREATE TABLE cdc.lsn_time_mapping (start_lsn, tran_end_time);
        """;

    private readonly SqliteConnection _sqlite = new("Data Source=:memory:");
    private readonly Lock _lock = new();
    private int _lastId;
    private int _lastCommandId;

    public StandIn()
    {
        _sqlite.Open();
        _sqlite.CreateFunction("DB_NAME", () => "shop");
        // The mock catalog stores names and definitions instead of their IDs, so these functions return their argument.
        _sqlite.CreateFunction("TYPE_NAME", (string? name) => name);
        _sqlite.CreateFunction("OBJECT_DEFINITION", (string? definition) => definition);
        _sqlite.CreateFunction("fn_cdc_is_bit_set", (int ordinal, long mask) => (mask >> (ordinal - 1)) & 1);
        Query(Catalog);
    }

    /// <summary>Called before each statement of the connector.</summary>
    public Action<string>? Before { get; set; }

    public ISession Open() => new Connection(this);

    /// <summary>Runs statements of Transact-SQL as one transaction.</summary>
    public void Commit(params string[] statements)
    {
        lock (_lock)
        {
            var commit = new Lsn((UInt128)(++_lastId + 1000) << 16).ToBytes();
            _lastCommandId = 0;
            foreach (var statement in statements)
            {
                Run(statement, commit);
            }

            Query("INSERT INTO cdc.lsn_time_mapping VALUES (@0, '2026-01-01 02:00:00.5')", commit);
        }
    }

    /// <summary>Runs a statement that the capture job has not reached, so the end of its work does not move.</summary>
    public void RunAheadOfCapture(string statement)
    {
        lock (_lock)
        {
            Run(statement, commit: []);
        }
    }

    public void Dispose() => _sqlite.Dispose();

    private void Run(string text, byte[] commit)
    {
        switch (TransactSql.Parse(text))
        {
            case CreateTableStatement create:
                var name = create.SchemaObjectName.BaseIdentifier.Value;
                Query(
                    $"INSERT INTO sys.tables VALUES (@0, 1, @1, 0, 0); CREATE TABLE dbo.{Session.Quote(name)} (_)",
                    ++_lastId,
                    name);
                AddColumns(name, create.Definition);
                Query("INSERT INTO sys.partitions VALUES (@0, 1, 1)", IdOf(name));
                if (create.OnFileGroupOrPartitionScheme is { PartitionSchemeColumns.Count: > 0 })
                {
                    Query("INSERT INTO sys.partitions VALUES (@0, 1, 2), (@0, 1, 3)", IdOf(name));
                }

                break;
            case AlterTableSwitchStatement move:
                MarkTableModified(move);
                break;
            case AlterTableAddTableElementStatement add:
                AddColumns(MarkTableModified(add), add.Definition);
                break;
            case AlterTableDropTableElementStatement drop:
                var table = MarkTableModified(drop);
                var column = drop.AlterTableDropTableElements[0].Name.Value;
                Query(
                    $"DELETE FROM sys.columns WHERE object_id = @0 AND name = @1; ALTER TABLE dbo.[{table}] DROP COLUMN [{column}]",
                    IdOf(table), column);
                break;
            case AlterTableAlterColumnStatement change:
                Query(
                    "UPDATE sys.columns SET system_type_id = @0, is_nullable = @1 WHERE name = @2",
                    change.DataType.Name.BaseIdentifier.Value,
                    change.AlterTableAlterColumnOption != AlterTableAlterColumnOption.NotNull,
                    change.ColumnIdentifier.Value);
                MarkTableModified(change);
                break;
            case ExecuteStatement { ExecuteSpecification.ExecutableEntity: ExecutableProcedureReference call }:
                ExecuteProcedure(
                    call.ProcedureReference.ProcedureReference.Name.BaseIdentifier.Value,
                    call.Parameters.ToDictionary(
                        parameter => parameter.Variable.Name, parameter => (parameter.ParameterValue as Literal)?.Value
                            ?? ""), commit);
                break;
            default:
                WriteAndCaptureChanges(text, commit);
                break;
        }
    }

    private string MarkTableModified(AlterTableStatement statement)
    {
        Query(
            "UPDATE sys.tables SET modify_date = @0 WHERE name = @1",
            ++_lastId,
            statement.SchemaObjectName.BaseIdentifier.Value);
        return statement.SchemaObjectName.BaseIdentifier.Value;
    }

    private object IdOf(string table) => Query("SELECT object_id FROM sys.tables WHERE name = @0", table)[0][0];

    private void AddColumns(string table, TableDefinition definition)
    {
        foreach (var column in definition.ColumnDefinitions)
        {
            var id = ++_lastId;
            var name = column.ColumnIdentifier.Value;
            var type = column.DataType as SqlDataTypeReference;
            var isKey = column.Constraints.Any(
                constraint => constraint is UniqueConstraintDefinition { IsPrimaryKey: true });
            var constant = column.DefaultConstraint is { } given ? $"({TransactSql.TextOf(given.Expression)})" : null;
            Query(
                "INSERT INTO sys.columns VALUES (@0, @1, @2, @3, @3, @4, 0, 0, @5, @6, @7); "
                + $"ALTER TABLE dbo.{Session.Quote(table)} ADD \"{name}\" DEFAULT {constant?[1..^1] ?? "NULL"}",
                IdOf(table),
                id,
                name,
                type?.Name.BaseIdentifier.Value ?? "int",
                type?.Parameters is [MaxLiteral] ? -1 : 8,
                !isKey
                    && !column.Constraints.Any(
                        constraint => constraint is NullableConstraintDefinition { Nullable: false }),
                constant,
                type is null);
            if (isKey)
            {
                Query(
                    "INSERT INTO sys.indexes VALUES (@0, 1, 1); INSERT INTO sys.index_columns VALUES (@0, 1, @1, 1)",
                    IdOf(table),
                    id);
            }
        }

        foreach (var key in definition.TableConstraints.OfType<UniqueConstraintDefinition>())
        {
            Query("INSERT INTO sys.indexes VALUES (@0, 1, 1)", IdOf(table));
            foreach (var (index, column) in key.Columns.Index())
            {
                Query(
                    "INSERT INTO sys.index_columns SELECT @0, 1, column_id, @1 FROM sys.columns WHERE object_id = @0 AND name = @2",
                    IdOf(table), index + 1, column.Column.MultiPartIdentifier[0].Value);
            }
        }
    }

    private void ExecuteProcedure(string procedure, Dictionary<string, string> arguments, byte[] commit)
    {
        var instance = arguments.GetValueOrDefault("@capture_instance");
        switch (procedure)
        {
            case "sp_cdc_enable_db":
                Query("UPDATE sys.databases SET is_cdc_enabled = 1");
                break;
            case "sp_cdc_enable_table":
                var source = IdOf(arguments["@source_name"]);
                var names = Query("SELECT name FROM sys.columns WHERE object_id = @0", source)
                    .Select(row => $"\"{row[0]}\"");
                Query(
                    $"""
                    INSERT INTO cdc.change_tables VALUES (@0, @1, @2, @3, @0, @4);
                    INSERT INTO sys.tables VALUES (@0, 5, @2 || '_CT', 0, 1);
                    INSERT INTO cdc.captured_columns
                      SELECT @0, name, column_id, ROW_NUMBER() OVER (ORDER BY column_id), is_computed FROM sys.columns WHERE object_id = @1;
                    INSERT INTO sys.columns
                      SELECT @0, column_id, name, system_type_id, user_type_id, max_length, precision, scale, 1, NULL, 0
                      FROM sys.columns WHERE object_id = @1;
                    CREATE TABLE cdc.[{instance}_CT] (
                      [__$start_lsn], [__$command_id], [__$seqval], [__$operation], [__$update_mask], {string.Join(", ", names)})
                    """,
                    ++_lastId, source, instance, commit, arguments.GetValueOrDefault("@allow_partition_switch") != "0");
                break;
            case "sp_rename":
                Query(
                    "UPDATE sys.tables SET name = @1 WHERE name = @0; "
                    + $"ALTER TABLE dbo.[{arguments["@objname"]}] RENAME TO [{arguments["@newname"]}]",
                    arguments["@objname"], arguments["@newname"]);
                break;
            case "sp_cdc_disable_table":
                Query(
                    $"DELETE FROM cdc.change_tables WHERE capture_instance = @0; DROP TABLE cdc.[{instance}_CT]",
                    instance);
                break;
            default:
                Assert.Equal("sp_cdc_cleanup_change_table", procedure);
                Query(
                    $"""
                    UPDATE cdc.change_tables SET start_lsn = (SELECT MAX(start_lsn) FROM cdc.lsn_time_mapping) WHERE capture_instance = @0;
                    DELETE FROM cdc.[{instance}_CT] WHERE [__$start_lsn] < (SELECT MAX(start_lsn) FROM cdc.lsn_time_mapping);
                    DELETE FROM cdc.lsn_time_mapping WHERE start_lsn < (SELECT MIN(start_lsn) FROM cdc.change_tables)
                    """,
                    instance);
                break;
        }
    }

    /// <summary>Runs an INSERT, UPDATE or DELETE, and captures the difference that it makes.</summary>
    private void WriteAndCaptureChanges(string statement, byte[] commit)
    {
        // Positions of the flags in the column query below: is a (max) type, is of type text, is part of the key.
        const int Large = 1, Text = 2, Key = 3;
        var instances = Query(
                "SELECT i.object_id, capture_instance, t.name, t.object_id "
                + "FROM cdc.change_tables i JOIN sys.tables t ON t.object_id = source_object_id")
            .ConvertAll(row => (Name: row[1], Table: row[2], Columns: Query(
                """
                SELECT IIF(t.is_computed = 0, '"' || t.name || '"', 'NULL'), t.max_length = -1, t.system_type_id = 'text', x.column_id IS NOT NULL
                FROM cdc.captured_columns k
                  LEFT JOIN sys.columns t ON t.object_id = @1 AND t.column_id = k.column_id
                  LEFT JOIN sys.index_columns x ON x.column_id = k.column_id
                WHERE k.object_id = @0 ORDER BY column_ordinal
                """,
                row[0], row[3])));
        var before = ReadAll();
        Query(statement);
        foreach (var (instance, oldRows, newRows) in instances.Zip(before, ReadAll()))
        {
            // An update of key columns is captured as deletes of all old rows, followed by inserts of all new rows.
            var deferredInserts = new List<Action>();
            foreach (var id in oldRows.Keys.Union(newRows.Keys))
            {
                var oldRow = oldRows.GetValueOrDefault(id);
                var newRow = newRows.GetValueOrDefault(id);
                var sequence = new Lsn((UInt128)(++_lastId)).ToBytes();
                var changed = Enumerable.Range(0, instance.Columns.Count)
                    .Where(at => !Equals(oldRow?[at], newRow?[at]))
                    .ToList();
                if (oldRow is null || newRow is null || changed.Exists(at => HasFlag(at, Key)))
                {
                    Add(++_lastCommandId, ChangePosition.Delete, oldRow?.Select(
                        (value, at) => HasFlag(at, Text) ? null : value));
                    deferredInserts.Add(() => Add(++_lastCommandId, ChangePosition.Insert, newRow));
                }
                else if (changed.Count > 0)
                {
                    // SQL Server omits text columns and unchanged (max) columns from the old row.
                    var beforeImage = oldRow.Select(
                        (value, at) =>
                            HasFlag(at, Text) || (HasFlag(at, Large) && !changed.Contains(at)) ? null : value);
                    Add(++_lastCommandId, ChangePosition.BeforeUpdate, beforeImage);
                    Add(_lastCommandId, ChangePosition.AfterUpdate, newRow);
                }

                void Add(int command, int operation, IEnumerable<object?>? row)
                {
                    if (row is not null)
                    {
                        object?[] values = [commit, command, sequence, operation, changed.Sum(at => 1L << at), .. row];
                        Query(
                            $"INSERT INTO cdc.[{instance.Name}_CT] VALUES ({string.Join(", ", values.Select((_, at) => $"@{at}"))})",
                            values);
                    }
                }
            }

            deferredInserts.ForEach(add => add());

            bool HasFlag(int column, int flag) => instance.Columns[column][flag] is 1L;
        }

        List<Dictionary<object, object[]>> ReadAll() => instances.ConvertAll(
            instance => Query(
                $"SELECT rowid, {string.Join(", ", instance.Columns.Select(column => column[0]))} FROM dbo.[{instance.Table}]")
                .ToDictionary(row => row[0], row => row[1..]));
    }

    private List<object[]> Query(string statement, params object?[] values) =>
        Query(statement, values.Select((value, at) => ($"@{at}", value)));

    private List<object[]> Query(string statement, IEnumerable<(string Name, object? Value)> parameters)
    {
        using var command = _sqlite.CreateCommand();
        command.CommandText = statement;
        command.Parameters.AddRange(
            parameters.Select(parameter =>
                new SqliteParameter(
                    parameter.Name, parameter.Value is Lsn lsn ? lsn.ToBytes() : parameter.Value ?? DBNull.Value)));
        using var reader = command.ExecuteReader();
        var rows = new List<object[]>();
        while (reader.Read())
        {
            rows.Add(new object[reader.FieldCount]);
            reader.GetValues(rows[^1]);
        }

        // Closing the reader would hide the errors of further statements.
        Assert.False(reader.NextResult());
        return rows;
    }

    private sealed class Connection(StandIn server) : ISession
    {
        private bool _isReading;

        public async IAsyncEnumerable<string?[]> ReadAsync(
            string statement, IReadOnlyList<(string Name, object Value)> parameters,
            [System.Runtime.CompilerServices.EnumeratorCancellation] CancellationToken cancellation)
        {
            Assert.False(_isReading, "The driver allows one open result on a connection.");
            await Task.Yield();
            cancellation.ThrowIfCancellationRequested();
            server.Before?.Invoke(statement);
            if (TransactSql.Parse(statement) is SetTransactionIsolationLevelStatement or SetCommandStatement)
            {
                yield break;
            }

            List<object[]> rows;
            lock (server._lock)
            {
                rows = server.Query(
                    statement.Replace(
                        "OFFSET 0 ROWS FETCH NEXT @rows ROWS ONLY", "LIMIT @rows", StringComparison.Ordinal)
                        .Replace(
                            "sys.fn_cdc_get_max_lsn()",
                            "(SELECT MAX(start_lsn) FROM cdc.lsn_time_mapping)",
                            StringComparison.Ordinal)
                        .Replace("sys.fn_", "fn_", StringComparison.Ordinal)
                        .Replace("DATEPART(TZOFFSET, SYSDATETIMEOFFSET())", "120", StringComparison.Ordinal),
                    parameters.Select(parameter => (parameter.Name, (object?)parameter.Value)));
            }

            _isReading = true;
            foreach (var row in rows)
            {
                yield return [.. row.Select(Session.FormatValue)];
            }

            _isReading = false;
        }

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;
    }
}
