namespace Milena.Connectors.MySql;

/// <summary>
/// Determines which columns a table had at a binlog position. With <c>binlog_row_metadata=FULL</c>, the binlog contains
/// that information. Otherwise the server's catalog is used, but only if no DDL changed the table between that position
/// and the time when the catalog was read.
/// </summary>
internal sealed class TableHistory(
    Server server, Session session, ServerState state, MySqlSettings settings, CharacterSets sets, ColumnTypes types)
{
    public const string FullMetadataAdvice =
        "With binlog_row_metadata=FULL on the server, the log itself describes the rows that are written from then on";

    private readonly TableCatalog _catalog = new(session, settings, state.IsMariaDb);
    private readonly HashSet<TableName> _names = [];

    /// <summary>Each table's definition in the catalog, and the end of the log right after it was read.</summary>
    private readonly Dictionary<TableName, (TableDefinition? Definition, BinlogPosition AsOf)> _catalogDefinitions = [];

    /// <summary>Caches each table's last table map event, which the binlog repeats for every statement.</summary>
    private readonly Dictionary<TableName, (byte[] Map, LoggedTable Table)> _lastTableMaps = [];

    /// <summary>
    /// The DDL statements between the current read position and <see cref="_scannedUpTo"/>.
    /// </summary>
    private readonly List<(BinlogPosition End, Statement Statement)> _ddlAhead = [];
    private BinlogPosition? _scannedUpTo;

    /// <summary>The names of the captured tables.</summary>
    public IReadOnlyCollection<TableName> Names => _names;

    /// <summary>
    /// Reads the catalog up front, so that the current columns are still known if a table is altered later.
    /// </summary>
    public async Task LoadAsync(CancellationToken cancellation)
    {
        _names.UnionWith(await _catalog.ListAsync(cancellation));
        await RefreshAsync([.. _names], cancellation);
    }

    /// <summary>
    /// Call it for each statement of the kind <see cref="StatementKind.Definition"/>, in the order of the log.
    /// </summary>
    public async Task TrackAsync(Statement statement, CancellationToken cancellation)
    {
        _names.UnionWith(
            statement.Tables.Select(state.NormalizeName)
                .Where(table => table.Name != "*" && settings.IsCaptured(table)));
        await RefreshAsync([.. _names.Union(_catalogDefinitions.Keys).Where(statement.Touches)], cancellation);
    }

    /// <param name="map">The body of a table map event, positioned after the table id and the flags.</param>
    /// <returns>Null if the table is not captured, or is a sequence.</returns>
    public async ValueTask<LoggedTable?> FindAsync(ByteReader map, BinlogPosition at, CancellationToken cancellation)
    {
        var name = TableMap.ReadName(map);
        if (_lastTableMaps.TryGetValue(name, out var last) && map.Remaining.Span.SequenceEqual(last.Map))
        {
            return last.Table;
        }

        if (!settings.IsCaptured(name))
        {
            return null;
        }

        var bytes = map.Remaining.ToArray();
        var logged = new TableMap(name, map);
        if (!_catalogDefinitions.TryGetValue(name, out var catalogEntry))
        {
            catalogEntry = await ReadCatalogDefinitionAsync(name, cancellation);
            _catalogDefinitions[name] = catalogEntry;
        }

        if (state.IsMariaDb && Sequences.IsSequence(logged, catalogEntry.Definition))
        {
            return null;
        }

        _names.Add(name);
        TableDefinition definition;
        if (logged.HasNames)
        {
            var loggedDefinition = await logged.BuildDefinitionAsync(sets, state.IsMariaDb, cancellation);
            definition = CompleteFromCatalog(loggedDefinition, logged, catalogEntry.Definition);
        }
        else
        {
            definition = await VerifyCatalogDefinitionAsync(
                name, logged, catalogEntry.Definition, at, catalogEntry.AsOf, cancellation);
        }

        var captured = types.CreateCapturedTable(name, definition, settings.SourceSchema);
        var table = new LoggedTable(name, captured, logged.StoredColumns, definition.Columns, sets);
        _lastTableMaps[name] = (bytes, table);
        return table;
    }

    /// <summary>
    /// Describes a table for TRUNCATE. That record has no row, so any version of the columns will do.
    /// </summary>
    public async Task<CapturedTable> CaptureAsync(TableName name, CancellationToken cancellation)
    {
        if (_lastTableMaps.TryGetValue(name, out var last))
        {
            return last.Table.Captured;
        }

        var definition = await _catalog.DescribeAsync(name, cancellation) ?? new TableDefinition([], []);
        return types.CreateCapturedTable(name, definition, settings.SourceSchema);
    }

    private async Task RefreshAsync(List<TableName> tables, CancellationToken cancellation)
    {
        foreach (var table in tables)
        {
            _lastTableMaps.Remove(table);
            _catalogDefinitions.Remove(table);
            if (!state.LogsColumns)
            {
                _catalogDefinitions[table] = await ReadCatalogDefinitionAsync(table, cancellation);
            }
        }
    }

    private async Task<(TableDefinition?, BinlogPosition)> ReadCatalogDefinitionAsync(
        TableName table, CancellationToken cancellation)
    {
        var definition = await _catalog.DescribeAsync(table, cancellation);
        var end = await state.FindEndAsync(session, cancellation);
        return (definition, end.Point);
    }

    /// <summary>
    /// Adds what only the catalog knows: defaults, and the types that the log has as plain bytes or floats.
    /// </summary>
    private TableDefinition CompleteFromCatalog(TableDefinition logged, TableMap map, TableDefinition? current)
    {
        var columns = logged.Columns.Select((column, i) => CompleteColumn(column, map.StoredColumns[i], current))
            .ToList();

        // The hidden columns of MariaDB's long unique keys, and of MySQL's indexes on expressions, come last.
        var hiddenPrefix = state.IsMariaDb ? "DB_ROW_HASH_" : "!hidden!";
        while (columns[^1].Name.StartsWith(hiddenPrefix, StringComparison.Ordinal)
            && current?.Columns.Any(column => column.Name == columns[^1].Name) != true)
        {
            columns.RemoveAt(columns.Count - 1);
        }

        return logged with { Columns = columns };
    }

    private static Column CompleteColumn(Column column, StoredColumn stored, TableDefinition? current)
    {
        var inCatalog =
            current?.Columns.FirstOrDefault(other => other.Name == column.Name && other.CanBeStoredAs(stored));
        if (inCatalog is null)
        {
            return column;
        }

        var isLoggedAsBytes =
            inCatalog.Kind is ColumnKind.Uuid or ColumnKind.Inet4 or ColumnKind.Inet6 or ColumnKind.Vector;
        if (isLoggedAsBytes && column.Kind == ColumnKind.Binary)
        {
            return column with { Kind = inCatalog.Kind, Default = inCatalog.Default };
        }

        if (inCatalog.Kind == column.Kind)
        {
            return column with { Default = inCatalog.Default, IsWideFloat = inCatalog.IsWideFloat };
        }

        return column;
    }

    private async Task<TableDefinition> VerifyCatalogDefinitionAsync(
        TableName name,
        TableMap map,
        TableDefinition? current,
        BinlogPosition at,
        BinlogPosition asOf,
        CancellationToken cancellation)
    {
        await ScanAheadAsync(at, asOf, cancellation);
        var index = _ddlAhead.FindIndex(entry => !asOf.IsBefore(entry.End) && entry.Statement.Touches(name));
        if (index >= 0)
        {
            throw CreateError($"the table was changed later, before {_ddlAhead[index].End}");
        }

        if (current is null)
        {
            throw CreateError("the table is gone, or the user may not read it");
        }

        var extraColumns = map.StoredColumns.Count - current.Columns.Count;
        var hasExpectedWidth = extraColumns >= 0 && extraColumns <= current.MaxHiddenColumns;
        if (!hasExpectedWidth
            || current.Columns.Where((column, i) => !column.CanBeStoredAs(map.StoredColumns[i])).Any())
        {
            throw CreateError("they differ from those that the server shows to the user");
        }

        return current;

        MissedChangesException CreateError(string reason) =>
            new($"the columns of {name} at {at} cannot be known: {reason}. {FullMetadataAdvice}");
    }

    /// <summary>Reads ahead on another connection. No part of the log is scanned twice.</summary>
    private async Task ScanAheadAsync(BinlogPosition from, BinlogPosition to, CancellationToken cancellation)
    {
        _ddlAhead.RemoveAll(entry => !from.IsBefore(entry.End));
        if (_scannedUpTo is { } scanned && from.IsBefore(scanned))
        {
            from = scanned;
        }

        _scannedUpTo = await LogReader.ScanAsync(server, from, to, StatementKind.Definition, _ddlAhead, cancellation);
    }
}
