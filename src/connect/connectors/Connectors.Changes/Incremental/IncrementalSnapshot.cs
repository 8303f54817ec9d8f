using System.Runtime.CompilerServices;
using Milena.Platform;

namespace Milena.Connectors.Changes;

/// <summary>Snapshots tables that are added after the initial snapshot, in chunks interleaved with streaming.</summary>
/// <remarks>
/// A chunk is read between two transactions; that log position is its low watermark. The end of the log after the read
/// is its high watermark. The chunk is held until the stream reaches the high watermark, and then the rows that no
/// change has superseded are emitted. An instance belongs to one stream, which calls its methods one at a time.
/// </remarks>
internal sealed class IncrementalSnapshot(
    ChangeSettings settings, Envelope envelope, IPluginContext context, SnapshotProgress progress, IChunkSource source)
    : IAsyncDisposable
{
    /// <summary>The value of <c>source.snapshot</c>.</summary>
    public const string Mark = "incremental";

    private const string Subject = "incremental snapshot";

    /// <summary>A chunk ends early when its values have so many characters.</summary>
    private const long MaxChunkLength = 16 << 20;

    private static readonly TimeSpan BusyTick = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan IdleTick = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan FirstRetryDelay = TimeSpan.FromMilliseconds(100);

    private readonly CancellationTokenSource _disposing = new();
    private readonly TableRefreshes _refreshes = new(settings);
    private IReadOnlyList<ListedTable> _listedTables = [];
    private List<ListedTable> _pendingTables = [];
    private Task<IReadOnlyList<ListedTable>>? _listing;
    private long _nextListing;
    private long _nextRead;
    private long _failedReads;
    private readonly NameList _perhapsUnlogged = new();
    private readonly NameList _rewrittenTables = new();
    private Window? _window;
    private int _chunkRows = settings.ChunkRows;

    /// <summary>
    /// The table being read, and its highest key when reading began. Later rows arrive as changes, so even the snapshot
    /// of a growing table ends.
    /// </summary>
    private (ListedTable Table, string?[] Key)? _upperBound;

    /// <summary>Whether <see cref="ContinueAsync"/> has something to do.</summary>
    public bool IsDue =>
        settings.HasIncrementalSnapshots && (_window is null ? IsListingDue || IsReadDue : _window.IsClosed());

    /// <summary>How long a stream that has no changes may wait before it looks at <see cref="IsDue"/> again.</summary>
    public TimeSpan Tick => _pendingTables.Count > 0 || _listing is not null ? BusyTick : IdleTick;

    /// <summary>
    /// Whether a new stream would read the current table from its start again. Other threads may read this property.
    /// </summary>
    public bool WouldStartOver => _upperBound?.Table is { KeyOrder: null } || _refreshes.HasOpenRefresh;

    private bool IsListingDue => _listing?.IsCompleted ?? Environment.TickCount64 >= _nextListing;

    private bool IsReadDue => _pendingTables.Count > 0 && Environment.TickCount64 >= _nextRead;

    /// <summary>Applies a delivered change to the pending chunk. If both rows are null, it is a truncate.</summary>
    /// <param name="before">
    /// The old row, or at least its key; null for an insert, and for an update that keeps the key.
    /// </param>
    /// <param name="after">Null for a delete.</param>
    public void Apply(CapturedTable table, string?[]? before, string?[]? after) =>
        _window?.Chunk?.Apply(table, before, after);

    /// <summary>
    /// Lists the tables, and clears the progress of those that are no longer included. Call it before streaming, so
    /// that no offset moves past their skipped changes while they still count as read.
    /// </summary>
    /// <exception cref="RetriableException">The tables cannot be listed.</exception>
    public async Task StartAsync(CancellationToken cancellation)
    {
        try
        {
            if (settings.HasIncrementalSnapshots)
            {
                UpdatePendingTables(await source.ListAsync(cancellation));
                _nextListing = GetDeadline(source.ListInterval);
            }
        }
        catch (SnapshotDelayedException e)
        {
            throw new RetriableException($"The tables cannot be listed: {e.Message}.", e);
        }
    }

    /// <summary>Restarts a table's snapshot, after changes to the table could not be delivered to its topic.</summary>
    public void Restart(ListedTable table)
    {
        progress.Forget(table);
        _refreshes.Cancel(table);
        // Discard the pending chunk, because it may belong to this table. A chunk of another table is then read again.
        _window = null;
        _upperBound = null;
        _nextListing = 0;
    }

    /// <summary>
    /// Clears the progress of the tables whose changes the stream now skips. A renamed table needs a snapshot even if
    /// it has its name back before the next listing.
    /// </summary>
    /// <returns>Whether there were such tables.</returns>
    public bool ForgetTablesExcept(IEnumerable<ListedTable> streamed)
    {
        var skipped = _listedTables.ExceptBy(streamed.Select(Identify), Identify).ToList();
        skipped.ForEach(Restart);
        _listedTables = [.. _listedTables.Except(skipped)];
        _pendingTables.RemoveAll(skipped.Contains);
        return skipped.Count > 0;

        static (string?, string, string) Identify(ListedTable table) => (table.Schema, table.Name, table.Id);
    }

    /// <summary>Applies a listing of all included tables. Any other table loses its progress.</summary>
    public void UpdatePendingTables(IReadOnlyList<ListedTable> listed)
    {
        ReportNewFiles(listed);
        if (settings.SyncsTables)
        {
            TableSync.CheckTopics(listed, settings);
            progress.MissingTables.Report(listed, context);
        }

        // Put a partly read table first. Otherwise keep the existing order, which has the delayed tables at the end.
        var positions = _pendingTables.Index().ToDictionary(entry => entry.Item, entry => entry.Index);
        _pendingTables = [.. progress.Update(listed).OrderBy(table => positions.GetValueOrDefault(table, -1))
            .OrderBy(table => progress.FindLastKey(table) is null)];
        _listedTables = listed;
        _refreshes.CancelAllExcept(_pendingTables);
        // The stream skips the inserts into a table that is not listed, and they may lie above the bound.
        if (_upperBound is { } bound && !_pendingTables.Contains(bound.Table))
        {
            _upperBound = null;
        }

        if (_pendingTables.Count == 0)
        {
            context.ReportStatus(Subject, null);
        }
    }

    /// <summary>Lists the tables without waiting for the interval, because one of them may have been altered.</summary>
    public void RequestListing() => _nextListing = 0;

    /// <summary>Runs the snapshot steps that are due. Call it between transactions.</summary>
    /// <param name="offset">
    /// The stream's position. The caller must not store a later position until the returned sequence has ended.
    /// </param>
    public async IAsyncEnumerable<SourceRecord> ContinueAsync(
        IReadOnlyDictionary<string, object?> offset, [EnumeratorCancellation] CancellationToken cancellation)
    {
        while (IsDue)
        {
            var reportedProgress = progress.Current;
            await using var rows = RunNextStepAsync(cancellation).GetAsyncEnumerator(cancellation);
            while (await MoveNextOrPostponeAsync(rows))
            {
                var (table, values, _) = rows.Current;
                reportedProgress = progress.Current;
                yield return envelope.CreateChange(
                    table, "r", table.KeyOf(values), before: null, table.RowOf(values), source.SourceOf(table), offset);
            }

            if (_refreshes.TakeStep() is var (topic, step))
            {
                yield return envelope.CreateRefreshStep(topic, step, offset);
            }
            else if (progress.Current != reportedProgress)
            {
                yield return SourceRecord.OfOffset(envelope.Partition, offset);
            }
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _disposing.CancelAsync();
        await ((Task?)_listing ?? Task.CompletedTask).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _disposing.Dispose();
    }

    private async IAsyncEnumerable<SnapshotRow> RunNextStepAsync(
        [EnumeratorCancellation] CancellationToken cancellation)
    {
        if (_window is { BeginsRefresh: true } caughtUp)
        {
            _window = null;
            BeginRefresh(caughtUp.Table);
        }
        else if (_window is { } window)
        {
            _window = null;
            foreach (var row in EmitChunkRows(window))
            {
                yield return row;
            }
        }
        else if (IsListingDue)
        {
            await RefreshTableListAsync(cancellation);
        }
        else if (_refreshes.MustBegin(_pendingTables[0]))
        {
            // Let the stream catch up first. Changes from before the table was altered must not count as refreshed.
            var isClosed = await source.FindHighWatermarkAsync(cancellation);
            _window = new Window(_pendingTables[0], Chunk: null, isClosed) { BeginsRefresh = true };
        }
        else if (_upperBound?.Table != _pendingTables[0])
        {
            await BeginTableAsync(_pendingTables[0], cancellation);
        }
        else if (_pendingTables[0] is { KeyOrder: null } table)
        {
            context.ReportStatus(
                Subject,
                $"Reads the rows of {table} in one piece, because it has no key to page by. Changes wait until then.");
            await foreach (var row in source.ReadAsync(new ChunkQuery(table, MaxRows: null), cancellation))
            {
                yield return row;
            }

            CompleteTable(table);
        }
        else
        {
            await ReadChunkAsync(_pendingTables[0], cancellation);
        }
    }

    /// <summary>
    /// Starts listing the tables in the background, or applies a finished listing. Streaming waits only for the very
    /// first listing, because that one determines which tables count as already read.
    /// </summary>
    private async Task RefreshTableListAsync(CancellationToken cancellation)
    {
        var listing = _listing ??= source.ListAsync(_disposing.Token);
        if (progress.Current is null)
        {
            await ((Task)listing).WaitAsync(cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            cancellation.ThrowIfCancellationRequested();
        }

        if (!listing.IsCompleted)
        {
            return;
        }

        _listing = null;
        _nextListing = GetDeadline(source.ListInterval);
        try
        {
            UpdatePendingTables(await listing);
        }
        catch (SnapshotDelayedException e)
        {
            ReportDelay($"Tables that were added cannot be found: {e.Message}.", e);
        }
    }

    /// <summary>These tables are not read again, because routine maintenance must not start a snapshot.</summary>
    private void ReportNewFiles(IReadOnlyList<ListedTable> listed)
    {
        const string Sentence = "Tables have new files. That is harmless after TRUNCATE, VACUUM FULL or CLUSTER. "
            + "After SET UNLOGGED, the topics lack the changes of that time.";
        var namesByNeedsAlert = listed.Where(MayHaveBeenUnlogged).ToLookup(NeedsRewriteAlert, table => $"{table}");
        if (namesByNeedsAlert[true].Any())
        {
            var names = _rewrittenTables.Add(namesByNeedsAlert[true]);
            context.ReportDataLoss("rewritten tables", $"{Sentence} Tables: {names}.");
        }

        if (namesByNeedsAlert[false].Any())
        {
            context.ReportStatus("logging", $"{Sentence} Tables: {_perhapsUnlogged.Add(namesByNeedsAlert[false])}.");
        }
    }

    private bool MayHaveBeenUnlogged(ListedTable table)
    {
        var wasMaintenance = table.ShowsLoggingPauses && !progress.HasNewColumns(table);
        return table.MayPauseLogging && progress.HasNewFile(table) && !wasMaintenance;
    }

    /// <summary>
    /// Without an index, every TRUNCATE may look like a rewrite. Such a table raises the alert only if a truncation
    /// would raise one too.
    /// </summary>
    private bool NeedsRewriteAlert(ListedTable table)
    {
        var recognizesTruncation = table.KeyOrder is not null || table.ShowsLoggingPauses;
        var isTruncationLoss = settings.Skips("t") && !settings.Skips("d");
        return recognizesTruncation || isTruncationLoss;
    }

    /// <summary>Starts over with all partitions of a table, whose earlier records precede the refresh.</summary>
    private void BeginRefresh(ListedTable table)
    {
        var parts = _listedTables.Where(table.HasSameName).ToList();
        parts.ForEach(progress.Forget);
        _pendingTables = [.. parts.Union(_pendingTables)];
        _upperBound = null;
        _refreshes.Begin(table);
    }

    private async Task BeginTableAsync(ListedTable table, CancellationToken cancellation)
    {
        string?[] end = [];
        if (table.KeyOrder is not null)
        {
            var highest = await source.ReadAsync(new ChunkQuery(table, MaxRows: 1, IsDescending: true), cancellation)
                .ToListAsync(cancellation);
            if (highest is not [var last])
            {
                CompleteTable(table);
                return;
            }

            end = last.Table.KeyValuesOf(last.Values);
        }

        // Let the stream catch up before the first chunk. Changes from before a table rewrite, or to an earlier table
        // with the same name, must not supersede the chunk's rows.
        _window = new Window(table, Chunk: null, await source.FindHighWatermarkAsync(cancellation));
        _upperBound = (table, end);
        ReportCurrentTable(table);
    }

    private async Task ReadChunkAsync(ListedTable table, CancellationToken cancellation)
    {
        var rows = new List<SnapshotRow>();
        var length = 0L;
        await foreach (var row in source.ReadAsync(
            new(table, _chunkRows, progress.FindLastKey(table), _upperBound!.Value.Key), cancellation))
        {
            rows.Add(row);
            length += row.Values.Sum(value => (long)(value?.Length ?? 0));
            if (length >= MaxChunkLength)
            {
                break;
            }
        }

        if (rows.Count == 0)
        {
            CompleteTable(table);
            return;
        }

        // The server sends a query's whole result even if reading stops early. So size the next query to the number of
        // rows that fit into MaxChunkLength.
        _chunkRows = (int)Math.Clamp(MaxChunkLength * rows.Count / Math.Max(length, 1), 1, settings.ChunkRows);
        _failedReads = 0;
        ReportCurrentTable(table);
        _window = new Window(table, new Chunk(rows), await source.FindHighWatermarkAsync(cancellation));
    }

    private IEnumerable<SnapshotRow> EmitChunkRows(Window window)
    {
        if (window.Chunk is null or { IsStale: true })
        {
            yield break;
        }

        foreach (var row in window.Chunk.Rows)
        {
            progress.Advance(window.Table, row.Table.KeyValuesOf(row.Values));
            yield return row;
        }

        progress.Advance(window.Table, window.Chunk.LastKey);
    }

    private void CompleteTable(ListedTable table)
    {
        progress.Complete(table);
        _pendingTables.Remove(table);
        if (!_pendingTables.Exists(table.HasSameName))
        {
            _refreshes.End(table);
        }

        _upperBound = null;
        if (_pendingTables.Count == 0)
        {
            context.ReportStatus(Subject, null);
        }
    }

    private async ValueTask<bool> MoveNextOrPostponeAsync(IAsyncEnumerator<SnapshotRow> rows)
    {
        try
        {
            return await rows.MoveNextAsync();
        }
        catch (SnapshotDelayedException e)
        {
            var table = _pendingTables[0];
            ReportDelay($"The rows of {table} are not read yet: {e.Message}.", e);
            // An offset can hold the progress of only one table, so postpone this table only if it has no progress yet.
            if (progress.FindLastKey(table) is null)
            {
                _pendingTables = [.. _pendingTables.Skip(1), table];
            }

            _failedReads++;
            _nextRead = GetDeadline(new Backoff(FirstRetryDelay, source.ListInterval).GetDelay(_failedReads));
            _nextListing = Math.Min(_nextListing, _nextRead);
            return false;
        }
    }

    private void ReportCurrentTable(ListedTable table) =>
        context.ReportStatus(
            Subject, $"Reads the rows of {table} between the changes. Tables that follow: {_pendingTables.Count - 1}.");

    private void ReportDelay(string sentence, SnapshotDelayedException delay)
    {
        if (delay.NeedsUser)
        {
            context.ReportFailure(Subject, sentence);
        }
        else
        {
            context.ReportStatus(Subject, sentence);
        }
    }

    private static long GetDeadline(TimeSpan delay) => Environment.TickCount64 + (long)delay.TotalMilliseconds;

    /// <summary>The stretch of the log between a chunk's low and high watermarks.</summary>
    /// <param name="Chunk">Null before the first chunk of a table.</param>
    /// <param name="IsClosed">Whether the changes have reached the high watermark.</param>
    private sealed record Window(ListedTable Table, Chunk? Chunk, Func<bool> IsClosed)
    {
        public bool BeginsRefresh { get; init; }
    }
}
