using Milena.Metadata.Quorum;
using Milena.Metadata.Snapshots;
using Milena.Protocol;

namespace Milena.Broker.Tests.Simulation;

/// <summary>
/// A replica that drives the state machine as the runtime does, on a simulated disk with latency and crashes.
/// </summary>
internal sealed class SimulatedNode
{
    private readonly SimulatedCluster _cluster;
    private readonly VoterSet _configured;
    private long _nextTickMs = long.MaxValue;
    private bool _isSyncing;
    private bool _isWritingElection;
    private (long Version, ElectionState State)? _electionToWrite;
    private (SnapshotId Id, List<byte> Bytes)? _partialSnapshot;

    public SimulatedNode(SimulatedCluster cluster, int id, VoterSet configured)
    {
        _cluster = cluster;
        _configured = configured;
        Identity = IdentityOf(id);
    }

    public QuorumIdentity Identity { get; }

    public int Id => Identity.Key.Id;

    public SimulatedDisk Disk { get; } = new();

    /// <summary>Null while the node is down.</summary>
    public QuorumMachine? Machine { get; private set; }

    public int Incarnation { get; private set; }

    /// <summary>What this replica's listener has received: a snapshot, then batch after batch.</summary>
    public List<Batch> Image { get; private set; } = [];

    /// <summary>Counts how often the image was replaced.</summary>
    public int ImageGeneration { get; private set; }

    /// <summary>The number of times that a snapshot from the leader replaced the log.</summary>
    public int SnapshotsInstalled { get; private set; }

    /// <summary>The longest that a sync takes.</summary>
    public int DiskMs { get; set; } = 3;

    public bool WasDamaged { get; private set; }

    public bool IsLeader => Machine?.Role == QuorumRole.Leader;

    public static QuorumIdentity IdentityOf(int id) =>
        new("simulated", new ReplicaKey(id, new Guid(id, 1, 1, 0, 0, 0, 0, 0, 0, 0, 0)),
        [
            new QuorumEndpoint("QUORUM", $"node-{id}", (ushort)id),
        ]);

    public void Start()
    {
        Incarnation++;
        _isSyncing = false;
        _isWritingElection = false;
        _electionToWrite = null;
        _partialSnapshot = null;
        _nextTickMs = long.MaxValue;
        var lost = Disk.FindLostExtent();
        Disk.Restore();
        var outline = BuildLogOutline();
        outline.Require(lost);
        Disk.Extent = outline.ExtentOf(Identity.Key);
        ReplaceImage(Disk.NewestSnapshot);
        Machine = new QuorumMachine(
            Identity, _cluster.Settings, outline, Disk.DurableElection, _cluster.Bootstrap,
            new Random(_cluster.Random.Next()), _cluster.Clock.NowMs);
        _cluster.Trace($"{this} starts, epoch {Machine.Epoch}, end {outline.EndOffset}, voters {outline.Voters}");
        Apply(machine => machine.Tick(_cluster.Clock.NowMs));
    }

    public void Crash()
    {
        _cluster.Trace($"{this} crashes");
        Machine = null;
        Incarnation++;
        Disk.Crash(_cluster.Random);
    }

    public void Damage()
    {
        if (Machine is not null)
        {
            Crash();
        }

        Disk.Damage(_cluster.Random);
        WasDamaged = true;
        _cluster.Trace($"{this} is damaged, and keeps {Disk.Log.Count} batches");
    }

    /// <summary>Writes a snapshot of the committed batches, which becomes durable after a delay.</summary>
    public void WriteSnapshot()
    {
        var committed = Disk.Log.TakeWhile(batch => batch.EndOffset <= Machine!.HighWatermark).ToList();
        if (committed.Count > 0 && committed[^1].EndOffset > (Disk.NewestSnapshot?.Id.EndOffset ?? 0))
        {
            var snapshot = SimulatedSnapshot.Of(committed, Machine!.Log.VotersAt(committed[^1].EndOffset - 1));
            Schedule(_cluster.Random.Next(DiskMs + 1), () =>
            {
                _cluster.Trace($"{this} wrote a snapshot up to {snapshot.Id.EndOffset}");
                Disk.Freeze(snapshot);
                Apply(machine => machine.SnapshotWritten(snapshot.Id));
            });
        }
    }

