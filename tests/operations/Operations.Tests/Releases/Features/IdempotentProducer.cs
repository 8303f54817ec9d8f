using Milena.Client;
using Milena.Model;
using Milena.Protocol;
using Milena.Support;

namespace Milena.Operations.Tests.Releases.Features;

/// <summary>A producer that continues its sequence, and sends its last batch again.</summary>
internal sealed class IdempotentProducer(Fixture fixture) : Feature(fixture, "0.1.0")
{
    private const string Topic = "idempotent";

    /// <summary>A producer expires some days after its last timestamp, so that one is far ahead.</summary>
    private static readonly long TimestampMs = ReleaseProgram.Date.AddYears(100).ToUnixTimeMilliseconds();

    public override bool IsInBackup => false;

    public override async Task CreateAsync() => await Node.CreateTopicAsync(
        Topic, partitions: 1, $"message.timestamp.after.max.ms={FixtureSettings.TwoCenturiesMs}");

    public override async Task WorkAsync(int round)
    {
        var log = new WireLog(Node.Address, Topic);
        var newId = AllocateProducerId();
        var id = round == 0 ? newId : ReadProducerId(log);
        if (round > 0)
        {
            Assert.True(newId > id, $"The producer id {newId} may have been given before.");
            Assert.Equal(round - 1, log.Append(Batches.Idempotent(id, 0, round - 1, timestampMs: TimestampMs)));
        }

        Assert.Equal(round, log.Append(Batches.Idempotent(id, 0, round, timestampMs: TimestampMs)));
        Assert.Equal(round + 1, (await Node.Admin.ListOffsetsAsync(Topic, OffsetSpec.Latest))[0].Offset);
    }

    public override Task DescribeAsync(Facts facts)
    {
        facts[$"{Topic}: batches"] = [.. new WireLog(Node.Address, Topic).Read().Select(Convert.ToHexString)];
        return Task.CompletedTask;
    }

    private static long ReadProducerId(WireLog log)
    {
        Assert.Equal(ErrorCode.None, RecordBatchHeader.TryRead(log.Read()[0], out var header));
        return header.ProducerId;
    }

    private long AllocateProducerId()
    {
        using var client = new WireClient("127.0.0.1", Node.Port);
        long id = -1;
        Wait.Until(() =>
        {
            var request = new InitProducerIdRequest { TransactionalId = null };
            id = ((InitProducerIdResponse)client.Ask(ApiKey.InitProducerId, 1, request)!).ProducerId;
            return id >= 0;
        });
        return id;
    }
}
