using Milena.Client.Tests.Producing;
using Milena.Model;
using Milena.Protocol;
using Milena.Support;

namespace Milena.Client.Tests.Consuming;

public sealed class PendingOffsetTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task CommittedAsync_waits_for_pending_transactional_offsets(bool readCommitted)
    {
        var deadline = Wait.Token();
        var attempts = 0;
        var brokers = new ModelBrokers(partitions: 1)
        {
            OnNonProduceRequest = request => request switch
            {
                FindCoordinatorRequest =>
                    new FindCoordinatorResponse
                    {
                        Coordinators = [new() { Key = "group", NodeId = 1, Host = "one", Port = 1 }],
                    },
                OffsetFetchRequest fetch => Respond(FetchOffset(fetch.RequireStable)),
                _ => null,
            },
        };
        await using var client = MilenaClient.Connect(
            brokers, "model:1", new ClientOptions { RetryBackoff = TimeSpan.FromMilliseconds(1) });
        await using var consumer = client.CreateConsumer<string, int>(
            "group", new ConsumerOptions { ReadCommitted = readCommitted });
        var partition = new TopicPartition(ModelBrokers.Topic, 0);
        Assert.Equal(5, (await consumer.CommittedAsync([partition], deadline))[partition].Offset);

        // The old offset is 3. A pending transaction commits offset 5, which becomes stable at the third attempt.
        (long Offset, ErrorCode Error) FetchOffset(bool requireStable)
        {
            if (!requireStable)
            {
                return (3, ErrorCode.None);
            }

            attempts++;
            return attempts < 3 ? (-1, ErrorCode.UnstableOffsetCommit) : (5, ErrorCode.None);
        }

        static OffsetFetchResponse Respond((long Offset, ErrorCode Error) partition) => new()
        {
            Groups =
            [
                new()
                {
                    GroupId = "group",
                    Topics =
                    [
                        new()
                        {
                            Name = ModelBrokers.Topic,
                            Partitions = [new() { CommittedOffset = partition.Offset, ErrorCode = partition.Error }],
                        }
                    ]
                }
            ],
        };
    }
}
