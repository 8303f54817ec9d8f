using Milena.Model;
using Milena.Protocol;

namespace Milena.Broker.Tests.BrokerSimulation;

/// <summary>
/// An idempotent producer, readers of the leader and of any replica, and deletions of old records. The producer's
/// n-th record must be at offset n, which rules out losses, duplicates and reordering.
/// </summary>
internal sealed class PlainRecordsWorkload(SimulatedCluster cluster, SimulatedPartition partition) : IWorkload
{
    private static readonly TimeSpan MaxPause = TimeSpan.FromMilliseconds(300);
    private static readonly TimeSpan MaxPauseBetweenDeletions = TimeSpan.FromSeconds(10);

    private readonly SimulatedClient _client = cluster.CreateClient($"plain-{partition.Index}");

    /// <summary>How much a deletion may take. With all, the log start moves into unsynced records.</summary>
    private readonly double _maxDeletedShare = cluster.World.Random.Pick([0.5, 1]);
    private long _createdCount;
    private long _acknowledgedCount;
    private long _deletedUpTo;

    public Task RunAsync()
    {
        var producer = new IdempotentProducer(_client, partition);
        return _client.Process.RunAllAsync(
            () => _client.RepeatThroughFaultsAsync(
                MaxPause, () => producer.SendBatchesAsync(CreateRecord, OnAcknowledged)),
            () => ReadThroughFaultsAsync(_client.RouteToLeader(partition)),
            () => ReadThroughFaultsAsync(_client.RouteToAnyReplica(partition)),
            () => _client.RepeatThroughFaultsAsync(MaxPauseBetweenDeletions, DeleteOldRecordsAsync));
    }

    public async Task CheckAsync()
    {
        var reader = new PartitionReader(_client.RouteToLeader(partition), partition) { Position = _deletedUpTo };
        CheckConsecutiveRecords(_deletedUpTo, await reader.ReadToEndAsync());
        if (reader.Position != _acknowledgedCount)
        {
            throw new ViolationException(
                $"{partition} ends at {reader.Position}, and {_acknowledgedCount} records were acknowledged.");
        }

        var logStarts = cluster.GetLogs(partition).Values.Select(log => log.LogStartOffset);
        if (logStarts.Any(start => start != _deletedUpTo))
        {
            throw new ViolationException(
                $"{partition} was deleted up to {_deletedUpTo}, and its logs start at {string.Join(", ", logStarts)}.");
        }
    }

    private static RecordContent ContentAt(long offset) => new("number", $"{offset}");

    private RecordContent CreateRecord()
    {
        _createdCount++;
        return ContentAt(_createdCount - 1);
    }

    private void OnAcknowledged(StoredRecord record)
    {
        CheckConsecutiveRecords(_acknowledgedCount, [record]);
        _acknowledgedCount++;
    }

    private Task ReadThroughFaultsAsync(BrokerRoute route)
    {
        var reader = new PartitionReader(route, partition);
        return _client.RepeatThroughFaultsAsync(MaxPause, async () =>
        {
            reader.Position = Math.Max(reader.Position, _deletedUpTo);
            CheckConsecutiveRecords(reader.Position, await reader.FetchOnceAsync());
        });
    }

    private async Task DeleteOldRecordsAsync()
    {
        // The last record stays, because a replica without any batch of the producer takes a duplicate for new.
        var limit = (long)(_acknowledgedCount * _maxDeletedShare);
        _deletedUpTo = _client.Random.NextInt64(_deletedUpTo, limit);
        var request = new DeleteRecordsRequest
        {
            TimeoutMs = BrokerRoute.BrokerTimeoutMs,
            Topics =
            [
                new()
                {
                    Name = partition.Topic,
                    Partitions = [new() { PartitionIndex = partition.Index, Offset = _deletedUpTo }],
                },
            ],
        };
        var leader = _client.RouteToLeader(partition);
        while (true)
        {
            var response = await leader.SendAsync(request, ErrorOf, ErrorCode.OffsetOutOfRange);
            if (ErrorOf(response) == ErrorCode.None)
            {
                leader.Disconnect();
                return;
            }

            await leader.BackOffAsync("a deletion above the high watermark of a new leader");
        }

        static ErrorCode ErrorOf(DeleteRecordsResponse response) => response.Topics[0].Partitions[0].ErrorCode;
    }

    private void CheckConsecutiveRecords(long firstOffset, List<StoredRecord> records)
    {
        foreach (var (index, record) in records.Index())
        {
            var expectedOffset = firstOffset + index;
            if (record != new StoredRecord(expectedOffset, ContentAt(expectedOffset)))
            {
                throw new ViolationException(
                    $"{partition} has {record.Content} at offset {record.Offset}, not record {expectedOffset}.");
            }
        }
    }
}
