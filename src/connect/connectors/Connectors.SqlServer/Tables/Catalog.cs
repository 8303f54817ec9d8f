using System.Globalization;

namespace Milena.Connectors.SqlServer;

internal sealed record SourceTable(int Id, string Schema, string Name)
{
    public override string ToString() => $"{Schema}.{Name}";
}

/// <summary>A change table. A table has at most two, so that its columns can change without a gap.</summary>
/// <param name="Start">
/// The earliest commit that the change table covers, or null until the capture job has begun. The cleanup job advances
/// it.
/// </param>
/// <param name="Version">Changes when the table or the change table is altered.</param>
internal sealed record CaptureInstance(SourceTable Table, int Id, string ChangeTable, Lsn? Start, string Version);

/// <summary>The capture state of the tables that match the include and exclude lists.</summary>
/// <param name="Instances">The capture instances, grouped by table, with the older instance first.</param>
/// <param name="ExistingIds">The object ids of all tables, including the excluded ones.</param>
internal sealed record Captures(
    IReadOnlyList<CaptureInstance> Instances, IReadOnlyList<SourceTable> Uncaptured, IReadOnlyList<string> ExistingIds);

/// <summary>Reads table definitions and CDC metadata from the database.</summary>
internal sealed class Catalog(ISession session, SqlServerSettings settings)
{
    private const string TablesSql =
        """
        SELECT t.object_id, s.name, t.name, i.object_id, o.name, i.start_lsn, t.modify_date, o.modify_date
        FROM sys.tables AS t
          JOIN sys.schemas AS s ON s.schema_id = t.schema_id
          LEFT JOIN cdc.change_tables AS i ON i.source_object_id = t.object_id
          LEFT JOIN sys.tables AS o ON o.object_id = i.object_id
        WHERE t.is_ms_shipped = 0 AND s.name <> 'cdc'
        ORDER BY s.name, t.name, i.create_date, i.object_id
        """;

    /// <summary>
    /// Selects each column's definition in the change table (c) and in the source table (t). A CLR type has no system
    /// type, so its user type is used.
    /// </summary>
    private const string ColumnsSql =
        """
        SELECT k.column_name, k.column_ordinal, c.max_length,
          COALESCE(TYPE_NAME(c.system_type_id), TYPE_NAME(c.user_type_id)), c.precision, c.scale,
          COALESCE(TYPE_NAME(t.system_type_id), TYPE_NAME(t.user_type_id)), t.precision, t.scale,
          t.is_nullable, OBJECT_DEFINITION(t.default_object_id)
        FROM cdc.captured_columns AS k
          LEFT JOIN sys.columns AS c ON c.object_id = k.object_id AND c.name = k.column_name
          LEFT JOIN sys.columns AS t ON t.object_id = @source AND t.column_id = k.column_id
        WHERE k.object_id = @changes AND k.is_computed = 0
        ORDER BY k.column_ordinal
        """;

    private const string KeySql =
        """
        SELECT c.name
        FROM sys.indexes AS i
          JOIN sys.index_columns AS x ON x.object_id = i.object_id AND x.index_id = i.index_id
          JOIN sys.columns AS c ON c.object_id = x.object_id AND c.column_id = x.column_id
        WHERE i.object_id = @source AND i.is_primary_key = 1 AND x.key_ordinal > 0
        ORDER BY x.key_ordinal
        """;

    private const string UncapturedColumnsSql =
        """
        SELECT t.name
        FROM sys.columns AS t
          LEFT JOIN cdc.captured_columns AS k ON k.object_id = @changes AND k.column_id = t.column_id
        WHERE t.object_id = @source AND t.is_computed = 0 AND k.column_id IS NULL
        ORDER BY t.column_id
        """;

    /// <summary>The column partition_switch is 1 for all tables without partitions, so it is not enough.</summary>
    private const string SwitchableTablesSql =
        """
        SELECT DISTINCT i.source_object_id
        FROM cdc.change_tables AS i
          JOIN sys.partitions AS p ON p.object_id = i.source_object_id
        WHERE i.partition_switch = 1 AND p.index_id IN (0, 1) AND p.partition_number > 1
        """;

    private readonly Dictionary<int, (CaptureInstance Instance, TableShape Shape)> _shapes = [];

    public static int ParseInt(string? text) => int.Parse(text!, CultureInfo.InvariantCulture);

    /// <exception cref="ConnectException">The database has no change data capture.</exception>
    public async Task CheckEnabledAsync(CancellationToken cancellation)
    {
        if (await QueryAsync("SELECT is_cdc_enabled FROM sys.databases WHERE name = DB_NAME()", [], cancellation)
            is not [["1"]])
        {
            throw new ConnectException(
                $"The database {settings.NamedDatabase} does not capture changes. Run sys.sp_cdc_enable_db in it.");
        }
    }

    /// <returns>
    /// The last commit that the capture job has copied, and how far the server's clock is ahead of UTC.
    /// </returns>
    public async Task<(Lsn Commit, TimeSpan Zone)> FindEndAsync(CancellationToken cancellation)
    {
        const string Query = "SELECT sys.fn_cdc_get_max_lsn(), DATEPART(TZOFFSET, SYSDATETIMEOFFSET())";
        var rows = await QueryAsync(Query, [], cancellation);
        if (rows is [[{ } maxLsn, var zoneMinutes]])
        {
            var commit = Lsn.Parse(maxLsn);
            if (commit != default)
            {
                return (commit, TimeSpan.FromMinutes(ParseInt(zoneMinutes)));
            }
        }

        throw new RetriableException(
            $"The capture job of {settings.NamedDatabase} has not run yet. It needs SQL Server Agent, and sys.sp_cdc_enable_table for a table.");
    }

