using Milena.Model;

namespace Milena.Client;

/// <summary>The records that a share consumer's application has got, and has not acknowledged. Thread-safe.</summary>
internal sealed class RecordsInHand
{
    private readonly Lock _gate = new();
    private readonly Dictionary<(TopicPartition Partition, long Offset), Delivery> _deliveries = [];

    /// <param name="Earlier">
    /// After a lost connection, a record can arrive again while its handler runs. Both handlers will acknowledge it.
    /// </param>
    private sealed record Delivery(RecordLock Held, Delivery? Earlier);

    public void Add(RecordLock held)
    {
        lock (_gate)
        {
            var key = (held.Partition.Partition, held.Offset);
            var earlier = _deliveries.GetValueOrDefault(key);

            // An application that lets a lock run out may never acknowledge that delivery.
            _deliveries[key] = new Delivery(held, earlier is { Held.IsRenewable: true } ? earlier : null);
        }
    }

    public RecordLock? Find(TopicPartition partition, long offset)
    {
        lock (_gate)
        {
            return _deliveries.GetValueOrDefault((partition, offset))?.Held;
        }
    }

    /// <returns>False if the record is not in hand.</returns>
    public bool TryAcknowledge(TopicPartition partition, long offset, ShareAckType outcome)
    {
        lock (_gate)
        {
            if (!_deliveries.Remove((partition, offset), out var delivery))
            {
                return false;
            }

            if (delivery.Earlier is { } earlier)
            {
                _deliveries.Add((partition, offset), earlier);
            }

            delivery.Held.Owner.Acknowledge(delivery.Held, outcome);
            return true;
        }
    }

    public void AcceptAll()
    {
        lock (_gate)
        {
            foreach (var (held, _) in _deliveries.Values)
            {
                held.Owner.Acknowledge(held, ShareAckType.Accept);
            }

            _deliveries.Clear();
        }
    }
}
