using System.Runtime.CompilerServices;
using Milena.Connect.Api;
using Npgsql;
using Npgsql.Replication;
using Npgsql.Replication.PgOutput;

namespace Milena.Connectors.Postgres;

/// <summary>Reads the rows that are there, where that is wanted, and then what becomes of them. After a failure it goes on behind the last record that it gave.</summary>
/// <param name="position">Where an earlier run has left off; null for the first one.</param>
internal sealed class ChangeSource(Server server, CaptureSettings settings, ISourceTaskContext context, Position? position) : IAsyncDisposable
{
    private readonly TableCatalog _catalog = new(server, settings);
    private readonly Envelope _envelope = new(settings);
    private Position? _position = position;
    private LogicalReplicationConnection? _replication;
    private ChangeStream? _stream;

    /// <summary>Where changes go on behind rows that are read again; null for right behind the rows.</summary>
    private Position? _behind;
    private bool _hasSnapshot;
    private ulong _confirmed;

    /// <summary>Where the slot was when it was last found or created. Some servers would take it back from there.</summary>
    private ulong _start;

    public IReadOnlyDictionary<string, object?> Partition => _envelope.Partition;

    /// <summary>Whether the server sends changes.</summary>
    public bool IsConnected => _replication is not null;

    /// <summary>A preview leaves nothing behind on the server.</summary>
    private bool HasChanges => settings.Snapshot != "initial_only" && !context.IsPreview;

    private bool IsBeginning => _position is null or { IsComplete: false };

    /// <inheritdoc cref="ChangeStream.IsWithinChange"/>
    public bool IsWithinChange => _stream is { IsWithinChange: true };

    /// <summary>Ends only where changes are not wanted.</summary>
    public async IAsyncEnumerable<SourceRecord> ReadAsync([EnumeratorCancellation] CancellationToken cancellation)
    {
        _position = _stream?.Position ?? _position;
        _stream = null;
        await using (var connection = await server.OpenAsync(cancellation))
        {
            if (await PrepareAsync(connection, cancellation))
            {
                // From now on the slot is that of these rows: an offset from before them would hide what is missed.
                yield return SourceRecord.OfOffset(Partition, _position!.ToOffset());
                var publication = HasChanges ? settings.Publication : null;
                await foreach (var record in new Snapshot(settings, _catalog, _envelope, context).ReadAsync(connection, publication, _position!, cancellation))
                {
                    yield return record;
                }

                (_hasSnapshot, _position) = (true, _behind ?? _position! with { IsComplete = true });
                // The slot had no reader meanwhile. What another connector has taken from it, the server would leave out in silence; the next poll finds that it is missed.
                if (HasChanges && (await Slots.FindAsync(connection, settings.Slot, cancellation))?.Confirmed > _position!.Commit)
                {
                    throw new RetriableException($"The replication slot {settings.Slot} has got another reader while rows were read.");
                }
            }
        }

        if (!HasChanges)
        {
            yield break;
        }

        _replication = await server.OpenReplicationAsync(cancellation);
        _stream = new ChangeStream(settings, _catalog, _envelope, _position!);
        await foreach (var record in _stream.ReadAsync(_replication, cancellation))
        {
            yield return record;
        }
    }

    /// <summary>Where all is read that the server has sent; null while more of a transaction follows.</summary>
    public Position? FindRest() => _replication is { LastReceivedLsn: var received } ? _stream?.Advance((ulong)received) : null;

    /// <summary>An offset with this position is stored: the server may forget what comes before it.</summary>
    public void NoteStored(Position stored) => _confirmed = Math.Max(_confirmed, stored.Commit);

    /// <summary>Tells the connection what the server may forget. It sends that now and then.</summary>
    public void Confirm()
    {
        if (_confirmed > _start)
        {
            _replication?.SetReplicationStatus(new(_confirmed));
        }
    }

    /// <summary>Ends the connection. Nothing may be reading any more.</summary>
    public async ValueTask DisposeAsync()
    {
        if (_replication is { } connection)
        {
            _replication = null;
            await connection.DisposeAsync();
        }
    }

    public async Task DropSlotAsync(CancellationToken cancellation)
    {
        await using var connection = await server.OpenReplicationAsync(cancellation);
        await connection.DropReplicationSlot(settings.Slot, wait: true, cancellation);
    }

