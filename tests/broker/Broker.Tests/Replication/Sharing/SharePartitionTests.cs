using Milena.Broker.Sharing;
using Milena.Coordinators.Share;
using Milena.Model;

namespace Milena.Broker.Tests.Replication.Sharing;

public sealed class SharePartitionTests
{
    private static readonly ShareLimits Limits = new(MaxRecordLocks: 100, MaxDeliveries: 5, LockMs: 30_000);
    private static readonly LogBatch[] TenRecords = [new(0, 9, HasRecords: true)];

    [Fact]
    public void A_record_is_redelivered_when_its_lock_expires()
    {
        var partition = new SharePartition(Limits, 0, []);
        Assert.Equal(
            [new AcquiredRange(0, 9, 1)], partition.Acquire("a", 0, TenRecords, 500, isStrict: false, nowMs: 0));
        Assert.Equal(10, partition.NextOffset(29_999));
        Assert.Equal(30_000, partition.NextDueMs(0));
        partition.Expire(30_000);
        Assert.Equal(0, partition.NextOffset(30_000));
        Assert.Equal(ErrorCode.InvalidRecordState, partition.Acknowledge("a", [new(0, 9, [1])], 30_000));
        Assert.Equal(
            [new AcquiredRange(0, 9, 2)], partition.Acquire("b", 0, TenRecords, 500, isStrict: false, nowMs: 30_000));
    }

    [Fact]
    public void New_records_wait_while_too_many_are_in_flight()
    {
        var partition = new SharePartition(Limits with { MaxRecordLocks = 10 }, 0, []);
        partition.Acquire("a", 0, TenRecords, 500, isStrict: false, nowMs: 0);
        Assert.Null(partition.NextOffset(0));
        partition.Acknowledge("a", [new(0, 3, [1])], 0);
        Assert.Equal(10, partition.NextOffset(0));
    }

    [Fact]
    public void A_poison_record_does_not_prevent_delivery_of_other_records()
    {
        var partition = new SharePartition(Limits, 0, []);
        var accepted = new HashSet<long>();
        for (var crash = 0; crash < 100 && partition.StartOffset < 10; crash++)
        {
            while (partition.NextOffset(0) is { } from and < 10
                && partition.Acquire("a", from, TenRecords, 10, isStrict: true, nowMs: 0) is [.. var taken])
            {
                if (taken.Exists(range => range.First <= 4 && range.Last >= 4))
                {
                    // Record 4 crashes the consumer before it acknowledges any record.
                    partition.Release("a", 0);
                    break;
                }

                foreach (var range in taken)
                {
                    partition.Acknowledge("a", [new(range.First, range.Last, [1])], 0);
                    accepted.UnionWith(
                        Enumerable.Range((int)range.First, (int)(range.Last - range.First) + 1)
                            .Select(offset => (long)offset));
                }
            }
        }

        Assert.Equal([0, 1, 2, 3, 5, 6, 7, 8, 9], accepted.Order());
    }

    [Fact]
    public void A_new_leader_resumes_from_the_persisted_state()
    {
        var partition = new SharePartition(Limits, 0, []);
        partition.Acquire("a", 0, TenRecords, 500, isStrict: false, nowMs: 0);
        Assert.Null(partition.TakeChanges());
        partition.Acknowledge("a", [new(3, 4, [1]), new(6, 8, [1, 2, 3])], 0);
        var change = partition.TakeChanges()!;
        Assert.Equal((0, 4), (change.StartOffset, change.CompleteCount));
        Assert.Equal(
            [
                new(3, 4, DeliveryStates.Acknowledged, 1),
                new(6, 6, DeliveryStates.Acknowledged, 1),
                new(7, 7, DeliveryStates.Available, 1),
                new(8, 8, DeliveryStates.Archived, 1)
            ],
            change.Batches);
        var next = new SharePartition(Limits, change.StartOffset, change.Batches);
        Assert.Equal(
            [new(0, 2, 1), new(5, 5, 1), new(7, 7, 2), new(9, 9, 1)],
            next.Acquire("b", next.NextOffset(0)!.Value, TenRecords, 500, isStrict: false, nowMs: 0));
    }

    [Fact]
    public void An_ordered_group_delivers_the_first_open_record_of_every_key_wherever_reads_end()
    {
        for (var seed = 0; seed < 200; seed++)
        {
            var random = new Random(seed);
            var keys = Enumerable.Range(0, 100).Select(_ => (ulong)random.Next(1 + random.Next(12))).ToArray();
            var open = Enumerable.Range(0, keys.Length).Select(offset => (long)offset).ToList();
            var partition = new SharePartition(Limits with { OrdersByKey = true, MaxDeliveries = 100 }, 0, []);
            while (open.Count > 0)
            {
                var held = AcquireBatchByBatch(partition, keys, random);
                Assert.True(held.SequenceEqual(open.DistinctBy(offset => keys[offset])), $"seed {seed}");
                var done = held[random.Next(held.Count)];
                var type = random.Next(5) == 0 ? AcknowledgeType.Release : AcknowledgeType.Accept;
                partition.Acknowledge("a", [new(done, done, [(sbyte)type])], 0);
                if (type == AcknowledgeType.Accept)
                {
                    open.Remove(done);
                }
            }
        }
    }

    /// <returns>All offsets that are acquired afterwards.</returns>
    private static List<long> AcquireBatchByBatch(SharePartition partition, ulong[] keys, Random random)
    {
        const int BatchRecords = 5;
        for (var read = 0; read < keys.Length && partition.NextOffset(0) is { } from && from < keys.Length; read++)
        {
            var first = from - (from % BatchRecords);
            var batch = new LogBatch(first, first + BatchRecords - 1, HasRecords: true);
            for (var offset = first; offset <= batch.Last; offset++)
            {
                partition.SetKeyHash(offset, keys[offset]);
            }

            partition.Acquire("a", from, [batch], random.Next(1, 4), isStrict: random.Next(2) == 0, nowMs: 0);
        }

        var acquired = partition.InFlightRanges.Where(range => range.State == DeliveryState.Acquired);
        return [.. acquired.SelectMany(range => Enumerable.Sequence(range.First, range.Last, 1))];
    }
}