    /// <summary>Whether the server still lists a commit. The cleanup job removes it with its changes.</summary>
    public async Task<bool> HasCommitAsync(Lsn commit, CancellationToken cancellation) =>
        (await QueryAsync(
            "SELECT 1 FROM cdc.lsn_time_mapping WHERE start_lsn = @lsn", [("@lsn", commit)], cancellation)).Count
        > 0;

    public async Task<Captures> ListAsync(CancellationToken cancellation)
    {
        var instances = new List<CaptureInstance>();
        var uncaptured = new List<SourceTable>();
        var rows = await QueryAsync(TablesSql, [], cancellation);
        foreach (var row in rows.Where(row => settings.IsTableIncluded(row[1]!, row[2]!)))
        {
            var table = new SourceTable(Id: ParseInt(row[0]), Schema: row[1]!, Name: row[2]!);
            if (row[3] is not { } changeTableId)
            {
                uncaptured.Add(table);
                continue;
            }

            var name = row[4]
                ?? throw new ConnectException(
                    $"The user may not read the change table of {table}. It needs SELECT on the schema cdc.");
            var id = ParseInt(changeTableId);
            Lsn? start = row[5] is { } startText ? Lsn.Parse(startText) : null;
            instances.Add(new CaptureInstance(table, id, name, start, Version: $"{row[6]} {row[7]}"));
        }

        return new Captures(instances, uncaptured, [.. rows.Select(row => row[0]!)]);
    }

    /// <returns>The full names of the included columns that the change table lacks.</returns>
    public async Task<IEnumerable<string>> ListUncapturedColumnsAsync(
        CaptureInstance instance, CancellationToken cancellation)
    {
        var table = instance.Table;
        var rows = await QueryAsync(
            UncapturedColumnsSql, [("@source", table.Id), ("@changes", instance.Id)], cancellation);
        return rows.Select(row => row[0]!)
            .Where(column => settings.IsColumnIncluded(table.Schema, table.Name, column))
            .Select(column => $"{table}.{column}");
    }

    /// <returns>The partitioned tables that have a capture instance which allows partition switches.</returns>
    public async Task<List<SourceTable>> ListSwitchableTablesAsync(Captures captures, CancellationToken cancellation)
    {
        var ids = (await QueryAsync(SwitchableTablesSql, [], cancellation)).Select(row => ParseInt(row[0])).ToHashSet();
        return [.. captures.Instances.Select(instance => instance.Table).IntersectBy(ids, table => table.Id)];
    }

    public async Task<TableShape> DescribeChangesAsync(CaptureInstance instance, CancellationToken cancellation)
    {
        if (!_shapes.TryGetValue(instance.Id, out var known) || known.Instance != instance)
        {
            known = (instance, await DescribeAsync(instance, isSnapshot: false, cancellation));
            _shapes[instance.Id] = known;
        }

        return known.Shape;
    }

    /// <param name="isSnapshot">
    /// True to describe the source table, false for the change table. After an ALTER, the source table's types change
    /// first.
    /// </param>
    public async Task<TableShape> DescribeAsync(
        CaptureInstance instance, bool isSnapshot, CancellationToken cancellation)
    {
        var table = instance.Table;
        var keys = (await QueryAsync(KeySql, [("@source", table.Id)], cancellation)).ConvertAll(row => row[0]!);
        var rows = await QueryAsync(ColumnsSql, [("@source", table.Id), ("@changes", instance.Id)], cancellation);
        if (rows.Count == 0 || rows.Exists(row => row[2] is null))
        {
            throw new RetriableException(
                $"The columns of cdc.{instance.ChangeTable} are not in the catalog. It may just have been dropped.");
        }

        var columns = rows.Where(
            row => keys.Contains(row[0]!) || settings.IsColumnIncluded(table.Schema, table.Name, row[0]!))
            .Select(ParseColumn)
            .ToList();
        if (keys.Find(key => !columns.Exists(column => column.Name == key)) is { } missing)
        {
            throw new ConnectException(
                $"The column {missing} of the primary key of {table} is computed, or not captured.");
        }

        return new TableShape(settings, table, columns, keys);

        Column ParseColumn(string?[] row)
        {
            const int ChangeTableTypeIndex = 3;
            const int SourceTableTypeIndex = 6;

            var maxLength = row[2];
            var nullability = row[9];
            var isDropped = nullability is null;
            var typeIndex = isSnapshot && !isDropped ? SourceTableTypeIndex : ChangeTableTypeIndex;
            var type = new ServerType(
                Name: row[typeIndex] ?? "",
                Precision: ParseInt(row[typeIndex + 1]),
                Scale: ParseInt(row[typeIndex + 2]));
            var isLarge = maxLength == "-1" || type.IsWithoutPast;
            var defaultValue = ColumnTypes.ParseDefault(row[10], type);
            return new Column(
                Name: row[0]!, Ordinal: ParseInt(row[1]), type, IsOptional: nullability != "0", isLarge, defaultValue)
            {
                IsDropped = isSnapshot && isDropped
            };
        }
    }

    private ValueTask<List<string?[]>> QueryAsync(
        string statement, IReadOnlyList<(string, object)> parameters, CancellationToken cancellation) =>
        session.ReadAsync(statement, parameters, cancellation).ToListAsync(cancellation);
}
