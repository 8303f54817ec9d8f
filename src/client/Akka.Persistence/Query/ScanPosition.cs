using System.Collections.Immutable;
using Milena.Client;
using Milena.Model;

namespace Milena.Akka.Persistence.Query;

/// <summary>How far a scan has read each partition, and in which version of the log.</summary>
/// <param name="log">The log to which <paramref name="start"/> belongs.</param>
internal sealed class ScanPosition(string topic, JournalOffset start, LogVersion log)
{
    private readonly Dictionary<int, int> _checkedEpochs = [];
    private readonly long[] _nextOffsets = [.. start.Next];
    private LogVersion _log = log;
    private ImmutableSortedDictionary<int, int> _emittedParts = start.EmittedParts;

    public JournalOffset ToOffset() => new([.. _nextOffsets], _log, _emittedParts);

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
    public void CheckLog(LogHistory history)
    {
        if (ToOffset().FindSharedOffset(history, _log) is { } shared)
        {
            throw new ArgumentException(
                $"The topic '{topic}' was restored, cut over by force or created again, and may have lost events "
                    + $"before the offset {ToOffset()}. Build the projection again from NoOffset. To keep what it has "
                    + $"and skip no new event, continue at '{shared}'.");
        }

        _log = history.Version;
    }

    private void MoveTo(int partition, long offset)
    {
        if (_nextOffsets[partition] != offset)
        {
            _nextOffsets[partition] = offset;
            _emittedParts = _emittedParts.Remove(partition);
        }
    }
}
