using Milena.Coordinators.Runtime;

namespace Milena.Coordinators.Share;

/// <summary>Asks the runtime to help with shortening the log of the coordinator that has this share partition's state.</summary>
/// <param name="Example">Any share partition whose state is in that log. It identifies the log.</param>
public sealed record PruneShareLog(SharePartitionId Example)
{
    /// <summary>Null asks for the log end offset. An offset deletes all records below it.</summary>
    public long? Before { get; init; }

    /// <summary>Set by the runtime: where the log ended.</summary>
    public long LogEnd { get; set; }
}

/// <summary>Keeps the log short. Updates add to snapshots, so compaction cannot remove them, and nothing else would.</summary>
/// <remarks>
/// The coordinator notes its log end offset, writes a snapshot of every state, and then deletes the records before the noted offset.
/// </remarks>
internal sealed class SharePruneScheduler(ShareSettings settings, Dictionary<SharePartitionId, ShareState> states)
{
    /// <summary>Pruning is not worth the effort for fewer records than this.</summary>
    private const int MinRecords = 1_000;

    private static readonly TimerName PruneTimer = new("share-prune", "");
    private static readonly TimerName RewriteTimer = new("share-snapshots", "");

    private readonly Queue<SharePartitionId> _rewrites = new();
    private long _records;
    private PruneShareLog? _noted;

    /// <summary>A record was added to the log, or read from it.</summary>
    public void Written() => _records++;

    public void Loaded(CoordinatorEffects effects) => effects.SetTimer(PruneTimer, settings.PruneInterval);

    public void TimerFired(TimerName timer, DateTimeOffset now, CoordinatorEffects effects)
    {
        if (timer == RewriteTimer)
        {
            Rewrite(now, effects);
            return;
        }

        // Prune only if each rewritten snapshot replaces at least one more record. Otherwise an idle cluster would write forever.
        if (_noted is null && states.Count > 0 && _records > MinRecords + (2L * states.Count))
        {
            effects.Calls.Add(new PruneShareLog(states.Keys.First()));
        }

        effects.SetTimer(PruneTimer, settings.PruneInterval);
    }

    public void Returned(PruneShareLog call, DateTimeOffset now, CoordinatorEffects effects)
    {
        if (call.Before is not null)
        {
            _noted = null;
            return;
        }

        _noted = call;
        _records = 0;
        foreach (var id in states.Keys)
        {
            _rewrites.Enqueue(id);
        }

        Rewrite(now, effects);
    }

    private void Rewrite(DateTimeOffset now, CoordinatorEffects effects)
    {
        var bytes = 0L;
        while (_rewrites.TryPeek(out var id))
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
                _records++;
            }

            _rewrites.Dequeue();
        }

        // This call starts only when the snapshots are committed.
        effects.Calls.Add(_noted! with { Before = _noted.LogEnd });
    }
}
