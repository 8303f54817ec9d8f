using Milena.Coordinators.Runtime;
using Milena.Model;

namespace Milena.Coordinators.Groups.Offsets;

/// <summary>
/// The pending offsets of open transactions. They take effect when their transaction commits (KIP-98, KIP-447).
/// </summary>
/// <remarks>
/// If a partition has two offset commits, the later one in the log wins, regardless of which transaction ends first.
/// </remarks>
internal sealed class TransactionalOffsets
{
    /// <summary>
    /// How long the epoch of a producer without an open transaction is kept: one day, as in the partition's log.
    /// </summary>
    private const long EpochLifetimeMs = 86_400_000;

    /// <summary>
    /// From this transaction protocol version on, a marker has a later epoch than its transaction (KIP-890).
    /// </summary>
    private const short FirstVersionWithEpochBump = 2;

    private readonly record struct Key(string Topic, int Partition);

    /// <param name="LastMs">When the producer last wrote something, UTC milliseconds since 1970.</param>
    private readonly record struct Producer(short Epoch, int CoordinatorEpoch, long LastMs);

    /// <summary>The pending offsets by group and partition, in the order in which they were written.</summary>
    private readonly Dictionary<string, Dictionary<Key, List<(long ProducerId, CommittedOffset Offset)>>> _pendingByGroup = new(StringComparer.Ordinal);

    /// <summary>The keys of the pending offsets by producer, so that the end of a transaction finds them.</summary>
    private readonly Dictionary<long, HashSet<(string Group, Key Key)>> _pendingKeysByProducer = [];
    private readonly Dictionary<long, Producer> _producers = [];

    /// <summary>Whether the group has a pending offset in any open transaction.</summary>
    public bool HasAny(string groupId) => _pendingByGroup.ContainsKey(groupId);

    /// <summary>
    /// Whether the partition has a pending offset in an open transaction, which makes its committed offset unstable.
    /// </summary>
    public bool Has(string groupId, string topic, int partition) =>
        _pendingByGroup.TryGetValue(groupId, out var keys) && keys.ContainsKey(new(topic, partition));

    /// <summary>The partitions for which open transactions have committed offsets of the group.</summary>
    public IReadOnlyList<(string Topic, int Partition)> GetPendingPartitions(string groupId) =>
        _pendingByGroup.TryGetValue(groupId, out var keys)
            ? [.. keys.Keys.Select(key => (key.Topic, key.Partition))]
            : [];

    /// <summary>
    /// For each group and partition, the offset that an open transaction has committed last. The group may not exist
    /// yet.
    /// </summary>
    public List<(string Group, string Topic, int Partition, CommittedOffset Offset)> GetLatestOffsets() =>
        [
            .. _pendingByGroup.SelectMany(
                group =>
                    group.Value.Select(pair => (group.Key, pair.Key.Topic, pair.Key.Partition, pair.Value[^1].Offset))),
        ];

    /// <summary>Rejects a producer with a stale epoch, because the log would reject its records.</summary>
    public ErrorCode CheckProducerEpoch(TransactionalProducer producer)
    {
        var isFenced = _producers.TryGetValue(producer.Id, out var known) && producer.Epoch < known.Epoch;
        return isFenced ? ErrorCode.InvalidProducerEpoch : ErrorCode.None;
    }

    /// <summary>Whether a producer's transaction may be ended.</summary>
    /// <param name="version">The transaction protocol version of the client.</param>
    public ErrorCode CheckEnd(TransactionalProducer producer, int coordinatorEpoch, short version)
    {
        if (!_producers.TryGetValue(producer.Id, out var known))
        {
            return ErrorCode.None;
        }

        if (producer.Epoch < known.Epoch)
        {
            return ErrorCode.InvalidProducerEpoch;
        }

        if (version >= FirstVersionWithEpochBump
            && producer.Epoch == known.Epoch
            && _pendingKeysByProducer.ContainsKey(producer.Id))
        {
            // A marker's epoch is higher than that of the transaction it ends. An open transaction with the marker's
            // epoch must have started afterwards, so this marker is a late duplicate.
            return ErrorCode.InvalidProducerEpoch;
        }

        return coordinatorEpoch < known.CoordinatorEpoch ? ErrorCode.TransactionCoordinatorFenced : ErrorCode.None;
    }

