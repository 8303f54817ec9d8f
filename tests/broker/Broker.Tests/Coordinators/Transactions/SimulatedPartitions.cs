using Milena.Coordinators.Transactions;
using Milena.Model;

namespace Milena.Broker.Tests.Coordinators.Transactions;

/// <summary>A record written in a transaction, and the transaction's outcome.</summary>
/// <param name="Transaction">A token by which the test identifies the transaction.</param>
internal sealed record WrittenRecord(object Transaction, TopicPartition Partition)
{
    /// <summary>True if committed, false if aborted, and null while the transaction is open.</summary>
    public bool? IsCommitted { get; set; }
}

/// <summary>Simulates partitions: tracks each producer's open records, and applies transaction markers.</summary>
internal sealed class SimulatedPartitions
{
    private readonly Dictionary<(TopicPartition Partition, long ProducerId), (short Epoch, List<WrittenRecord> Open)> _producers = [];

    public List<WrittenRecord> Records { get; } = [];

    /// <returns>False if the record was rejected because the producer is fenced.</returns>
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
