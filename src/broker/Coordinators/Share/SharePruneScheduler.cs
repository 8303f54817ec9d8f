using Milena.Coordinators.Runtime;

namespace Milena.Coordinators.Share;

/// <summary>
/// A call that either reads the end offset of a share coordinator's log, or deletes old records from that log.
/// </summary>
/// <param name="Example">Any share partition whose state is in that log. It identifies the log.</param>
public sealed record PruneShareLog(SharePartitionId Example)
{
    /// <summary>Null asks for the log end offset. An offset deletes all records below it.</summary>
    public long? Before { get; init; }

    /// <summary>The log end offset. The runtime sets it if <see cref="Before"/> is null.</summary>
    public long LogEnd { get; set; }
}

/// <summary>
/// Periodically prunes the share state log. Compaction cannot do this, because update records are deltas on top of a
/// snapshot and do not replace one another.
/// </summary>
/// <remarks>
/// The coordinator notes its log end offset, writes a snapshot of every state, and then deletes the records before the
/// noted offset.
/// </remarks>
internal sealed class SharePruneScheduler(ShareSettings settings, Dictionary<SharePartitionId, ShareState> states)
{
    /// <summary>Pruning is not worth the effort for fewer records than this.</summary>
    private const int MinRecords = 1_000;

    private static readonly TimerName PruneTimer = new("share-prune", "");
    private static readonly TimerName RewriteTimer = new("share-snapshots", "");

    private readonly Queue<SharePartitionId> _pendingSnapshots = new();
    private long _recordCount;
    private PruneShareLog? _runningPrune;

    /// <summary>Counts a record that was appended or replayed.</summary>
    public void CountRecord() => _recordCount++;

    public void Loaded(CoordinatorEffects effects) => effects.SetTimer(PruneTimer, settings.PruneInterval);

    public void TimerFired(TimerName timer, DateTimeOffset now, CoordinatorEffects effects)
    {
        if (timer == RewriteTimer)
        {
            WritePendingSnapshots(now, effects);
            return;
        }

        // Pruning writes one snapshot per state, so require more than two records per state. Otherwise the snapshots
        // alone would trigger the next pruning, and an idle cluster would write forever.
        if (_runningPrune is null && states.Count > 0 && _recordCount > MinRecords + (2L * states.Count))
        {
            effects.Calls.Add(new PruneShareLog(states.Keys.First()));
        }

        effects.SetTimer(PruneTimer, settings.PruneInterval);
    }

    public void CompleteCall(PruneShareLog call, DateTimeOffset now, CoordinatorEffects effects)
    {
        if (call.Before is not null)
        {
            _runningPrune = null;
            return;
        }

        _runningPrune = call;
        _recordCount = 0;
        foreach (var id in states.Keys)
        {
            _pendingSnapshots.Enqueue(id);
        }

        WritePendingSnapshots(now, effects);
    }

    private void WritePendingSnapshots(DateTimeOffset now, CoordinatorEffects effects)
    {
        var bytes = 0L;
        while (_pendingSnapshots.TryPeek(out var id))
        {
            if (states.TryGetValue(id, out var state))
            {
                bytes += ShareRecords.MaxBytesOf(id, state.Batches.Count);
                if (bytes > settings.MaxBatchBytes && effects.Appends)
                {
                    effects.SetTimer(RewriteTimer, TimeSpan.Zero);
                    return;
                }

                state = state with
                {
                    SnapshotEpoch = state.SnapshotEpoch + 1,
                    WrittenMs = now.ToUnixTimeMilliseconds(),
                    Updates = 0,
                };
                states[id] = state;
                effects.Append(ShareRecords.Snapshot(id, state));
                _recordCount++;
            }

            _pendingSnapshots.Dequeue();
        }

        // This call starts only when the snapshots are committed.
        effects.Calls.Add(_runningPrune! with { Before = _runningPrune.LogEnd });
    }
}
