using Milena.Model;
using Milena.Replication;
using Milena.Storage;
using Milena.Support;

namespace Milena.Broker.Tests.Replication;

public sealed class GatheredAppendTests
{
    private static readonly TopicPartition Orders = new(TestCluster.Topic, 0);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Queued_appends_share_a_write_and_its_result_and_run_before_later_messages(bool fails)
    {
        await using var cluster = TestCluster.Start();
        await cluster.AppendAsync(Orders, Batches.Plain());
        var leader = cluster.Nodes[1];
        var began = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var released = new TaskCompletionSource();
        var writes = 0;
        cluster.DiskOf(1).Fault = (operation, path) =>
        {
            if (operation != DiskOperation.Write || !path.EndsWith(LogFiles.LogSuffix, StringComparison.Ordinal))
            {
                return;
            }

            began.TrySetResult();
            released.Task.Wait();
            if (Interlocked.Increment(ref writes) > 1 && fails)
            {
                throw new IOException("Input/output error.");
            }
        };
        var first = leader.AppendAsync(Orders, Batches.Plain(), acks: 0);
        await began.Task.InTime();
        List<Task<AppendOutcome>> appends =
            [.. Enumerable.Range(0, 50).Select(i => leader.AppendAsync(Orders, Batches.Idempotent(7, 0, i), 1))];
        var barrier = leader.BarrierAsync(Orders);
        released.SetResult();

        Assert.Equal(1, (await first).BaseOffset);
        Assert.Equal(fails ? 2 : 52, await barrier);
        Assert.Equal(
            Enumerable.Range(2, 50)
                .Select(offset => fails ? (ErrorCode.KafkaStorageError, -1L) : (ErrorCode.None, offset)),
            (await Task.WhenAll(appends)).Select(outcome => (outcome.Error, outcome.BaseOffset)));
        // A follower's progress message between two appends splits them into separate writes.
        Assert.InRange(writes, 2, 20);
    }
}
