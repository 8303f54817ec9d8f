using System.Collections.Immutable;
using Milena.Akka.Persistence.Storage;
using Milena.Client;
using Milena.Model;

namespace Milena.Akka.Persistence.Query;

/// <summary>How far a scan has read each partition, and in which version of the log.</summary>
/// <param name="start">The offset at which the scan resumes; null at the beginning.</param>
internal sealed class ScanPosition(
    KeyClient keys, string topic, long[] nextOffsets, JournalOffset? start, StoreWarnings warnings)
{
    private readonly Dictionary<int, int> _checkedEpochs = [];
    private LogVersion? _log = start?.Log;
    private ImmutableSortedDictionary<int, int> _emittedParts =
        start?.EmittedParts ?? ImmutableSortedDictionary<int, int>.Empty;

    public JournalOffset ToOffset() => new([.. nextOffsets], _log, _emittedParts);

    /// <summary>The offset after the last record that was emitted, whole or in part.</summary>
    public long GetEmittedEndOffset(int partition) =>
        nextOffsets[partition] + (_emittedParts.ContainsKey(partition) ? 1 : 0);

    /// <summary>Whether a fork may lie before the record. Records behind a fork have another leader epoch.</summary>
    public bool MayFollowFork(ConsumedRecord<string, byte[]> record) =>
        !_checkedEpochs.TryGetValue(record.Partition, out var epoch) || epoch != record.LeaderEpoch;

    public void AdvanceTo(ConsumedRecord<string, byte[]> record) => MoveTo(record.Partition, record.Offset);

    public void AdvancePast(ConsumedRecord<string, byte[]> record)
    {
        _checkedEpochs[record.Partition] = record.LeaderEpoch;
        MoveTo(record.Partition, record.Offset + 1);
    }

    /// <summary>Adopts the topic's present log version.</summary>
    /// <exception cref="ArgumentException">The topic has lost events below the position.</exception>
    public async Task CheckLogAsync(CancellationToken cancellation)
    {
        var history = await keys.ReadHistoryAsync(topic, cancellation).ConfigureAwait(false);
        if (_log is null)
        {
            WarnIfStartIsBeyondFork(history);
        }
        else if (FindSharedOffset(history, _log.Value) is { } shared)
        {
            throw new ArgumentException(
                $"The topic '{topic}' was restored, cut over by force or created again, and may have lost events "
                    + $"before the offset {ToOffset()}. Build the projection again from NoOffset. To keep what it has "
                    + $"and skip no new event, continue at '{shared}'.");
        }

        _log = history.Version;
    }

    /// <summary>An offset without a log cannot be refused, because it may have been stored after the fork.</summary>
    private void WarnIfStartIsBeyondFork(LogHistory history)
    {
        if (start is null)
        {
            return;
        }

        var unforked = history.Version with { ForkId = 0 };
        if (FindSharedOffset(history, unforked) is { } shared)
        {
            warnings.ReportOffsetWithoutLog(topic, start, shared);
        }
    }

    /// <summary>Moves the position back to where the present log begins to differ from the known one.</summary>
    /// <returns>Null if nothing differs below the position.</returns>
    private JournalOffset? FindSharedOffset(LogHistory history, LogVersion known)
    {
        var divergences = nextOffsets.Select((_, partition) => history.FindDivergence(partition, known)).ToList();
        var lostPartitions = Enumerable.Range(0, nextOffsets.Length)
            .Where(partition => divergences[partition] < GetEmittedEndOffset(partition))
            .ToList();
        if (lostPartitions.Count == 0)
        {
            return null;
        }

        var sharedOffsets = nextOffsets.Select((next, partition) => Math.Min(next, divergences[partition] ?? next));
        var sharedParts = _emittedParts.RemoveRange(lostPartitions);
        return new JournalOffset([.. sharedOffsets], history.Version, sharedParts);
    }

    private void MoveTo(int partition, long offset)
    {
        if (nextOffsets[partition] != offset)
        {
            nextOffsets[partition] = offset;
            _emittedParts = _emittedParts.Remove(partition);
        }
    }
}
