using Milena.Client;
using Milena.Model;

namespace Milena.Streams;

/// <summary>Warns when a join or a lookup would search for keys in other partitions than their producers use.</summary>
/// <remarks>
/// Another partitioner does no harm by itself, as long as all joined topics share it. So a warning needs a topic with
/// misplaced keys, and either a joined topic that follows murmur2, or a lookup. Thread-safe.
/// </remarks>
internal sealed class KeyPlacement(ApplicationSetup setup)
{
    private const int SamplesPerBatch = 32;

    /// <summary>Fewer keys may lie in their murmur2 partitions by chance.</summary>
    private const int ConvincingKeyCount = 12;

    private const string Advice = "Producers that are built on librdkafka need partitioner=murmur2_random.";

    private readonly Lock _lock = new();
    private readonly HashSet<string> _misplacedTopics = [];
    private readonly Dictionary<string, HashSet<int>> _matchingKeyHashes = [];

    public void SampleRecords(IReadOnlyList<ConsumedRecord<ArraySegment<byte>, ArraySegment<byte>>> records)
    {
        if (setup.Topology.Stores.Count == 0)
        {
            return;
        }

        lock (_lock)
        {
            var hasNewEvidence = false;
            for (var i = 0; i < records.Count; i += 1 + (records.Count / SamplesPerBatch))
            {
                hasNewEvidence |= SampleKey(records[i].TopicPartition, records[i].Key);
            }

            if (hasNewEvidence)
            {
                CheckJoins();
            }
        }
    }

    /// <summary>Call it when murmur2 has chosen the instance for a key of a store that these topics feed.</summary>
    public void CheckLookup(string store, IEnumerable<string> topics)
    {
        lock (_lock)
        {
            if (topics.FirstOrDefault(_misplacedTopics.Contains) is { } topic)
            {
                setup.Warnings.RaiseWarning(
                    WarningKind.MissedLookups,
                    store,
                    $"With several instances, lookups in the store '{store}' miss keys, because the topic {topic} is "
                        + $"not partitioned by murmur2. {Advice}");
            }
        }
    }

    /// <returns>Whether the key adds to what is known about its topic.</returns>
    private bool SampleKey(TopicPartition partition, ReadOnlySpan<byte> key)
    {
        var count = setup.Client.Cluster.View.Topics.GetValueOrDefault(partition.Topic)?.Partitions.Length ?? 0;
        if (key.IsEmpty || count < 2)
        {
            return false;
        }

        if (Murmur2Hash.PartitionOf(key, count) != partition.Partition)
        {
            return _misplacedTopics.Add(partition.Topic);
        }

        if (!_matchingKeyHashes.TryGetValue(partition.Topic, out var hashes))
        {
            hashes = [];
            _matchingKeyHashes.Add(partition.Topic, hashes);
        }

        return hashes.Count < ConvincingKeyCount && hashes.Add(Murmur2Hash.PartitionOf(key, int.MaxValue));
    }

    private void CheckJoins()
    {
        foreach (var (index, sourceNames) in setup.Topology.Copartitioned.Index())
        {
            var topics = setup.Topology.Nodes.OfType<SourceDefinition>()
                .Where(source => sourceNames.Contains(source.Name))
                .SelectMany(source => source.Topics)
                .Select(setup.Names.ResolveTopic)
                .ToList();
            var misplaced = topics.Find(_misplacedTopics.Contains);
            var regular = topics.Find(FollowsMurmur2);
            var subject = $"join {index}";
            if (misplaced is null || regular is null)
            {
                setup.Warnings.ClearWarning(WarningKind.MissedJoins, subject);
                continue;
            }

            setup.Warnings.RaiseWarning(
                WarningKind.MissedJoins,
                subject,
                $"A join misses matches, because the topic {regular} is partitioned by murmur2, and {misplaced} is "
                    + $"not. {Advice}");
        }
    }

    private bool FollowsMurmur2(string topic) =>
        !_misplacedTopics.Contains(topic) && _matchingKeyHashes.GetValueOrDefault(topic)?.Count == ConvincingKeyCount;
}
