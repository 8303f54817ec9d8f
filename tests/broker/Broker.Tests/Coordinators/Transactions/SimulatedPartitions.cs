using Milena.Coordinators.Transactions;
using Milena.Model;

namespace Milena.Broker.Tests.Coordinators.Transactions;

/// <summary>A record that a producer has written in a transaction, and what became of it.</summary>
/// <param name="Transaction">Which transaction it belongs to, for the test.</param>
internal sealed record WrittenRecord(object Transaction, TopicPartition Partition)
{
    /// <summary>Null while consumers of committed records wait for it.</summary>
    public bool? IsCommitted { get; set; }
}

/// <summary>The partitions' part in transactions: what is open of each producer, and the markers that end it.</summary>
internal sealed class SimulatedPartitions
{
    private readonly Dictionary<(TopicPartition Partition, long ProducerId), (short Epoch, List<WrittenRecord> Open)> _producers = [];

    public List<WrittenRecord> Records { get; } = [];

    /// <returns>Whether the partition has taken the record: not from a producer that is fenced.</returns>
    public bool Produce(TopicPartition partition, long producerId, short epoch, object transaction)
    {
        var producer = _producers.GetValueOrDefault((partition, producerId), (epoch, []));
        if (epoch < producer.Epoch)
        {
            return false;
        }

        var record = new WrittenRecord(transaction, partition);
        Records.Add(record);
        producer.Open.Add(record);
        _producers[(partition, producerId)] = (epoch, producer.Open);
        return true;
    }

    public void Write(WriteMarkers end)
    {
        foreach (var partition in end.Partitions)
        {
            var producer = _producers.GetValueOrDefault((partition, end.ProducerId), (end.Epoch, []));
            if (end.Epoch < producer.Epoch)
            {
                continue;
            }

            producer.Open.ForEach(record => record.IsCommitted = end.Commit);
            _producers[(partition, end.ProducerId)] = (end.Epoch, []);
        }
    }
}
