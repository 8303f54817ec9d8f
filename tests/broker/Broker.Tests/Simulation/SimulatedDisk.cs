using Milena.Metadata.Quorum;
using Milena.Metadata.Snapshots;
using Milena.Model;

namespace Milena.Broker.Tests.Simulation;

/// <summary>A batch of the metadata log; two are the same when every byte is.</summary>
internal sealed class Batch
{
    private readonly byte[] _bytes;

    private Batch(byte[] bytes, in RecordBatchHeader header)
    {
        _bytes = bytes;
        BaseOffset = header.BaseOffset;
        EndOffset = header.NextOffset;
        Epoch = header.LeaderEpoch;
    }

    public ReadOnlyMemory<byte> Bytes => _bytes;

    public long BaseOffset { get; }

    public long EndOffset { get; }

    public int Epoch { get; }

    public static IEnumerable<Batch> Split(ReadOnlyMemory<byte> batches)
    {
        while (RecordBatchHeader.TryRead(batches.Span, out var header) == ErrorCode.None)
        {
            yield return new Batch(batches[..header.SizeInBytes].ToArray(), header);
            batches = batches[header.SizeInBytes..];
        }
    }

    public bool SameAs(Batch other) => ReferenceEquals(this, other) || _bytes.AsSpan().SequenceEqual(other._bytes);

    public override string ToString() => $"[{BaseOffset}..{EndOffset}) of epoch {Epoch}";
}

/// <summary>
/// Simulates a node's log, snapshots and election state, and tracks which writes survive a crash.
/// </summary>
/// <remarks><see cref="Log"/> includes the snapshot's batches, so that an index means the same in every log.</remarks>
internal sealed class SimulatedDisk
{
    private readonly SortedList<SnapshotId, SimulatedSnapshot> _snapshots = [];
    private List<Batch> _durable = [];
    private long _durableStart;
    private int _survivesTruncation;
    private int _durableGeneration;
    private ElectionState? _writing;

    public List<Batch> Log { get; private set; } = [];

    /// <summary>The log start offset. Earlier records are available only in a snapshot.</summary>
    public long StartOffset { get; private set; }

    /// <summary>The durable snapshots, oldest first.</summary>
    public IEnumerable<SimulatedSnapshot> Snapshots => _snapshots.Values;

    public SimulatedSnapshot? NewestSnapshot =>
        _snapshots.Count == 0 ? null : _snapshots.GetValueAtIndex(_snapshots.Count - 1);

    public IReadOnlyList<Batch> DurableLog => _durable;

    public ElectionState DurableElection { get; private set; } = ElectionState.Initial;

    /// <summary>The checkpointed extent of the log at its last reported sync. It survives damage to the log.</summary>
    public LogExtent? Extent { get; set; }

    public int Generation { get; private set; }

    public void Append(ReadOnlyMemory<byte> batches) => Log.AddRange(Batch.Split(batches));

    public void Truncate(long offset)
    {
        Log.RemoveAll(batch => batch.BaseOffset >= offset);
        _survivesTruncation = Math.Min(_survivesTruncation, Log.Count);
        Generation++;
    }

    public void Freeze(SimulatedSnapshot snapshot) => _snapshots[snapshot.Id] = snapshot;

    public SimulatedSnapshot? Find(SnapshotId id) => _snapshots.GetValueOrDefault(id);

    /// <summary>
    /// Replaces the log with a snapshot. Until the next sync, a crash may restore the previous log.
    /// </summary>
    public void ResetTo(SimulatedSnapshot snapshot)
    {
        Log = [.. snapshot.Batches];
        StartOffset = snapshot.Id.EndOffset;
        _survivesTruncation = Log.Count;
        Generation++;
        DeleteOlderThan(snapshot.Id);
    }

    public void CutBelow(SimulatedSnapshot snapshot)
    {
        StartOffset = _durableStart = Math.Max(StartOffset, snapshot.Id.EndOffset);
        DeleteOlderThan(snapshot.Id);
    }

