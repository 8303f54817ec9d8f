using Milena.Client;
using Milena.Model;

namespace Milena.Operations.Tests.Releases.Features;

/// <summary>An event store: reads by key, appends on a version, and a repeated append.</summary>
internal sealed class KeyIndexedTopic(Fixture fixture) : Feature(fixture, "0.4.0")
{
    private const string Topic = "events";

    private static readonly string[] Keys = ["ann", "bob"];

    /// <summary>Short segments, so that closed ones have their index files.</summary>
    public override Task CreateAsync() =>
        Node.CreateTopicAsync(Topic, partitions: 1, "milena.key.index=true", "segment.ms=1");

    public override async Task WorkAsync(int round)
    {
        foreach (var (index, key) in Keys.Index())
        {
            var version = (round * Keys.Length) + index;
            if (round > 0)
            {
                // The repetition of the last append stores nothing.
                Assert.Equal(version - Keys.Length, await AppendAsync(key, round - 1, version - Keys.Length));
                await Assert.ThrowsAsync<VersionConflictException>(
                    () => Node.Client.Keys.AppendAsync(Topic, key, KeyVersion.None, "stale"));
            }

            Assert.Equal(version, await AppendAsync(key, round, version));
        }
    }

    public override async Task DescribeAsync(Facts facts)
    {
        await Node.DescribeTopicAsync(facts, Topic, Fixture.IsRestored);
        if (Fixture.IsRestored && !Fixture.IsAtLeast("0.5.0"))
        {
            // The restore makes these defaults the topic's own settings.
            string[] added = ["cleanup.policy=delete", "retention.bytes=-1"];
            facts[$"{Topic}: settings"] = [.. facts[$"{Topic}: settings"].Except(added)];
        }

        foreach (var key in Keys)
        {
            var records = Node.Client.Keys.ReadAsync<string, string>(Topic, key);
            facts[$"{Topic}: the key {key}"] = await records.Select(NodeRecords.FormatRecord).ToArrayAsync();
        }
    }

    private Task<long> AppendAsync(string key, int round, long version)
    {
        var expected = round == 0 ? KeyVersion.None : version - Keys.Length;
        return Node.Client.Keys.AppendRecordsAsync<string, string>(
            Topic, key, expected, [new($"round {round}")], appendId: $"{key}-{round}");
    }
}
