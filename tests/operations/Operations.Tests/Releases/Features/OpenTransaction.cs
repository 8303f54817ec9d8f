using Milena.Client;
using Milena.Model;
using Milena.Protocol;
using Milena.Support;

namespace Milena.Operations.Tests.Releases.Features;

/// <summary>A transaction that is open when the node stops. Its producer commits it after the next start.</summary>
internal sealed class OpenTransaction(Fixture fixture) : Feature(fixture, "0.2.0")
{
    private const string Name = "open-transaction";

    /// <summary>A backup would wait for its end.</summary>
    public override bool IsInBackup => false;

    public override Task CreateAsync() => Node.CreateTopicAsync(Name);

    public override async Task WorkAsync(int round)
    {
        using var client = new WireClient("127.0.0.1", Node.Port);
        if (round > 0)
        {
            var open = await DescribeProducerAsync();
            var commit = new EndTxnRequest
            {
                TransactionalId = Name,
                ProducerId = open.ProducerId,
                ProducerEpoch = (short)open.ProducerEpoch,
                Committed = true,
            };
            Assert.Equal(ErrorCode.None, ((EndTxnResponse)client.Ask(ApiKey.EndTxn, 3, commit)!).ErrorCode);
            Assert.Equal(round, (await Node.ReadValuesAsync(Name, round)).Count);
        }

        Begin(client);
    }

    public override async Task DescribeAsync(Facts facts)
    {
        var producer = await DescribeProducerAsync();
        var stable = await Node.Admin.ListOffsetsAsync(Name, OffsetSpec.Latest, readCommitted: true);
        var end = await Node.Admin.ListOffsetsAsync(Name, OffsetSpec.Latest);
        facts[Name] =
        [
            $"{producer.ProducerId} with epoch {producer.ProducerEpoch}: {producer.State}",
            $"in {string.Join(", ", producer.Partitions)}, stable up to {stable[0].Offset} of {end[0].Offset}",
        ];
    }

    /// <summary>By single requests, because a client would abort the transaction when it closes.</summary>
    private static void Begin(WireClient client)
    {
        var init = new InitProducerIdRequest { TransactionalId = Name, TransactionTimeoutMs = 900_000 };
        var producer = new InitProducerIdResponse();
        Wait.Until(() =>
        {
            producer = (InitProducerIdResponse)client.Ask(ApiKey.InitProducerId, 1, init)!;
            return producer.ErrorCode == ErrorCode.None;
        });

        var add = new AddPartitionsToTxnRequest
        {
            V3AndBelowTransactionalId = Name,
            V3AndBelowProducerId = producer.ProducerId,
            V3AndBelowProducerEpoch = producer.ProducerEpoch,
            V3AndBelowTopics = [new() { Name = Name, Partitions = [0] }],
        };
        client.Ask(ApiKey.AddPartitionsToTxn, 3, add);

        var batch = Batches.Idempotent(producer.ProducerId, producer.ProducerEpoch, sequence: 0, transactional: true);
        var produce = new ProduceRequest
        {
            TransactionalId = Name,
            Acks = -1,
            TimeoutMs = (int)Wait.Timeout.TotalMilliseconds,
            TopicData = [new() { Name = Name, PartitionData = [new() { Index = 0, Records = new(batch) }] }],
        };
        var response = (ProduceResponse)client.Ask(ApiKey.Produce, 9, produce)!;
        Assert.Equal(ErrorCode.None, response.Responses[0].PartitionResponses[0].ErrorCode);
    }

    private async Task<TransactionDescription> DescribeProducerAsync() =>
        (await Node.Admin.DescribeTransactionsAsync([Name])).Values[Name];
}