    /// <summary>Releases the log below one of the snapshots.</summary>
    public void ApplyRetention()
    {
        var candidates = Disk.Snapshots.Where(snapshot => snapshot.Id.EndOffset > Disk.StartOffset).ToList();
        if (candidates.Count > 0 && Machine!.MayCutLog)
        {
            var first = candidates[_cluster.Random.Next(candidates.Count)];
            _cluster.Trace($"{this} lets go of what is below {first.Id.EndOffset}");
            Disk.CutBelow(first);
            Apply(machine => machine.LogCut(first.Id));
        }
    }

    /// <summary>Applies an input to the state machine, and performs its outputs.</summary>
    public void Apply(Action<QuorumMachine> input)
    {
        input(Machine!);
        foreach (var output in Machine!.Drain())
        {
            Perform(output);
        }

        SyncIfNeeded();
        WriteElectionIfNeeded();
        var deadline = Machine.NextDeadlineMs;
        if (deadline < _nextTickMs)
        {
            _nextTickMs = deadline;
            Schedule(deadline - _cluster.Clock.NowMs, () =>
            {
                if (_nextTickMs <= _cluster.Clock.NowMs)
                {
                    _nextTickMs = long.MaxValue;
                    Apply(machine => machine.Tick(_cluster.Clock.NowMs));
                }
            });
        }
    }

    public override string ToString() =>
        Machine is null ? $"node {Id} (down)" : $"node {Id} ({Machine.Role}, epoch {Machine.Epoch})";

    private void Perform(QuorumOutput output)
    {
        switch (output)
        {
            case QuorumOutput.Send send:
                _cluster.Observe(this, send);
                _cluster.Request(this, send);
                break;
            case QuorumOutput.Respond response:
                _cluster.Respond(this, response.RequestId, response.Response);
                break;
            case QuorumOutput.RespondWithRecords response:
                response.Response.Responses[0].Partitions[0].Records = new Records(
                    Disk.Read(response.FromOffset, response.MaxBytes));
                _cluster.Respond(this, response.RequestId, response.Response);
                break;
            case QuorumOutput.RespondWithSnapshot response:
                var asked = Disk.Find(response.Snapshot);
                _cluster.Respond(
                    this,
                    response.RequestId,
                    response.Fill(asked?.Size, asked?.Read(response.Position, response.MaxBytes) ?? []));
                break;
            case QuorumOutput.BeginSnapshot begin:
                _cluster.Trace($"{this} fetches the snapshot up to {begin.Snapshot.EndOffset}");
                _partialSnapshot = (begin.Snapshot, []);
                break;
            case QuorumOutput.AppendSnapshotPiece append:
                _partialSnapshot!.Value.Bytes.AddRange(append.Piece.Span);
                break;
            case QuorumOutput.DropSnapshot:
                _partialSnapshot = null;
                break;
            case QuorumOutput.FreezeSnapshot:
                FreezeFetchedSnapshot();
                break;
            case QuorumOutput.ReplaceLog replace:
                _cluster.Trace($"{this} goes on from the snapshot up to {replace.Snapshot.EndOffset}");
                SnapshotsInstalled++;
                WriteExtentBeforeTruncation();
                Disk.ResetTo(Disk.Find(replace.Snapshot)!);
                ReplaceImage(Disk.NewestSnapshot);
                break;
            case QuorumOutput.Append append:
                Disk.Append(append.Batches);
                break;
            case QuorumOutput.Truncate truncate:
                _cluster.Trace($"{this} truncates to {truncate.Offset}");
                WriteExtentBeforeTruncation();
                Disk.Truncate(truncate.Offset);
                break;
            case QuorumOutput.WriteElectionState write:
                _electionToWrite = (write.Version, write.State);
                break;
            case QuorumOutput.HighWatermarkMoved moved:
                _cluster.Trace($"{this} high watermark {moved.Offset}");
                Image.AddRange(Disk.Log.Skip(Image.Count).TakeWhile(batch => batch.EndOffset <= moved.Offset));
                _cluster.OnHighWatermarkMoved(this);
                break;
            case QuorumOutput.BecameLeader or QuorumOutput.LostLeadership:
                _cluster.Trace($"{this} {output.GetType().Name}");
                break;
            case QuorumOutput.Drop:
                break;
        }
    }

