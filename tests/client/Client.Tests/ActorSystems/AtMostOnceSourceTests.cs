using Akka.Streams.Dsl;
using Milena.Client.Akka;
using Milena.Model;
using Milena.Protocol;
using Milena.Support;

namespace Milena.Client.Tests.ActorSystems;

public sealed class AtMostOnceSourceTests(NodeFixture node) : StreamTest(node)
{
    [Fact]
    public async Task A_record_whose_commit_the_group_refuses_is_emitted_only_after_a_later_commit()
    {
        await FillAsync("once", partitions: 1, count: 1);
        var commits = 0;
        var transport = new WatchedTransport
        {
            Asking = (key, _) =>
            {
                if (key == ApiKey.OffsetCommit && Interlocked.Increment(ref commits) == 1)
                {
                    throw new CommitFailedException(ErrorCode.IllegalGeneration, "The group is rebalancing.");
                }
            },
        };
        await using var client = MilenaClient.Connect(transport, Address);
        var settings = CreateConsumerSettings("once") with { Client = client };

        var committed = await MilenaConsumer.AtMostOnceSource(settings, Subscriptions.Topics("once"))
            .SelectAsync(1, _ => GetCommittedOffsetsAsync("once"))
            .RunWith(Sink.First<IEnumerable<long>>(), Materializer)
            .WaitAsync(Deadline);

        Assert.Equal([1L], committed);
    }
}
