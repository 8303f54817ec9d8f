namespace Milena.Connectors.MySql;

/// <summary>
/// Runs the incremental snapshot beside one stream, and tells it what the log says about new, renamed and dropped
/// tables.
/// </summary>
internal sealed class AddedTables : IAsyncDisposable
{
    private readonly MySqlSettings _settings;
    private readonly ServerState _state;
    private readonly TableCatalog _catalog;
    private readonly SnapshotProgress _progress;
    private readonly ChunkSource _chunks;
    private readonly Func<IncrementalSnapshot> _createSnapshot;

    /// <param name="session">That of the stream.</param>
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
    /// The statements ahead in the log that have converted rows. The log alone does not give the rows of their tables.
    /// </summary>
    public IReadOnlyList<Statement> Rewrites { get; init; } = [];

    public IncrementalSnapshot Snapshot { get; private set; }

    /// <summary>
    /// Forgets the tables that have left the lists. Call it before an offset moves past changes that they miss.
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
    /// Whether the progress has changed. The next offset must have that, before it passes the statement.
    /// </returns>
    public async Task<bool> TrackAsync(
        Statement definition, IReadOnlyCollection<TableName> known, CancellationToken cancellation)
    {
        Watermarks.OnDefinition(definition);
        var names = definition.Tables.Select(_state.NormalizeName).Where(_settings.IsCaptured).ToList();
        var changesTableList = definition.Creates || definition.Renames || definition.Drops;
        if (!_settings.HasIncrementalSnapshots || !changesTableList)
        {
            return false;
        }

        if (names.Count == 0 && !known.Any(definition.Touches))
        {
            return false;
        }

        // The listing and the chunk that it holds may be of other tables now.
        await Snapshot.DisposeAsync();
        Snapshot = _createSnapshot();
        var before = _progress.Current;
        foreach (var name in names)
        {
            var mayHaveExisted = definition.MayFindTable && known.Contains(name);
            if (definition.Renames)
            {
                _progress.Forget(await _chunks.DescribeAsync(_catalog, name, cancellation));
            }
            else if (definition.Creates && !mayHaveExisted && !Rewrites.Any(statement => statement.Touches(name)))
            {
                // All its rows will be in the log. The wait makes sure that the next listing has the table.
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
