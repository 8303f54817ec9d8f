using Milena.Client;
using Milena.Model;

namespace Milena.Operations.Tests.Releases.Features;

/// <summary>Committed and aborted transactions, with a group's offsets in them.</summary>
internal sealed class EndedTransactions(Fixture fixture) : Feature(fixture, "0.2.0")
{
    private const string Name = "transactions";

    private static readonly TopicPartition Partition = new(Name, 0);

    public override Task CreateAsync() => Node.CreateTopicAsync(Name);

    public override async Task WorkAsync(int round)
    {
        await using var producer = Node.Client.CreateProducer(new() { TransactionalId = Name });
        await (await WriteAsync(producer, $"committed {round}", groupOffset: round + 1)).CommitAsync();
        await (await WriteAsync(producer, $"aborted {round}", groupOffset: 0)).AbortAsync();
        await Node.WhenTransactionsHaveEndedAsync(Name);
        await Node.SendAsync(Name, key: null, $"plain {round}");

        var values = (await Node.ReadAsync(Name)).Select(record => record.Value);
        var expected = ListRounds(round, earlier => $"committed {earlier}, plain {earlier}");
        Assert.Equal(string.Join(", ", expected), string.Join(", ", values));
        var offsets = await Node.Admin.ListGroupOffsetsAsync([Name], requireStable: true);
        Assert.Equal(round + 1, offsets.Values[Name][Partition].Offset);
    }

    public override async Task DescribeAsync(Facts facts)
    {
        await Node.DescribeTopicAsync(facts, Name, Fixture.IsRestored);
        if (!Fixture.IsRestored)
        {
            var producer = (await Node.Admin.DescribeTransactionsAsync([Name])).Values[Name];
            facts[$"{Name}: producer"] =
                [$"{producer.ProducerId} with epoch {producer.ProducerEpoch}: {producer.State}"];
            facts[$"{Name}: with aborted records"] =
                [.. (await Node.ReadAsync(Name, readCommitted: false)).Select(NodeRecords.FormatRecord)];
            facts[$"{Name}: offset"] = [$"{(await Node.Admin.ListGroupOffsetsAsync(Name))[Partition].Offset}"];
        }
    }

    private static async Task<Transaction> WriteAsync(Producer producer, string value, long groupOffset)
    {
        var transaction = await producer.BeginTransactionAsync();
        await producer.SendAsync(Name, "key", value, Serdes.For<string>(), Serdes.For<string>());
        await transaction.AddOffsetsAsync(
            new ConsumerGroupMetadata(Name, Generation: -1, MemberId: "", InstanceId: null),
            new Dictionary<TopicPartition, CommittedOffset> { [Partition] = new(groupOffset) });
        return transaction;
    }
}
