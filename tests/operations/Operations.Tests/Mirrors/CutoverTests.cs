using Milena.Client;
using Milena.Operations.Mirrors;
using Milena.Support;
using Milena.Testing;
using Milena.Wire;

namespace Milena.Operations.Tests.Mirrors;

[Collection(TwoClusters.Name)]
public sealed class CutoverTests(TwoClusters clusters)
{
    private MilenaClient Source => clusters.Source.Client;

    private MilenaClient Target => clusters.Target.Client;

    [Fact]
    public async Task Topics_cut_over_together_after_open_transactions_end_even_if_the_supervisor_restarts()
    {
        string[] topics = ["together-a", "together-b"];
        await Source.Admin.EnsureTopicsAsync(topics.Select(name => new NewTopic(name, 1)));
        await Source.SendAsync(topics[0], "key", "plain");
        await using var producer = Source.CreateProducer(
            new ProducerOptions { TransactionalId = "together", TransactionTimeout = TimeSpan.FromMinutes(10) });
        await using var transaction = await producer.BeginTransactionAsync();
        await producer.SendAsync(topics[1], "key"u8.ToArray(), "value"u8.ToArray());
        await clusters.StartAsync("together", "together-.*");

        var error = await Assert.ThrowsAsync<MirrorRejectedException>(
            () => Target.Admin.SwitchMirrorAsync("together", topics, now: false, TimeSpan.Zero));
        Assert.Contains("A transaction is open in together-b:0", error.Message, StringComparison.Ordinal);
        Assert.Matches(@"^The cutover failed at \d{4}-\d\d-\d\d \d\d:\d\d:\d\dZ\. ", error.Message);
        Assert.All(
            (await Target.Admin.DescribeMirrorsAsync("together"))[0].Topics,
            topic => Assert.Equal(MirrorState.Following, topic.State));

        // Start the cutover without waiting for it, then change a setting, which restarts the mirror's supervisor.
        await Target.Admin.BeginMirrorSwitchAsync("together", topics, now: false, Wait.Timeout);
        await Target.Admin.ChangeMirrorAsync(
            "together", new Dictionary<string, string?> { ["topics.exclude"] = "none" });
        await transaction.CommitAsync();
        var status = await clusters.Target.WhenStoredAsync("together",
            mirrorStatus => mirrorStatus.Topics.All(topic => topic.State == MirrorState.Switched));
        Assert.Equal([1, 2], status.Topics.Select(topic => topic.Description.SwitchOffsets.Single()));
        Assert.Equal(2, (await Target.SendAsync(topics[1], "key", "here")).Offset);

        await clusters.SwitchAsync("together", topics);
        await Target.Admin.StopMirrorAsync("together");
        Assert.Equal(1, (await Target.SendAsync(topics[0], "key", "still here")).Offset);
    }

    [Fact]
    public async Task A_switch_is_refused_while_the_source_has_writers()
    {
        await Source.Admin.CreateTopicAsync("written", 1);
        await clusters.StartAsync("written", "written", ("switch.quiet.ms", "300"));

        // Write inside an open transaction, so that the cutover cannot succeed even if this producer stalls.
        await using var producer = Source.CreateProducer(
            new ProducerOptions { TransactionalId = "written", TransactionTimeout = TimeSpan.FromMinutes(10) });
        await using var transaction = await producer.BeginTransactionAsync();
        await producer.SendAsync("written", "key"u8.ToArray(), "value"u8.ToArray());
        var switching = clusters.SwitchAsync("written", "written");
        await Wait.UntilAsync(
            async () => (await producer.SendAsync("written", "key"u8.ToArray(), "value"u8.ToArray())).Offset > 0
                && switching.IsCompleted,
            () => "the end of the switch");
        var error = await Assert.ThrowsAsync<MirrorRejectedException>(() => switching);
        Assert.Contains("The source still has writers on written.", error.Message, StringComparison.Ordinal);

        await transaction.CommitAsync();
        await clusters.WhenCaughtUpAsync("written");
        await Target.Admin.StopMirrorAsync("written", deleteTopics: true);
    }

    [Fact]
    public async Task A_forced_cutover_unpauses_only_its_own_topics()
    {
        string[] topics = ["paused-a", "paused-b"];
        await Source.Admin.EnsureTopicsAsync(topics.Select(name => new NewTopic(name, 1)));
        await clusters.StartAsync("paused", "paused-.*");
        await Target.Admin.PauseMirrorAsync("paused", topics);

        var switched = Assert.Single(
            await Target.Admin.SwitchMirrorAsync("paused", [topics[0]], now: true, Wait.Timeout));

        Assert.Contains("--now", switched.Note, StringComparison.Ordinal);
        Assert.Equal(
            [false, true],
            (await Target.Admin.DescribeMirrorsAsync("paused"))[0].Topics.Select(topic => topic.IsPaused));
        await Target.Admin.StopMirrorAsync("paused", deleteTopics: true);
    }

    [Fact]
    public async Task A_forced_cutover_without_the_source_works_after_a_restart_and_reports_possible_loss()
    {
        var noon = new DateTimeOffset(DateTime.UtcNow.Date.AddHours(-12));
        await using var source = await MilenaTestBroker.StartAsync(new TestBrokerOptions { Topics = ["lost"] });
        await using var target = await MilenaTestBroker.StartAsync(new TestBrokerOptions
        {
            // Enable the authorizer to show that the mirror's supervisor works without ACLs.
            Settings = new Dictionary<string, string>
            {
                ["authorizer.class.name"] = "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
                ["super.users"] = "User:ANONYMOUS",
            },
        });
        await source.Client.SendAsync("lost", "key", "value", timestamp: noon);
        await target.Client.Admin.StartMirrorAsync("lost", TwoClusters.SettingsOf(source, "lost"));
        await target.WhenCopiedAsync("lost", end: 1);
        await source.KillAsync();
        await target.KillAsync();
        await target.RestartAsync();

        var status = await target.UntilAsync(
            "lost", mirrorStatus => mirrorStatus.Topics is [{ Description.Partitions: [{ EndOffset: 1 }] }]);
        Assert.True(
            status is { Health: >= MirrorHealth.Unknown, Topics: [{ RecordsBehind: null, TimeBehind: null }] },
            status.Summary);
        var gap = Assert.Single(await target.Client.Admin.FindMirrorGapsAsync(status.Description.Topics));
        Assert.Equal((1, null, noon), (gap.EndOffset, gap.Missing, gap.Since));

        var switched = Assert.Single(
            await target.Client.Admin.SwitchMirrorAsync("lost", ["lost"], now: true, TimeSpan.Zero));
        Assert.Contains($"after {noon.UtcDateTime:u} may be missing", switched.Note, StringComparison.Ordinal);
        Assert.Equal(1, (await target.Client.SendAsync("lost", "key", "here")).Offset);
    }
}
