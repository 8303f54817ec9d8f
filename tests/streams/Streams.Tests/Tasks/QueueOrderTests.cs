using Milena.Client;
using Milena.Model;

namespace Milena.Streams.Tests.Tasks;

public sealed class QueueOrderTests
{
    [Theory]
    [InlineData(1, 1)]
    [InlineData(2, 2)]
    [InlineData(3, 5)]
    [InlineData(4, 64)]
    public void A_task_chooses_the_same_queue_as_a_scan_of_all_queues(int seed, int partitions)
    {
        var random = new Random(seed);
        using var test = CreateTask(partitions);
        var task = test.Task;
        var offset = 0;
        for (var step = 0; step < 20_000; step++)
        {
            var queue = task.Queues[random.Next(partitions)];
            switch (random.Next(20))
            {
                case < 8:
                    // Few distinct times, so that many are equal or out of order.
                    queue.Add(CreateRecord(queue.Partition.Partition, offset++, (step / 100) + random.Next(5)));
                    break;
                case 8:
                    queue.LimitOffset = random.Next(3) == 0 ? offset - random.Next(20) : null;
                    break;
                case 9:
                    task.Preferred = random.Next(3) == 0 ? queue : null;
                    break;
                case 10 when queue.Count == 0:
                    task.RemovePartition(queue.Partition);
                    task.AddPartition(queue.Partition);
                    break;
                default:
                    Assert.Same(ScanForNext(task), task.FindNext());
                    task.Process();
                    break;
            }
        }
    }

    private static TestTask CreateTask(int partitions)
    {
        var builder = new StreamsBuilder();
        builder.Stream<string, string>("in").Filter((_, _) => false).To("out");
        var test = new TestTask(builder.Build());
        for (var partition = 0; partition < partitions; partition++)
        {
            test.Task.AddPartition(new TopicPartition("in", partition));
        }

        test.Task.Open();
        return test;
    }

    private static ConsumedRecord<byte[], byte[]> CreateRecord(int partition, long offset, long timeMs) =>
        new("in", partition, offset, DateTimeOffset.FromUnixTimeMilliseconds(timeMs), null, null, []);

    private static PartitionQueue? ScanForNext(StreamTask task)
    {
        if (task.Preferred is { Count: > 0 })
        {
            return task.Preferred;
        }

        return task.Queues.ToArray().Where(queue => queue.HasReadyRecord).MinBy(queue => queue.HeadTimestampMs);
    }
}
