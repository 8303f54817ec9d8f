using Milena.Model;

namespace Milena.Client.Tests.Consuming;

[Collection(NodeFixture.Collection)]
public sealed class ConsumerProtocolOnMilenaTests(NodeFixture node) : ConsumerProtocolTests(node);

[Trait("Set", "Full")]
[Collection(KafkaFixture.Collection)]
public sealed class ConsumerProtocolOnKafkaTests(KafkaFixture kafka) : ConsumerProtocolTests(kafka);

/// <summary>The consumer group protocol of KIP-848, in which the coordinator assigns the partitions.</summary>
public abstract class ConsumerProtocolTests(IServer server) : ConsumerTest(server)
{
    private static readonly ConsumerOptions ConsumerProtocolOptions = new() { GroupProtocol = GroupProtocol.Consumer };

    [SkippableFact]
    public async Task Members_share_the_partitions_and_take_over_from_one_that_leaves()
    {
        CreateTopic("newer", 4);
        var events = new List<string>();
        var first = Client.CreateConsumer<string, int>("newcomers", ConsumerProtocolOptions);
        first.Subscribe(
            ["newer"],
            new RebalanceCallbacks
            {
                Revoked = partitions => Task.Run(() => events.Add($"revoked {partitions.Count}")),
            });
        await ReadUntilAsync(first, () => first.Assignment.Count == 4, "all partitions");
        await using var second = Client.CreateConsumer<string, int>(["newer"], "newcomers", ConsumerProtocolOptions);
        var reading = ReadUntilAsync(second, () => second.Assignment.Count == 2, "half of the partitions");
        await ReadDuringAsync(first, reading, "the second member");
        Assert.Equal(4, first.Assignment.Concat(second.Assignment).Distinct().Count());
        Assert.Equal(["revoked 2"], events);
        for (var partition = 0; partition < 4; partition++)
        {
            await SendAsync("newer", partition, partition, 1);
        }

        var values = await ReadAsync(first, 2);
        await first.CommitAsync(Deadline);
        await first.DisposeAsync();
        values.AddRange(await ReadAsync(second, 2));
        Assert.Equal([0, 1, 2, 3], values.Order());
    }

    [SkippableFact]
    public async Task Partitions_move_to_another_member_even_if_the_Revoked_callback_throws()
    {
        CreateTopic("failing", 2);
        var calls = 0;
        await using var first = Client.CreateConsumer<string, int>("failers", ConsumerProtocolOptions);
        first.Subscribe(
            ["failing"],
            new RebalanceCallbacks
            {
                Revoked = _ =>
                {
                    if (Interlocked.Increment(ref calls) == 1)
                    {
                        throw new InvalidOperationException("failed");
                    }

                    return Task.CompletedTask;
                },
            });
        await ReadUntilAsync(first, () => first.Assignment.Count == 2, "all partitions");
        await using var second = Client.CreateConsumer<string, int>(["failing"], "failers", ConsumerProtocolOptions);
        var reading = ReadUntilAsync(second, () => second.Assignment.Count == 1, "the partition that goes");
        await Assert.ThrowsAsync<InvalidOperationException>(
            () => ReadUntilAsync(first, () => false, "the callback's failure"));
        await ReadDuringAsync(first, reading, "the second member");
    }
}
