using System.Diagnostics;
using Confluent.Kafka;
using Milena.Faults.Checking;

namespace Milena.Faults.Load;

/// <summary>Offsets that a group's member commits in one request, kept in the group's ledger.</summary>
internal sealed class TriedCommit(CommitLedger ledger, Stopwatch clock, IReadOnlyList<TopicPartitionOffset> offsets)
{
    private readonly TimeSpan _sent = clock.Elapsed;

    /// <summary>Waits for the coordinator's response.</summary>
    /// <returns>Those that were not acknowledged.</returns>
    public IReadOnlyList<TopicPartitionOffset> Send(IConsumer<Ignore, byte[]> consumer)
    {
        foreach (var offset in offsets)
        {
            ledger.Try(offset.Partition.Value, offset.Offset.Value);
        }

        try
        {
            consumer.Commit(offsets);
            return RecordResults(offsets.Select(offset => (offset, false)));
        }
        catch (TopicPartitionOffsetException e)
        {
            return RecordResults(e.Results.Select(result => (result.TopicPartitionOffset, result.Error.IsError)));
        }
        catch (KafkaException)
        {
            return offsets;
        }
    }

    private List<TopicPartitionOffset> RecordResults(IEnumerable<(TopicPartitionOffset Offset, bool Failed)> results)
    {
        var failed = new List<TopicPartitionOffset>();
        foreach (var (offset, hasFailed) in results)
        {
            if (hasFailed)
            {
                failed.Add(offset);
            }
            else
            {
                ledger.Acknowledge(offset.Partition.Value, offset.Offset.Value, _sent, clock.Elapsed);
            }
        }

        return failed;
    }
}