    public void Set(
        TransactionalProducer producer, string groupId, string topic, int partition, in CommittedOffset offset)
    {
        UpdateProducer(producer, coordinatorEpoch: null, offset.CommitTimestampMs);
        var key = new Key(topic, partition);
        if (!_pendingByGroup.TryGetValue(groupId, out var keys))
        {
            keys = [];
            _pendingByGroup.Add(groupId, keys);
        }

        if (!keys.TryGetValue(key, out var pendingOffsets))
        {
            pendingOffsets = [];
            keys.Add(key, pendingOffsets);
        }

        pendingOffsets.RemoveAll(entry => entry.ProducerId == producer.Id);
        pendingOffsets.Add((producer.Id, offset));
        if (!_pendingKeysByProducer.TryGetValue(producer.Id, out var producerKeys))
        {
            producerKeys = [];
            _pendingKeysByProducer.Add(producer.Id, producerKeys);
        }

        producerKeys.Add((groupId, key));
    }

    /// <summary>
    /// Discards a partition's pending offsets, because an offset was committed or removed after them, outside of a
    /// transaction.
    /// </summary>
    public void Supersede(string groupId, string topic, int partition)
    {
        var key = new Key(topic, partition);
        if (_pendingByGroup.TryGetValue(groupId, out var keys) && keys.TryGetValue(key, out var pendingOffsets))
        {
            RemoveOldestOffsets(groupId, keys, key, pendingOffsets, pendingOffsets.Count);
        }
    }

    /// <summary>Applies or discards the pending offsets of a transaction that has ended.</summary>
    /// <param name="commit">Receives each offset that now takes effect; null if the transaction was aborted.</param>
    public void End(
        TransactionalProducer producer,
        int coordinatorEpoch,
        long nowMs,
        Action<string, string, int, CommittedOffset>? commit)
    {
        UpdateProducer(producer, coordinatorEpoch, nowMs);
        if (!_pendingKeysByProducer.TryGetValue(producer.Id, out var producerKeys))
        {
            return;
        }

        foreach (var (groupId, key) in producerKeys.ToArray())
        {
            var keys = _pendingByGroup[groupId];
            var pendingOffsets = keys[key];
            var index = pendingOffsets.FindIndex(entry => entry.ProducerId == producer.Id);
            if (commit is null)
            {
                RemovePendingOffset(groupId, keys, key, pendingOffsets, index);
                continue;
            }

            commit(groupId, key.Topic, key.Partition, pendingOffsets[index].Offset);
            RemoveOldestOffsets(groupId, keys, key, pendingOffsets, index + 1);
        }
    }

    /// <summary>Forgets the epochs of producers that have been silent for long.</summary>
    public void Expire(long nowMs)
    {
        foreach (var (id, producer) in _producers.ToArray())
        {
            if (nowMs - producer.LastMs >= EpochLifetimeMs && !_pendingKeysByProducer.ContainsKey(id))
            {
                _producers.Remove(id);
            }
        }
    }

    private void UpdateProducer(TransactionalProducer producer, int? coordinatorEpoch, long nowMs)
    {
        var known = _producers.GetValueOrDefault(producer.Id, new Producer(Epoch: -1, CoordinatorEpoch: -1, nowMs));
        _producers[producer.Id] = new Producer(producer.Epoch, coordinatorEpoch ?? known.CoordinatorEpoch, nowMs);
    }

    private void RemoveOldestOffsets(
        string groupId,
        Dictionary<Key, List<(long ProducerId, CommittedOffset Offset)>> keys,
        in Key key,
        List<(long ProducerId, CommittedOffset Offset)> pendingOffsets,
        int count)
    {
        for (; count > 0; count--)
        {
            RemovePendingOffset(groupId, keys, key, pendingOffsets, index: 0);
        }
    }

    private void RemovePendingOffset(
        string groupId,
        Dictionary<Key, List<(long ProducerId, CommittedOffset Offset)>> keys,
        in Key key,
        List<(long ProducerId, CommittedOffset Offset)> pendingOffsets,
        int index)
    {
        var producerId = pendingOffsets[index].ProducerId;
        pendingOffsets.RemoveAt(index);
        var producerKeys = _pendingKeysByProducer[producerId];
        producerKeys.Remove((groupId, key));
        if (producerKeys.Count == 0)
        {
            _pendingKeysByProducer.Remove(producerId);
        }

        if (pendingOffsets.Count > 0)
        {
            return;
        }

        var wasRemoved = keys.Remove(key);
        if (wasRemoved && keys.Count == 0)
        {
            _pendingByGroup.Remove(groupId);
        }
    }
}
