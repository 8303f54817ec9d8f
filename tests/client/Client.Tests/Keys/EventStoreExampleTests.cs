using Milena.Model;
using Milena.Support;

namespace Milena.Client.Tests.Keys;

[Collection(NodeFixture.Collection)]
public sealed class EventStoreExampleTests(NodeFixture node)
{
    [Fact]
    public void Every_example_in_the_guide_appears_in_this_file() =>
        Assert.Empty(PageExamples.MissingHere("develop/event-store"));

    [Fact]
    public async Task Events_are_appended_and_read()
    {
        var client = node.Broker.Client;
        var events = new List<string?>();

        await client.Admin.CreateTopicAsync("accounts", partitions: 8, configs: new Dictionary<string, string>
        {
            ["milena.key.index"] = "true",
        });

        var version = await client.Keys.AppendAsync("accounts", "alice", KeyVersion.None, "opened");
        version = await client.Keys.AppendRecordsAsync<string, string>(
            "accounts", "alice", version, [new("deposited 50"), new("withdrew 20")]);

        await foreach (var record in client.Keys.ReadAsync<string, string>("accounts", "alice"))
        {
            events.Add(record.Value);
        }

        Assert.Equal(["opened", "deposited 50", "withdrew 20"], events);
        Assert.Equal(2, version);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_version_matches_only_in_the_log_that_it_came_from(bool continuesLog)
    {
        var client = node.Broker.Client;
        var settings = new Dictionary<string, string> { [KeyIndexes.Setting] = "true" };
        await client.Admin.CreateTopicAsync("carts", configs: settings);

        var log = await client.Keys.GetLogVersionAsync("carts");
        var carts = client.Keys.WithLogVersion("carts", log);
        var version = await carts.AppendAsync("carts", "alice", KeyVersion.None, "tea");

        if (continuesLog)
        {
            settings["milena.log.id"] = Uuid.ToText((await client.Admin.DescribeTopicAsync("carts")).Id);
        }

        await client.Admin.DeleteTopicAsync("carts");
        await client.Admin.CreateTopicAsync("carts", configs: settings);
        Assert.Equal(version, await client.Keys.AppendAsync("carts", "alice", KeyVersion.None, "tea"));

        var error = await Record.ExceptionAsync(() => carts.AppendAsync("carts", "alice", version, "milk"));

        await client.Admin.DeleteTopicAsync("carts");
        Assert.Equal(continuesLog ? null : typeof(LogChangedException), error?.GetType());
    }

    [Fact]
    public async Task No_increment_of_a_counter_is_lost()
    {
        var client = node.Broker.Client;
        await client.Admin.CreateTopicAsync(
            "counters", configs: new Dictionary<string, string> { [KeyIndexes.Setting] = "true" });

        await Task.WhenAll(Enumerable.Range(0, 20).Select(_ => IncrementAsync())).InTime();

        Assert.Equal(
            20, Assert.Single((await client.Keys.ReadLatestAsync<string, int>("counters", "visits")).Records).Value);

        async Task IncrementAsync()
        {
            while (true)
            {
                var latest = await client.Keys.ReadLatestAsync<string, int>("counters", "visits");
                var count = latest.Records is [var last] ? last.Value : 0;
                try
                {
                    await client.Keys.AppendAsync("counters", "visits", latest.Version, count + 1);
                    break;
                }
                catch (VersionConflictException)
                {
                    // Another writer was first.
                }
            }
        }
    }
}