    /// <summary>Makes sure that the server keeps its log for this connector from here on.</summary>
    /// <returns>Whether the rows are to be read: the connection is in a transaction for that then.</returns>
    private async Task<bool> PrepareAsync(NpgsqlConnection connection, CancellationToken cancellation)
    {
        _behind = null;
        var end = await Slots.FindEndOfLogAsync(connection, cancellation);
        if (!HasChanges)
        {
            await TellUnusedAsync(connection, null, cancellation);
            if (IsBeginning)
            {
                _position = new Position(end, end, IsSnapshot: true, IsComplete: false);
                await Snapshot.BeginAsync(connection, null, cancellation);
                return true;
            }

            return false;
        }

        await Slots.EnsurePublicationAsync(connection, settings, _catalog, cancellation);
        await TellUnusedAsync(connection, settings.Publication, cancellation);
        var slot = await Slots.FindAsync(connection, settings.Slot, cancellation);
        if (slot is { IsActive: true })
        {
            // That may be an earlier connection of this task, which the server has not noticed to be broken.
            throw new RetriableException($"The replication slot {settings.Slot} has another reader. Each connector needs a {CaptureConfig.Slot} of its own.");
        }

        if (_position is { LeadsSlot: true } ours && slot?.Confirmed > ours.Commit
            && await context.FindOffsetAsync(Partition, cancellation) is { Count: > 0 } stored && Position.Read(stored) is var newest && newest.Commit > ours.Commit)
        {
            // An earlier run has gone on since this one began, on a node that was cut off from the others.
            _position = newest;
        }

        var missed = IsBeginning ? null
            : slot is null ? $"the replication slot {settings.Slot} is gone"
            : slot.IsLost ? $"the server has removed a part of its log that the replication slot {settings.Slot} needs"
            : _position!.Commit > end ? "the log of the server ends before them, as after a restored backup"
            : _position.LeadsSlot && slot.Confirmed > _position.Commit ? $"the replication slot {settings.Slot} has gone on without this connector: another one has read it, or it was created anew. Each connector needs a {CaptureConfig.Slot} of its own"
            : null;
        if (missed is not null && settings.Snapshot is not ("when_needed" or "always") && !settings.DropsSlot)
        {
            throw new ConnectException($"Changes are missed: {missed}. {CaptureConfig.Snapshot}=when_needed reads all rows again; so does a connector whose offsets were deleted.");
        }

        // Debezium's slot may be ahead of its offset: there is nothing to read in between.
        _position = missed is null && !IsBeginning ? _position!.Advance(slot!.Confirmed) with { LeadsSlot = true } : _position;
        var reads = settings.Snapshot is not ("no_data" or "never") && (IsBeginning || missed is not null || (settings.Snapshot == "always" && !_hasSnapshot));
        _start = slot?.Confirmed ?? 0;
        // What was stored of a log that is gone says nothing of the new one, which may be behind it.
        _confirmed = missed is null ? _confirmed : 0;
        if (slot is { IsLost: true })
        {
            await Slots.DropAsync(connection, settings.Slot, cancellation);
            slot = null;
        }

        if (slot is null)
        {
            // The snapshot that the slot exports lives until this connection does something else.
            await using var replication = await server.OpenReplicationAsync(cancellation);
            var created = await replication.CreatePgOutputReplicationSlot(
                settings.Slot, slotSnapshotInitMode: reads ? LogicalSlotSnapshotInitMode.Export : LogicalSlotSnapshotInitMode.NoExport, cancellationToken: cancellation);
            _start = (ulong)created.ConsistentPoint;
            _position = new Position(_start, _start, IsSnapshot: reads, IsComplete: !reads);
            if (reads)
            {
                await Snapshot.BeginAsync(connection, created.SnapshotName, cancellation);
            }
        }
        else if (reads || _position is null || missed is not null)
        {
            // Changes since an earlier snapshot come after the rows: what was deleted meanwhile is not left in the topics.
            _behind = IsBeginning || missed is not null ? null : _position;
            var start = _behind?.Commit ?? slot.Confirmed;
            _position = new Position(start, start, IsSnapshot: reads, IsComplete: !reads);
            if (reads)
            {
                await Snapshot.BeginAsync(connection, null, cancellation);
            }
        }

        return reads;
    }

    private async Task TellUnusedAsync(NpgsqlConnection connection, string? publication, CancellationToken cancellation)
    {
        var unused = settings.FindUnused(await _catalog.ListAsync(connection, publication, cancellation));
        context.Tell("tables", unused.Count == 0 ? null : $"Nothing is read for {string.Join(", ", unused)}: {(publication is null ? "the database" : $"the publication {publication}")} had no such table when the connector looked.");
    }
}
