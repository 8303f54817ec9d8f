using System.Runtime.CompilerServices;
using Microsoft.Data.SqlClient;
using Milena.Connect.Common;

namespace Milena.Connectors.SqlServer;

/// <summary>
/// Reads a snapshot of the existing rows, if configured, and then their changes. After a failure it continues after the
/// last record that it returned.
/// </summary>
/// <param name="position">Where an earlier run has left off; null for the first one.</param>
internal sealed class ChangeSource(
    OpenSession open,
    SqlServerSettings settings,
    ISourceTaskContext context,
    SnapshotProgress progress,
    Position? position) : IChangeSource
{
    /// <summary>The maximum number of uncaptured tables that the status lists by name.</summary>
    private const int MaxListedTables = 10;

    private readonly Envelope _envelope = new(settings);
    private readonly CaptureWarnings _warnings = new(context, TimeProvider.System);
    private Position? _position = position;
    private ChangeStream? _stream;
    private Position? _lastIdlePosition;
    private bool _hasSnapshot;
    private Captures? _reported;

    public bool IsConnected => _stream is { HasBegun: true };

    public bool IsWithinChange => _stream is { IsWithinChange: true };

    private MissedChanges MissedChangesHandler => new(settings, context, forget: ForgetPosition);

    public IAsyncEnumerable<SourceRecord> ReadAsync(CancellationToken cancellation) =>
        MissedChangesHandler.WatchAsync(ReadSnapshotAndChangesAsync(cancellation), findReason: null, cancellation);

    /// <summary>
    /// Returns the offset at which the stream is idle, or null if it is busy or that offset was already returned.
    /// </summary>
    public IReadOnlyDictionary<string, object?>? FindRest()
    {
        if (_stream?.IdlePosition is not { } idlePosition || ReferenceEquals(idlePosition, _lastIdlePosition))
        {
            return null;
        }

        _lastIdlePosition = idlePosition;
        return idlePosition.ToOffset();
    }

    public async Task RunAsync(string statement, CancellationToken cancellation)
    {
        await using var session = await open(settings.Connection, cancellation);
        await session.ReadAsync(statement, [], cancellation).CountAsync(cancellation);
    }

    public bool IsServerError(Exception error) => error is SqlException;

    /// <remarks>
    /// A missing table is retriable: it may have been dropped after the catalog was read, and the retry reads the
    /// catalog again.
    /// </remarks>
    public ConnectException Explain(Exception error)
    {
        var message = $"SQL Server at {settings.Connection.DataSource}/{settings.NamedDatabase}: {error.Message}";
        if (SqlExceptions.IsTransient(error) || error is SqlException { Number: SqlServerErrors.InvalidObjectName })
        {
            return new RetriableException(message, error);
        }

        return new ConnectException(message, error);
    }

    /// <summary>
    /// Saves the position. The connection is closed when the enumeration of <see cref="ReadAsync"/> ends.
    /// </summary>
    public ValueTask DisposeAsync()
    {
        _position = _stream?.Position ?? _position;
        _stream = null;
        return ValueTask.CompletedTask;
    }

    private void ForgetPosition()
    {
        _position = null;
        _stream = null;
    }

    private bool NeedsSnapshot()
    {
        var isInitialSnapshotPending = _position is null or { IsInSnapshot: true };
        return settings.Snapshot switch
        {
            "no_data" or "schema_only" => false,
            "always" => isInitialSnapshotPending || !_hasSnapshot,
            _ => isInitialSnapshotPending,
        };
    }

    private async IAsyncEnumerable<SourceRecord> ReadSnapshotAndChangesAsync(
        [EnumeratorCancellation] CancellationToken cancellation)
    {
        await using var session = await open(settings.Connection, cancellation);
        var catalog = new Catalog(session, settings);
        await catalog.CheckEnabledAsync(cancellation);
        var (end, _) = await catalog.FindEndAsync(cancellation);
        var captures = await catalog.ListAsync(cancellation);
        ReportUnreadTables(captures);
        var streamStart = new Position(end) { Tables = Coverage.TablesAt(captures, end) };
        if (NeedsSnapshot())
        {
            // Replay the changes since an earlier position after the snapshot, so that rows deleted meanwhile are also
            // deleted in the topics.
            if (_position is { } earlier)
            {
                if (await ChangeStream.FindGapAsync(catalog, captures, earlier, cancellation) is null)
                {
                    streamStart = earlier with { IsInSnapshot = false };
                }
                else
                {
                    MissedChangesHandler.Report("the change tables do not continue at the offset");
                }
            }

            // A table that is altered during the snapshot is later compared with this state.
            await _warnings.CheckDefinitionsAsync(catalog, captures, cancellation);
            progress.Reset(ChunkSource.GetStartedInstances(captures).Select(ChunkSource.ToListedTable));
            // Store the position before the first row. After a crash, changes to the rows that were already delivered
            // must be replayed from this position.
            _position = streamStart with { IsInSnapshot = true };
            yield return SourceRecord.OfOffset(_envelope.Partition, _position.ToOffset());
            var snapshot = new Snapshot(session, catalog, settings, _envelope, context);
            await foreach (var record in snapshot.ReadAsync(captures, streamStart, cancellation))
            {
                yield return record;
            }

            _hasSnapshot = true;
            _position = streamStart;
        }

        if (settings.Snapshot == "initial_only" || context.IsPreview)
        {
            yield break;
        }

        _position = (_position ?? streamStart) with { IsInSnapshot = false };
        await using var chunks = new ChunkSource(open, settings, _envelope, delivered: () => _stream!.Position.Commit);
        await using var incremental = new IncrementalSnapshot(settings, _envelope, context, progress, chunks);
        if (settings.HasIncrementalSnapshots)
        {
            // No offset may pass the changes of an excluded table while that table counts as read.
            incremental.UpdatePendingTables(await chunks.ListAsync(catalog, cancellation));
        }

        yield return SourceRecord.OfOffset(_envelope.Partition, _position.ToOffset());
        _stream = new ChangeStream(
            session, catalog, settings, _envelope, incremental, _position, _warnings, ReportUnreadTables);
        await foreach (var record in _stream.ReadAsync(cancellation))
        {
            yield return record;
        }
    }

    private void ReportUnreadTables(Captures captures)
    {
        if (_reported is not null
            && _reported.Uncaptured.SequenceEqual(captures.Uncaptured)
            && _reported.Instances.Count == captures.Instances.Count)
        {
            return;
        }

        _reported = captures;
        var tables = captures.Instances.Select(instance => instance.Table).Concat(captures.Uncaptured);
        var unused = settings.FindUnused([.. tables.Select(table => (table.Schema, table.Name))]);
        var warning = unused.Count == 0
            ? null
            : $"No table that the user may read matches {string.Join(", ", unused)}.";
        context.ReportStatus("tables", warning);
        context.ReportStatus("capture", DescribeUncaptured(captures.Uncaptured));
    }

    private static string? DescribeUncaptured(IReadOnlyList<SourceTable> tables)
    {
        if (tables.Count == 0)
        {
            return null;
        }

        var names = string.Join(", ", tables.Take(MaxListedTables));
        var ending = tables.Count > MaxListedTables ? $" and {tables.Count - MaxListedTables} more." : ".";
        return $"These tables are not read, because sys.sp_cdc_enable_table was not run for them: {names}{ending}";
    }
}
