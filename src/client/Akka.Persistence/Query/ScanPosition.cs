using Milena.Client;
using Milena.Model;

namespace Milena.Akka.Persistence.Query;

/// <summary>How far a scan has read each partition, and in which version of the log.</summary>
/// <param name="log">The version to which the offsets belong; null to adopt the present one.</param>
internal sealed class ScanPosition(KeyClient keys, string topic, long[] nextOffsets, LogVersion? log)
{
    private readonly Dictionary<int, int> _checkedEpochs = [];
    private LogVersion? _log = log;

    public JournalOffset ToOffset() => new([.. nextOffsets], _log);

    /// <summary>Whether a fork may lie before the record. Records behind a fork have another leader epoch.</summary>
    public bool MayFollowFork(ConsumedRecord<string, byte[]> record) =>
        !_checkedEpochs.TryGetValue(record.Partition, out var epoch) || epoch != record.LeaderEpoch;

    public void AdvancePast(ConsumedRecord<string, byte[]> record)
    {
        _checkedEpochs[record.Partition] = record.LeaderEpoch;
        nextOffsets[record.Partition] = record.Offset + 1;
    }

    /// <summary>Adopts the topic's present log version.</summary>
    /// <exception cref="ArgumentException">The topic has lost events below the position.</exception>
    public async Task CheckLogAsync(CancellationToken cancellation)
    {
        var history = await keys.ReadHistoryAsync(topic, cancellation).ConfigureAwait(false);
        var known = _log ?? history.Version;
        var sharedOffsets = nextOffsets
            .Select((next, partition) => Math.Min(next, history.FindDivergence(partition, known) ?? next))
            .ToList();
        if (!sharedOffsets.SequenceEqual(nextOffsets))
        {
            var shared = new JournalOffset([.. sharedOffsets], history.Version);
            throw new ArgumentException(
                $"The topic '{topic}' was restored, cut over by force or created again, and may have lost events "
                    + $"before the offset {ToOffset()}. Build the projection again from NoOffset. To keep what it has "
                    + $"and skip no new event, continue at '{shared}'.");
        }

        _log = history.Version;
    }
}
