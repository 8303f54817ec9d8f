using System.Text.Json.Nodes;
using Milena.Client;
using Milena.Model;
using Milena.Support;

namespace Milena.Operations.Tests.Releases.Features;

/// <summary>
/// A mirror of a second node, with a topic in each state, and copies of a group, an ACL, a schema, a connector and a
/// query. From 0.4.0 on, the forced cutover leaves a fork in its topic's log.
/// </summary>
internal sealed class Mirror(Fixture fixture) : Feature(fixture, "0.3.0")
{
    private const string Name = "old";
    private const string Following = "mirror-following";
    private const string Paused = "mirror-paused";
    private const string Switched = "mirror-switched";
    private const string Forced = "mirror-forced";
    private const string Returning = "mirror-returning";
    private const string Group = "mirror-readers";
    private const string First = "before the mirror";

    private static readonly string[] Topics = [Following, Paused, Switched, Forced, Returning];

    private FixtureNode Source => Fixture.MirrorSource;

    public override async Task CreateAsync()
    {
        await Source.StartAsync();
        foreach (var topic in Topics)
        {
            await Source.CreateTopicAsync(topic, partitions: 1, "max.message.bytes=400000");
            await Source.SendAsync(topic, "key", First);
        }

        await Source.ExecuteKsqlAsync($"""
            CREATE STREAM mirror_notes (note STRING) WITH (KAFKA_TOPIC='{Following}', VALUE_FORMAT='KAFKA');
            CREATE STREAM mirror_copies WITH (KAFKA_TOPIC='mirror-copies') AS SELECT * FROM mirror_notes;
            """);

        // 0.4.0 copies statements only to a cluster that a SQL client has used.
        await Node.ListQueriesAsync();
        await RunAsync(
            "start", "--from", Source.Address, "--topics", "mirror-.*", "--groups", Group, "--access",
            "--schemas", FixtureNode.AddLogin(Source.Registry), "--connectors", FixtureNode.AddLogin(Source.Worker),
            "--sql", "default_");
        await Wait.UntilAsync(
            () => Node.Admin.ListTopicsAsync(), listed => !Topics.Except(listed.Select(topic => topic.Name)).Any());
        await Task.WhenAll(Topics.Select(topic => Node.ReadValuesAsync(topic, count: 1)));

        await RunAsync("switch", Switched, Returning);
        await RunAsync("back", Returning);
        await RunAsync("pause", Paused, Forced);
        await Source.SendAsync(Forced, "key", "lost");
        await RunAsync("switch", Forced, "--now");
    }

    public override async Task WorkAsync(int round)
    {
        List<string> expected = [First, .. ListRounds(round, earlier => $"round {earlier}")];
        foreach (var topic in new[] { Switched, Forced, Returning })
        {
            await Node.SendAsync(topic, "key", $"round {round}");
            Assert.Equal(expected, await Node.ReadValuesAsync(topic, expected.Count));
        }

        // A backup has the topics, but not the mirror.
        if (Fixture.IsRestored)
        {
            return;
        }

        // Otherwise the group's offsets wait for the paused topic, to which it might write.
        if (Fixture.Program is null || Fixture.IsAtLeast("0.4.0"))
        {
            await RunAsync("change", "--set", $"groups.readers={Group}");
        }

        await Source.SendAsync(Following, "key", $"round {round}");
        await Source.SendAsync(Paused, "key", $"round {round}");
        await ChangeSourceAsync(round);
        Assert.Equal(expected, await Node.ReadValuesAsync(Following, expected.Count));
        Assert.Equal(expected, await Source.ReadValuesAsync(Returning, expected.Count));
        var rejection = await Assert.ThrowsAnyAsync<ClientException>(() => Node.SendAsync(Following, "key", "own"));
        Assert.Equal(ErrorCode.PolicyViolation, rejection.Code);
        await WhenChangesAreCopiedAsync(round);

        Assert.Single(await Node.ReadAsync(Paused));
        if (round == 2)
        {
            await RunAsync("resume", Paused);
            Assert.Equal(expected, await Node.ReadValuesAsync(Paused, expected.Count));
        }
    }

