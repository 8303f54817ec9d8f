using Milena.Client;
using Milena.Support;

namespace Milena.Operations.Tests.Releases.Features;

/// <summary>A topic whose older records are only in the tiered store, which is a folder.</summary>
internal sealed class TieredTopic(Fixture fixture) : Feature(fixture, "0.2.0")
{
    private const string Topic = "tiered";
    private const int RecordsPerRound = 3;

    public override Task CreateAsync() => Node.CreateTopicAsync(
        Topic, partitions: 1, "remote.storage.enable=true", "local.retention.bytes=1", "segment.ms=1000");

    public override async Task WorkAsync(int round)
    {
        var first = round * RecordsPerRound;
        for (var offset = first; offset < first + RecordsPerRound; offset++)
        {
            // A minute between the timestamps gives each record a segment.
            var timestamp = ReleaseProgram.Date.AddHours(-1).AddMinutes(offset);
            var position = await Node.Client.SendAsync(Topic, $"{offset}", "old", timestamp: timestamp);
            Assert.Equal(offset, position.Offset);
        }

        await Wait.UntilAsync(
            () => Node.Admin.ListOffsetsAsync(Topic, OffsetSpec.EarliestLocal), starts => starts[0].Offset > first);
        Assert.Equal(first + RecordsPerRound, (await Node.ReadAsync(Topic)).Count);
    }

    public override Task DescribeAsync(Facts facts) => Node.DescribeTopicAsync(facts, Topic, Fixture.IsRestored);
}
