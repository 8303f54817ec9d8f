namespace Milena.Connectors.MySql;

/// <summary>
/// Runs the incremental snapshot alongside one change stream, and updates the snapshot when the binlog shows that
/// tables were created, renamed or dropped.
/// </summary>
internal sealed class AddedTables : IAsyncDisposable
{
    private readonly MySqlSettings _settings;
    private readonly ServerState _state;
    private readonly TableCatalog _catalog;
    private readonly SnapshotProgress _progress;
    private readonly ChunkSource _chunks;
    private readonly Func<IncrementalSnapshot> _createSnapshot;

    /// <param name="session">The change stream's session.</param>
    public AddedTables(
        Server server,
        Session session,
        ServerState state,
        MySqlSettings settings,
        Envelope envelope,
        IPluginContext context,
        SnapshotProgress progress,
        ColumnTypes types,
        Position from)
    {
        _settings = settings;
        _state = state;
        _progress = progress;
        _catalog = new TableCatalog(session, settings, state.IsMariaDb);
        Watermarks = new Watermarks(state, settings, from);
        _chunks = new ChunkSource(server, state, settings, envelope, progress, types, Watermarks);
        _createSnapshot = () => new IncrementalSnapshot(settings, envelope, context, progress, _chunks);
        Snapshot = _createSnapshot();
    }

    public Watermarks Watermarks { get; }

    /// <summary>
    /// DDL statements later in the binlog that changed rows without logging them. The binlog alone cannot reproduce the
    /// contents of their tables.
    /// </summary>
    public IReadOnlyList<Statement> Rewrites { get; init; } = [];

    public IncrementalSnapshot Snapshot { get; private set; }

    /// <summary>
    /// Discards the progress of tables that are no longer captured. Call this before the offset advances, because
    /// changes to those tables are skipped from then on.
    /// </summary>
    public async Task StartAsync(CancellationToken cancellation)
    {
        if (_settings.HasIncrementalSnapshots)
        {
            _progress.Update((await _chunks.ListNowAsync(cancellation)).Tables);
        }
    }

    /// <param name="known">The tables that may have existed before the statement.</param>
    /// <returns>
    /// Whether the snapshot progress has changed. If so, it must be stored before the offset moves past the statement.
    /// </returns>
    public async Task<bool> TrackAsync(
        Statement definition, IReadOnlyCollection<TableName> known, CancellationToken cancellation)
    {
        Watermarks.OnDefinition(definition);
        var affected = definition.IsUnknown ? known : definition.Tables;
        var names = affected.Select(_state.NormalizeName).Where(_settings.IsCaptured).ToList();
        var changesTableList = definition.CreatesTable || definition.RenamesTable || definition.DropsTables;
        if (!_settings.HasIncrementalSnapshots || !(changesTableList || _settings.SyncsTables))
        {
            return false;
        }

        if (names.Count == 0 && !known.Any(definition.Touches))
        {
            return false;
        }

        // Restart the snapshot: after this DDL, its table list and current chunk may refer to different tables.
        await Snapshot.DisposeAsync();
        Snapshot = _createSnapshot();
        var before = _progress.Current;
        if (_settings.SyncsTables)
        {
            foreach (var name in names.Union(known.Where(definition.Touches)))
            {
                _progress.Forget(ChunkSource.ToListedTable(name));
            }

            return _progress.Current != before;
        }

        foreach (var name in names)
        {
            var mayHaveExisted = definition.IsCreateIfNotExists && known.Contains(name);
            if (definition.RenamesTable)
            {
                _progress.Forget(await _chunks.DescribeAsync(_catalog, name, cancellation));
            }
            else if (definition.CreatesTable && !mayHaveExisted && !Rewrites.Any(statement => statement.Touches(name)))
            {
                // A new table needs no snapshot, because all its rows will be in the binlog. Wait until the table is
                // visible, so that the next listing includes it.
                await _catalog.WaitForAsync(name, cancellation);
                _progress.Include(ChunkSource.ToListedTable(name));
            }
        }

        return _progress.Current != before;
    }

    public async ValueTask DisposeAsync()
    {
        await Snapshot.DisposeAsync();
        await _chunks.DisposeAsync();
    }
}