    public override async Task DescribeAsync(Facts facts)
    {
        foreach (var topic in Topics)
        {
            await Node.DescribeTopicAsync(facts, topic, Fixture.IsRestored);
        }

        if (Fixture.IsRestored)
        {
            return;
        }

        if (Fixture.IsAtLeast("0.4.0"))
        {
            await Node.DescribeUnlistedSettingAsync(facts, Forced, "milena.forks");
        }

        if (Fixture.IsAtLeast("0.5.0"))
        {
            await Node.DescribeUnlistedSettingAsync(facts, Forced, "milena.log.id");
        }

        // The exit code tells the mirror's health, which is unknown just after a start.
        var printed = await Node.RunCommandAsync(
            "mirror", "status", Name, "--settings", "--output", "json", "--server", Node.Address);
        var status = JsonNode.Parse(printed.Output)!;
        facts.AddSorted(
            "mirror: topics", status["topics"]!.AsArray().Select(topic => $"{topic!["topic"]}: {topic["state"]}"));
        facts.AddSorted(
            "mirror: settings", status["settings"]!.AsArray().Select(row => $"{row!["setting"]}={row["value"]}"));
    }

    private static AclRule CreateRule(int round) =>
        new(AclResourceType.Topic, Following, $"User:reader{round}", AclOperation.Read);

    /// <summary>The mirror deletes the earlier round's ACL only if it remembers having copied it.</summary>
    private async Task ChangeSourceAsync(int round)
    {
        var offsets = new Dictionary<TopicPartition, long> { [new(Following, 0)] = round + 2 };
        (await Source.Admin.AlterGroupOffsetsAsync(Group, offsets)).ThrowIfFailed();
        (await Source.Admin.DeleteAclsAsync([new AclFilter(ResourceName: Following)])).ThrowIfFailed();
        (await Source.Admin.CreateAclsAsync([CreateRule(round)])).ThrowIfFailed();
        var schema = new JsonObject { ["schema"] = $$"""{"type":"fixed","name":"Mirrored","size":{{round + 1}}}""" };
        await Source.CallAsync(HttpMethod.Post, $"{Source.Registry}/subjects/mirror-{round}/versions", schema);
        await Source.ExecuteKsqlAsync(
            $"CREATE STREAM mirror_{round} (note STRING) WITH (KAFKA_TOPIC='{Following}', VALUE_FORMAT='KAFKA');");
        await Source.CallAsync(HttpMethod.Put, $"{Source.Worker}/connectors/mirror-sink/config", new JsonObject
        {
            ["connector.class"] = "FileStreamSink",
            ["file"] = Fixture.PathOf($"files/mirror-{round}.txt"),
            ["topics"] = Following,
            ["key.converter"] = "org.apache.kafka.connect.storage.StringConverter",
            ["value.converter"] = "org.apache.kafka.connect.storage.StringConverter",
        });
    }

    private async Task WhenChangesAreCopiedAsync(int round)
    {
        await Node.WhenCommittedAsync(Group, Following);
        await Wait.UntilAsync(
            () => Node.Admin.DescribeAclsAsync(new AclFilter(ResourceName: Following)),
            rules => rules.SequenceEqual([CreateRule(round)]));
        await WhenResponseHasAsync($"\"mirror-{round}\"", () => Node.GetAsync($"{Node.Registry}/subjects"));
        await WhenResponseHasAsync($"\"MIRROR_{round}\"", () => Node.ExecuteKsqlAsync("SHOW STREAMS;"));
        await WhenResponseHasAsync($"mirror-{round}.txt", () => Node.GetAsync($"{Node.Worker}/connectors?expand=info"));
    }

    private static Task WhenResponseHasAsync(string text, Func<Task<JsonNode>> call) => Wait.UntilAsync(
        call, response => response.ToJsonString().Contains(text, StringComparison.Ordinal), expected: text);

    private async Task RunAsync(string command, params string[] arguments) =>
        (await Node.RunCommandAsync(["mirror", command, Name, .. arguments, "--server", Node.Address])).EnsureSuccess();
}