    /// <summary>The checkpointed extent, if neither the log nor the newest snapshot reaches it.</summary>
    public LogExtent? FindLostExtent()
    {
        if (Extent is not { End.EndOffset: > 0 } extent)
        {
            return null;
        }

        var isInLog = Log is [.., var last] && extent.IsCoveredBy(last.Epoch, last.EndOffset);
        var isInSnapshot = NewestSnapshot is { } newest && extent.IsCoveredBy(newest.Id.Epoch, newest.Id.EndOffset);
        return isInLog || isInSnapshot ? null : extent;
    }

    /// <summary>Simulates startup recovery: resets the log to the newest snapshot if the two disagree.</summary>
    public void Restore()
    {
        if (NewestSnapshot is { } newest
            && Log.Find(batch => batch.EndOffset == newest.Id.EndOffset)?.Epoch != newest.Id.Epoch)
        {
            ResetTo(newest);
        }
    }

    /// <summary>
    /// Completes a sync of <paramref name="count"/> batches that began at <paramref name="generation"/>. Has no
    /// effect if the log was truncated in the meantime.
    /// </summary>
    public void Synced(int generation, int count)
    {
        if (generation == Generation)
        {
            if (_durableGeneration != generation)
            {
                _durable.Clear();
            }

            _durable.AddRange(Log[_durable.Count..count]);
            _durableGeneration = generation;
            _survivesTruncation = count;
            _durableStart = StartOffset;
        }
    }

    public void ElectionWriteBegan(ElectionState state) => _writing = state;

    public void ElectionWritten(ElectionState state)
    {
        DurableElection = state;
        _writing = null;
    }

    /// <summary>
    /// Simulates a power loss, which discards some or all unsynced batches and may undo an unsynced truncation.
    /// </summary>
    public void Crash(Random random)
    {
        if (random.Next(2) == 0)
        {
            Log = [.. _durable];
            StartOffset = _durableStart;
        }
        else
        {
            Log = Log[..random.Next(_survivesTruncation, Log.Count + 1)];
            _durable = [.. Log];
            _durableStart = StartOffset;
        }

        _survivesTruncation = _durable.Count;
        _durableGeneration = ++Generation;
        if (_writing is { } pendingState && random.Next(2) == 0)
        {
            DurableElection = pendingState;
        }

        _writing = null;
    }

    /// <summary>
    /// The disk of a node that is down loses the end of the synced log, or the whole log with its snapshots.
    /// </summary>
    public void Damage(Random random)
    {
        if (random.Next(4) == 0)
        {
            _snapshots.Clear();
            StartOffset = 0;
            Log = [];
        }
        else
        {
            // Mostly a few batches, which a lagging voter may lack too.
            var lost = 1 + random.Next(random.Next(2) == 0 ? 10 : 200);
            Log = Log[..Math.Max(Log.Count - lost, IndexOf(StartOffset))];
        }

        _durable = [.. Log];
        _durableStart = StartOffset;
        _survivesTruncation = Log.Count;
        _durableGeneration = ++Generation;
    }

    public byte[] Read(long fromOffset, int maxBytes)
    {
        if (fromOffset < StartOffset)
        {
            throw new InvariantViolation(
                nameof(SimulatedDisk), $"offset {fromOffset} is read, where the log begins at {StartOffset}");
        }

        var bytes = new List<byte>();
        for (var i = IndexOf(fromOffset); i < Log.Count
            && (bytes.Count == 0 || bytes.Count + Log[i].Bytes.Length <= maxBytes); i++)
        {
            bytes.AddRange(Log[i].Bytes.Span);
        }

        return [.. bytes];
    }

    private void DeleteOlderThan(SnapshotId id)
    {
        foreach (var older in _snapshots.Keys.Where(key => key < id).ToList())
        {
            _snapshots.Remove(older);
        }
    }

    private int IndexOf(long offset)
    {
        var low = 0;
        var high = Log.Count;
        while (low < high)
        {
            var middle = (low + high) / 2;
            if (Log[middle].EndOffset <= offset)
            {
                low = middle + 1;
            }
            else
            {
                high = middle;
            }
        }

        return low;
    }
}