    private void WriteExtentBeforeTruncation() => Disk.Extent = Machine!.Log.ExtentOf(Identity.Key);

    private LogOutline BuildLogOutline()
    {
        var outline = new LogOutline(_configured);
        if (Disk.NewestSnapshot is { } newest)
        {
            if (Disk.StartOffset > 0)
            {
                outline.StartAt(
                    Disk.Snapshots.LastOrDefault(snapshot => snapshot.Id.EndOffset == Disk.StartOffset, newest).Id,
                    newest.Voters);
            }

            outline.SnapshotWritten(newest.Id);
        }

        foreach (var batch in Disk.Log.Where(batch => batch.BaseOffset >= outline.EndOffset).ToList())
        {
            outline.Appended(batch.Bytes.Span);
        }

        outline.Flushed(outline.Generation, outline.EndOffset);
        return outline;
    }

    private void ReplaceImage(SimulatedSnapshot? snapshot)
    {
        Image = [.. snapshot?.Batches ?? []];
        ImageGeneration++;
    }

    /// <summary>Persists the snapshot and notifies the machine later, so that a crash can occur in between.</summary>
    private void FreezeFetchedSnapshot()
    {
        var (id, bytes) = _partialSnapshot!.Value;
        _partialSnapshot = null;
        Schedule(_cluster.Random.Next(DiskMs + 1), () =>
        {
            if (SimulatedSnapshot.TryParse(id, [.. bytes]) is not { } snapshot)
            {
                throw new InvariantViolation(
                    nameof(SimulatedSnapshot), $"{this} fetched a snapshot up to {id.EndOffset} that is none");
            }

            Disk.Freeze(snapshot);
            Schedule(
                _cluster.Random.Next(DiskMs + 1),
                () => Apply(machine => machine.SnapshotFrozen(id, snapshot.Voters, _cluster.Clock.NowMs)));
        });
    }

    private void SyncIfNeeded()
    {
        var log = Machine!.Log;
        if (_isSyncing || log.FlushedOffset == log.EndOffset)
        {
            return;
        }

        _isSyncing = true;
        var generation = log.Generation;
        var diskGeneration = Disk.Generation;
        var count = Disk.Log.Count;
        var end = log.EndOffset;
        var extent = log.ExtentOf(Identity.Key);
        Schedule(_cluster.Random.Next(DiskMs + 1), () =>
        {
            _isSyncing = false;
            Disk.Synced(diskGeneration, count);
            if (diskGeneration == Disk.Generation)
            {
                Disk.Extent = extent;
            }

            Apply(machine => machine.Flushed(generation, end, _cluster.Clock.NowMs));
        });
    }

    private void WriteElectionIfNeeded()
    {
        if (_isWritingElection || _electionToWrite is not { } write)
        {
            return;
        }

        _isWritingElection = true;
        _electionToWrite = null;
        Disk.ElectionWriteBegan(write.State);
        Schedule(_cluster.Random.Next(DiskMs + 1), () =>
        {
            _isWritingElection = false;
            Disk.ElectionWritten(write.State);
            Apply(machine => machine.ElectionStateWritten(write.Version, _cluster.Clock.NowMs));
        });
    }

    /// <summary>Runs the action after a delay, unless the node has crashed by then.</summary>
    private void Schedule(long delayMs, Action action)
    {
        var incarnation = Incarnation;
        _cluster.Clock.After(delayMs, () =>
        {
            if (incarnation == Incarnation)
            {
                action();
            }
        });
    }
}
