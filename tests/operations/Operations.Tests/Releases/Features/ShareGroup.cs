using Milena.Client;
using Milena.Support;

namespace Milena.Operations.Tests.Releases.Features;

/// <summary>A share group that has released a record between two accepted ones.</summary>
internal sealed class ShareGroup(Fixture fixture) : Feature(fixture, "0.2.0")
{
    private const string Name = "jobs";

    public override async Task CreateAsync()
    {
        await Node.CreateTopicAsync(Name);
        await Node.Admin.AlterConfigAsync(ConfigResource.Group(Name), "share.auto.offset.reset", "earliest");
    }

    public override async Task WorkAsync(int round)
    {
        var released = $"released {round}";
        HashSet<string> expected = [$"first {round}", released, $"last {round}"];
        await Task.WhenAll(expected.Select(value => Node.SendAsync(Name, key: null, value)));
        if (round > 0)
        {
            expected.Add($"released {round - 1}");
        }

        // A backup has only the start offset.
        if (Fixture.IsRestored)
        {
            expected.Add($"last {round - 1}");
        }

        await using var consumer =
            Node.Client.CreateShareConsumer<string, string>([Name], Name, new() { AcceptsByItself = false });
        HashSet<string> received = [];
        while (!received.IsSupersetOf(expected))
        {
            foreach (var record in await consumer.NextBatchAsync(Wait.Token()))
            {
                Assert.Contains(record.Value!, expected);
                received.Add(record.Value!);
                var outcome = record.Value == released ? Acknowledgement.Release : Acknowledgement.Accept;
                consumer.Acknowledge(record, outcome);
            }

            await consumer.CommitAsync();
        }
    }

    public override async Task DescribeAsync(Facts facts)
    {
        var offsets = (await Node.Admin.ListShareOffsetsAsync([Name])).Values[Name];
        facts.AddSorted($"{Name}: start offsets", offsets.Select(offset => $"{offset.Key} at {offset.Value.Offset}"));
        facts.AddSorted(
            $"{Name}: group settings", await Node.ReadSettingsAsync(ConfigResource.Group(Name), ConfigSource.Group));
    }
}
