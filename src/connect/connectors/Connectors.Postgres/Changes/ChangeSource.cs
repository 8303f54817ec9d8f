using System.Runtime.CompilerServices;
using Npgsql;
using Npgsql.Replication;

namespace Milena.Connectors.Postgres;

/// <summary>
/// Reads a snapshot of the existing rows, if configured, and then their changes. After a failure it continues after the
/// last record that it returned.
/// </summary>
/// <param name="position">Where an earlier run has left off; null for the first one.</param>
internal sealed class ChangeSource(
    Server server, CaptureSettings settings, ISourceTaskContext context, SnapshotProgress progress, Position? position)
    : IChangeSource
{
    private readonly TableCatalog _catalog = new(server, settings);
    private readonly Envelope _envelope = new(settings);
    private readonly UnreadTables _unreadTables = new(server, settings, context);
    private readonly RemovedRowNotes _removedRowNotes = new(settings, context);
    private Position? _position = position;
    private LogicalReplicationConnection? _replication;
    private ChangeStream? _stream;

    /// <summary>The progress in the last record's offset. The task adds it to idle offsets too.</summary>
    private SnapshotProgress.Stored? _returnedProgress = progress.Current;

    /// <summary>
    /// The earlier position from which changes are replayed after a repeated snapshot, or null to stream from the
    /// snapshot's position.
    /// </summary>
    private Position? _replayFrom;

    /// <summary>Whether the snapshot is followed by all changes since an earlier offset.</summary>
    private bool _isRepeatedSnapshot;
    private bool _hasSnapshot;
    private Position? _lastIdlePosition;
    private ulong _confirmedLsn;

    /// <summary>
    /// The slot's position when it was last found or created. Nothing older is confirmed, because some servers would
    /// move the slot back.
    /// </summary>
    private ulong _slotStartLsn;

    private IReadOnlyDictionary<string, object?> Partition => _envelope.Partition;

    /// <summary>Whether the server sends changes.</summary>
    public bool IsConnected => _replication is not null;

    /// <summary>Whether a new connection would continue the stream, and repeat no rows of a snapshot.</summary>
    public bool CanSuspend =>
        StreamsChanges && !IsInitialSnapshotPending && _stream is not { WouldRepeatSnapshot: true };

    /// <summary>
    /// Whether changes are streamed. A preview never streams, because it must not leave a slot or publication on the
    /// server.
    /// </summary>
    private bool StreamsChanges => settings.Snapshot != "initial_only" && !context.IsPreview;

    private bool IsInitialSnapshotPending => _position is null or { IsComplete: false };

    /// <inheritdoc cref="ChangeStream.IsWithinChange"/>
    public bool IsWithinChange => _stream is { IsWithinChange: true };

    /// <summary>Reads the records. The sequence ends only if changes are not read.</summary>
    public async IAsyncEnumerable<SourceRecord> ReadAsync([EnumeratorCancellation] CancellationToken cancellation)
    {
        await foreach (var record in ReadSnapshotAndChangesAsync(cancellation))
        {
            _returnedProgress = progress.Current;
            yield return record;
        }
    }

    private async IAsyncEnumerable<SourceRecord> ReadSnapshotAndChangesAsync(
        [EnumeratorCancellation] CancellationToken cancellation)
    {
        _position = _stream?.Position ?? _position;
        _stream = null;
        await using (var connection = await server.OpenAsync(cancellation))
        {
            if (await PrepareSlotAsync(connection, cancellation))
            {
                var snapshot = new Snapshot(server, settings, _catalog, _envelope, context, progress);
                var publication = StreamsChanges ? settings.Publication : null;
                var tables = await snapshot.ListAsync(connection, publication, _isRepeatedSnapshot, cancellation);
                // Store the snapshot's position first: the slot now belongs to this snapshot, and an older offset would
                // hide missed changes.
                yield return SourceRecord.OfOffset(Partition, _position!.ToOffset());
                await foreach (var record in snapshot.ReadAsync(
                    connection, tables, StreamsChanges, _position!, cancellation))
                {
                    yield return record;
                }

                _hasSnapshot = true;
                _position = _replayFrom ?? _position! with { IsComplete = true };

                // The slot had no reader during the snapshot. If another connector has advanced it, the server would
                // silently omit those changes. Fail, so that the next poll detects the gap.
                if (StreamsChanges
                    && (await Slots.FindAsync(connection, settings.Slot, cancellation))?.Confirmed > _position!.Commit)
                {
                    throw new RetriableException(
                        $"The replication slot {settings.Slot} has got another reader while rows were read.");
                }
            }
        }

        if (!StreamsChanges)
        {
            yield break;
        }

        // A snapshot may have skipped altered tables without returning a row. An idle offset would count them as read.
        if (progress.Current != _returnedProgress)
        {
            yield return SourceRecord.OfOffset(Partition, _position!.ToOffset());
        }

        _replication = await server.OpenReplicationAsync(cancellation);
        _stream = new ChangeStream(
            server, settings, _catalog, _envelope, context, progress, _removedRowNotes, _position!);
        using var watchCancellation = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var watchTask = _unreadTables.WatchAsync(watchCancellation.Token);
        try
        {
            await foreach (var record in _stream.ReadAsync(_replication, cancellation))
            {
                yield return record;
            }
        }
        finally
        {
            await watchCancellation.CancelAsync();
            await watchTask;
        }
    }

    /// <summary>
    /// Returns the offset at which the stream is idle, or null if it is busy or that offset was already returned.
    /// </summary>
    public IReadOnlyDictionary<string, object?>? FindRest()
    {
        if (_replication is not { LastReceivedLsn: var received })
        {
            return null;
        }

        var idlePosition = _stream?.Advance((ulong)received);
        if (idlePosition is null || idlePosition == _lastIdlePosition)
        {
            return null;
        }

        _lastIdlePosition = idlePosition;
        return idlePosition.ToOffset();
    }

    public async Task RunAsync(string statement, CancellationToken cancellation)
    {
        await using var connection = await server.OpenAsync(cancellation);
        await Slots.RunAsync(connection, statement, cancellation);
    }

    public bool IsServerError(Exception error) => Server.IsServerError(error);

    public ConnectException Explain(Exception error) => server.Explain(error, IsConnected);

    /// <summary>
    /// Records that the worker has stored this position, so the server may discard the WAL before it.
    /// </summary>
    public void OnOffsetStored(Position stored) => _confirmedLsn = Math.Max(_confirmedLsn, stored.Commit);

    /// <summary>Passes the confirmed position to the connection, which sends it to the server periodically.</summary>
    public void Confirm()
    {
        if (_confirmedLsn > _slotStartLsn)
        {
            _replication?.SetReplicationStatus(new(_confirmedLsn));
        }
    }

    /// <summary>Closes the connection. Reading must have stopped before.</summary>
    public async ValueTask DisposeAsync()
    {
        if (_replication is { } connection)
        {
            _replication = null;
            await connection.DisposeAsync();
        }
    }

    /// <summary>Reports on the slot and the publication until cancelled. Call it while nothing is read.</summary>
    public Task WatchServerAsync(CancellationToken cancellation) => _unreadTables.WatchAsync(cancellation);

    public async Task DropSlotAsync(CancellationToken cancellation)
    {
        await using var connection = await server.OpenReplicationAsync(cancellation);
        await connection.DropReplicationSlot(settings.Slot, wait: true, cancellation);
    }

    /// <summary>Makes sure that the server keeps its log for this connector from here on.</summary>
    /// <returns>Whether a snapshot must be read. The connection is then in the snapshot's transaction.</returns>
    private async Task<bool> PrepareSlotAsync(NpgsqlConnection connection, CancellationToken cancellation)
    {
        _replayFrom = null;
        _isRepeatedSnapshot = false;
        var end = await Slots.FindEndOfLogAsync(connection, cancellation);
        if (!StreamsChanges)
        {
            await _unreadTables.ReportAsync(connection, publication: null, cancellation);
            if (IsInitialSnapshotPending)
            {
                _position = new Position(end, end, IsSnapshot: true, IsComplete: false);
                await Snapshot.BeginAsync(connection, exported: null, cancellation);
                return true;
            }

            return false;
        }

        await Slots.EnsurePublicationAsync(connection, settings, _catalog, cancellation);
        await _unreadTables.ReportAsync(connection, settings.Publication, cancellation);
        var slot = await Slots.FindAsync(connection, settings.Slot, cancellation);
        if (slot is { IsActive: true })
        {
            // The reader may be an earlier connection of this task, whose loss the server has not noticed yet.
            throw new RetriableException(
                $"The replication slot {settings.Slot} has another reader. Each connector needs a {CaptureConfig.Slot} of its own.");
        }

        if (_position is { LeadsSlot: true } current && slot?.Confirmed > current.Commit)
        {
            await AdoptNewerStoredOffsetAsync(current, cancellation);
        }

        var gapReason = IsInitialSnapshotPending ? null : FindGap(slot, _position!, end);
        if (gapReason is not null && settings.Snapshot is not ("when_needed" or "always") && !settings.DropsSlot)
        {
            throw new ConnectException(
                $"Changes are missed: {gapReason}. {ChangeConfig.Snapshot}=when_needed reads all rows again; so does a connector whose "
                + "offsets were deleted.");
        }

        // Debezium's slot may be ahead of its offset. There is nothing to read in between, so skip to the slot.
        if (gapReason is null && !IsInitialSnapshotPending)
        {
            _position = _position!.Advance(slot!.Confirmed) with { LeadsSlot = true };
        }

        var startsOver = IsInitialSnapshotPending || gapReason is not null;
        var needsSnapshot = settings.Snapshot switch
        {
            "no_data" or "never" => false,
            "always" => startsOver || !_hasSnapshot,
            _ => startsOver,
        };
        _slotStartLsn = slot?.Confirmed ?? 0;
        if (gapReason is not null)
        {
            // Forget the confirmed position of a log that is gone: the new log may be at a lower position.
            _confirmedLsn = 0;
        }

        if (slot is { IsLost: true })
        {
            await Slots.DropAsync(connection, settings.Slot, cancellation);
            slot = null;
        }

        if (slot is null)
        {
            await CreateSlotAsync(connection, needsSnapshot, cancellation);
        }
        else if (needsSnapshot || _position is null || gapReason is not null)
        {
            // Replay the changes since the earlier position after the snapshot, so that rows deleted meanwhile are also
            // deleted in the topics.
            _replayFrom = startsOver ? null : _position;
            _isRepeatedSnapshot = gapReason is null;
            var start = _replayFrom?.Commit ?? slot.Confirmed;
            _position = new Position(start, start, IsSnapshot: needsSnapshot, IsComplete: !needsSnapshot);
            if (needsSnapshot)
            {
                await Snapshot.WaitForWritersAsync(connection, context, cancellation);
                await Snapshot.BeginAsync(connection, exported: null, cancellation);
            }
        }

        return needsSnapshot;
    }

    /// <summary>
    /// Rereads the stored offset. An earlier instance of this task, on a partitioned node, may have advanced it since
    /// this one started.
    /// </summary>
    private async Task AdoptNewerStoredOffsetAsync(Position current, CancellationToken cancellation)
    {
        if (await context.FindOffsetAsync(Partition, cancellation) is not { Count: > 0 } offset)
        {
            return;
        }

        var stored = Position.Read(offset);
        if (stored.Commit > current.Commit)
        {
            _position = stored;
        }
    }

    /// <returns>Why the server cannot send all changes since a position; null if it can.</returns>
    private string? FindGap(Slot? slot, Position from, ulong endOfLog)
    {
        if (slot is null)
        {
            return $"the replication slot {settings.Slot} is gone";
        }

        if (slot.IsLost)
        {
            return $"the server has removed a part of its log that the replication slot {settings.Slot} needs";
        }

        if (from.Commit > endOfLog)
        {
            return "the log of the server ends before them, as after a restored backup";
        }

        if (from.LeadsSlot && slot.Confirmed > from.Commit)
        {
            return $"the replication slot {settings.Slot} has gone on without this connector: another one has read it, or it was recreated. "
                + $"Each connector needs a {CaptureConfig.Slot} of its own. If pg_upgrade has moved the slot, nothing "
                + "is missed: stop the connector, set its offset to {\"lsn\": 1}, and resume it";
        }

        return null;
    }

    private async Task CreateSlotAsync(NpgsqlConnection connection, bool needsSnapshot, CancellationToken cancellation)
    {
        // The snapshot that the slot exports stays valid only until this connection does something else.
        await using var replication = await server.OpenReplicationAsync(cancellation);
        var mode = needsSnapshot ? LogicalSlotSnapshotInitMode.Export : LogicalSlotSnapshotInitMode.NoExport;
        var created = await replication.CreatePgOutputReplicationSlot(
            settings.Slot, slotSnapshotInitMode: mode, cancellationToken: cancellation);
        _slotStartLsn = (ulong)created.ConsistentPoint;
        _position = new Position(_slotStartLsn, _slotStartLsn, IsSnapshot: needsSnapshot, IsComplete: !needsSnapshot);
        if (needsSnapshot)
        {
            await Snapshot.BeginAsync(connection, created.SnapshotName, cancellation);
        }
    }
}
