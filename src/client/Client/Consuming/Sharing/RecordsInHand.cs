using Milena.Model;

namespace Milena.Client;

/// <summary>The records that a share consumer's application has got, and has not acknowledged. Thread-safe.</summary>
internal sealed class RecordsInHand
{
    private readonly Lock _gate = new();
    private readonly Dictionary<(TopicPartition Partition, long Offset), RecordLock> _deliveries = [];

    /// <summary>
    /// The highest offset of each partition that arrived again while it was in hand. A list of such records would grow
    /// without bound, because an application need not acknowledge the earlier deliveries.
    /// </summary>
    private readonly Dictionary<TopicPartition, long> _lastRepeatedOffsets = [];

    public void Add(RecordLock held)
    {
        lock (_gate)
        {
            var partition = held.Partition.Partition;
            if (_deliveries.ContainsKey((partition, held.Offset)) && !MayHaveSeveralHandlers(partition, held.Offset))
            {
                _lastRepeatedOffsets[partition] = held.Offset;
            }

            _deliveries[(partition, held.Offset)] = held;
        }
    }

    public bool MayHaveSeveralHandlers(TopicPartition partition, long offset)
    {
        lock (_gate)
        {
            return _lastRepeatedOffsets.TryGetValue(partition, out var last) && offset <= last;
        }
    }

    public RecordLock? Find(TopicPartition partition, long offset)
    {
        lock (_gate)
        {
            return _deliveries.GetValueOrDefault((partition, offset));
        }
    }

    /// <returns>False if the record is not in hand, and no other handler can have acknowledged it.</returns>
    public bool TryAcknowledge(TopicPartition partition, long offset, ShareAckType outcome)
    {
        lock (_gate)
        {
            if (!_deliveries.Remove((partition, offset), out var held))
            {
                return MayHaveSeveralHandlers(partition, offset);
            }

            held.Owner.Acknowledge(held, outcome);
            return true;
        }
    }

    public void AcceptAll()
    {
        lock (_gate)
        {
            foreach (var held in _deliveries.Values)
            {
                held.Owner.Acknowledge(held, ShareAckType.Accept);
            }

            _deliveries.Clear();
        }
    }
}
