using Milena.Cli.Mirrors;
using Milena.Client;
using Milena.Model;
using Milena.Operations.Mirrors;
using Milena.Operations.Mirrors.Groups;
using Milena.Protocol;
using Milena.Support;
using Milena.Testing;
using Milena.Wire;

namespace Milena.Operations.Tests.Mirrors;

/// <summary>Each test has one name for its mirror, its topic and its group. A paused mirror makes no rounds.</summary>
[Collection(TwoClusters.Name)]
[Trait("Set", "Full")]
public sealed class MirroredGroupTests(TwoClusters clusters) : IAsyncLifetime
{
    private static readonly ConsumerOptions Members = new()
    {
        GroupProtocol = GroupProtocol.Consumer,
        OffsetReset = OffsetReset.Latest,
    };

    private readonly CancellationToken _timeout = Wait.Token();
    private string? _mirror;

    private MilenaClient Source => clusters.Source.Client;

    private MilenaClient Target => clusters.Target.Client;

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() =>
        _mirror is null ? Task.CompletedTask : Target.Admin.StopMirrorAsync(_mirror, deleteTopics: true);

    [Fact]
    public async Task Offsets_and_resets_are_copied_until_the_group_advances_on_the_target()
    {
        var name = await StartAsync("g-follows");
        await CommitAsync(Source, name, name, new(7, "seventh", LeaderEpoch: 3));
        await CommitAsync(Source, "g-not-chosen", name, new(7));
        await WhenCopiedAsync(Target, name, new(7, "seventh"));
        await CommitAsync(Source, name, name, new(2));
        await WhenCopiedAsync(Target, name, new(2));
        Assert.Empty(await Target.Admin.ListGroupOffsetsAsync("g-not-chosen"));

        await CommitAsync(Target, name, name, new(1, "reset here"));
        await clusters.Target.RunRoundAsync(name);
        Assert.Equal(new(1, "reset here"), await GetCommittedOffsetAsync(Target, name, name));

        await CommitAsync(Target, name, name, new(8));
        await CommitAsync(Source, name, name, new(4));
        await clusters.Target.WhenReportedAsync(
            name, MirrorEvents.Groups, status => HasWarning(status, "both clusters"));
        Assert.Equal(new(8), await GetCommittedOffsetAsync(Target, name, name));

        await CommitAsync(Source, name, name, new(9));
        await WhenCopiedAsync(Target, name, new(9));
    }

    [Fact]
    public async Task A_member_joining_between_rounds_resumes_at_the_source_offset_even_ahead_of_the_mirror()
    {
        var name = await StartAsync("g-hurries");
        await Target.Admin.CreateTopicAsync("g-other", partitions: 1);
        await clusters.PauseAsync(name);
        await SendAsync(Source, name, 5);
        await using var consumer = Target.CreateConsumer<string, string>(["g-other"], name, Members);
        var first = consumer.NextAsync(_timeout).AsTask();
        await Wait.WhenAsync(
            clusters.Target.NextChangeAsync,
            async () =>
                (await Target.Admin.ListGroupsAsync()).Any(group => (group.Id, group.State) == (name, "Stable")));

        await CommitAsync(Source, name, name, new(13));
        consumer.Subscribe(["g-other", name]);
        await Wait.WhenAsync(
            clusters.Target.NextChangeAsync,
            () => GetCommittedOffsetAsync(Target, name, name),
            offset => offset == new CommittedOffset(13));
        await Target.Admin.ResumeMirrorAsync(name);
        Assert.Equal(13, (await first).Offset);
    }

    [Fact]
    public async Task Members_on_both_sides_are_reported_and_those_here_keep_their_offset()
    {
        var name = await StartAsync("g-twice");
        await CommitAsync(Source, name, name, new(10));
        var options = Members with { AutoCommitInterval = TimeSpan.FromHours(1) };
        await using var sourceConsumer = Source.CreateConsumer<string, string>([name], name, options);
        await using var targetConsumer = Target.CreateConsumer<string, string>([name], name, options);
        var next = Task.WhenAll(
            sourceConsumer.NextAsync(_timeout).AsTask(), targetConsumer.NextAsync(_timeout).AsTask());
        await clusters.Target.WhenReportedAsync(
            name, MirrorEvents.Groups, status => HasWarning(status, "both clusters"));

        await SendAsync(Source, name, 3);
        await next;
        await targetConsumer.CommitAsync(CreateOffsets(name, new(11)));
        await sourceConsumer.CommitAsync(CreateOffsets(name, new(13)));
        await clusters.Target.RunRoundAsync(name);
        Assert.Equal(11, (await GetCommittedOffsetAsync(Target, name, name)).Offset);
    }

    [Fact]
    public async Task Offsets_that_are_deleted_on_the_target_come_back_with_a_note()
    {
        var name = await StartAsync("g-deleted");
        await CommitAsync(Source, name, name, new(7));
        await WhenCopiedAsync(Target, name, new(7));
        await clusters.Target.RunRoundAsync(name);
        Assert.False(HasNote(await clusters.Target.StatusAsync(name), "copied again"));

        (await Target.Admin.DeleteGroupsAsync([name])).ThrowIfFailed();

        await clusters.Target.WhenReportedAsync(name, MirrorEvents.Groups, status => HasNote(status, "copied again"));
        await WhenCopiedAsync(Target, name, new(7));
    }

    [Fact]
    public async Task A_group_of_librdkafka_is_named_if_the_clusters_share_a_node_id()
    {
        var name = await StartAsync("g-library");
        await using var client = MilenaClient.Connect(clusters.Source.BootstrapServers, new() { ClientId = "rdkafka" });
        var options = Members with { OffsetReset = OffsetReset.Earliest };
        await using var other = Source.CreateConsumer<string, string>([name], $"{name}-other", options);
        await using var consumer = client.CreateConsumer<string, string>([name], name, options);
        await other.NextAsync(_timeout);
        await consumer.NextAsync(_timeout);

        await clusters.Target.WhenReportedAsync(
            name, MirrorEvents.Groups, status => HasNote(status, $"when they move: {name}."));

        var mirror = (await Target.Admin.DescribeMirrorsAsync()).Single(candidate => candidate.Name == name);
        Assert.Contains(
            ForcedCutoverWarnings.Find(mirror),
            warning => warning.EndsWith($"when they move: {name}.", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Offsets_of_a_recreated_source_topic_are_not_copied()
    {
        var name = await StartAsync("g-anew");
        await CommitAsync(Source, name, name, new(7));
        await WhenCopiedAsync(Target, name, new(7));
        await clusters.PauseAsync(name);
        await Source.Admin.DeleteTopicAsync(name);
        await Source.Admin.CreateTopicAsync(name, partitions: 1);
        await CommitAsync(Source, name, name, new(1));
        await using var consumer = Target.CreateConsumer<string, string>(name);
        Assert.Equal(7, Assert.Single(await consumer.CommittedAsync([new(name, 0)], _timeout)).Value.Offset);
    }

    [Fact]
    public async Task A_consumer_waits_for_the_offsets_of_a_transaction_that_is_open_on_the_source()
    {
        var name = await StartAsync("g-pending");
        await CommitAsync(Source, name, name, new(2));
        await using var producer = Source.CreateProducer(
            new() { TransactionalId = name, TransactionTimeout = TimeSpan.FromMinutes(10) });
        await using var transaction = await producer.BeginTransactionAsync();
        await transaction.AddOffsetsAsync(new ConsumerGroupMetadata(name, -1, "", null), CreateOffsets(name, new(6)));
        Recorded<ApiKey> requests = [];
        await using var client = MilenaClient.Connect(
            new WatchedTransport { Asking = (key, _) => requests.Add(key) }, clusters.Target.BootstrapServers);
        await using var consumer = client.CreateConsumer<string, string>(name);
        var asked = consumer.CommittedAsync([new(name, 0)], _timeout);
        await requests.WhenAsync(keys => keys.Count(key => key == ApiKey.OffsetFetch) >= 2);
        await clusters.Target.RunRoundAsync(name);
        Assert.False(asked.IsCompleted);
        await transaction.CommitAsync();
        Assert.Equal(6, Assert.Single(await asked).Value.Offset);
    }

    [Fact]
    public async Task Offsets_are_copied_at_and_after_cutover_and_copied_back_only_during_failback()
    {
        var name = await StartAsync("g-switches");
        await CommitAsync(Source, name, name, new(4));
        await clusters.SwitchAsync(name, name);
        Assert.Equal(new(4), await GetCommittedOffsetAsync(Target, name, name));

        await SendAsync(Target, name, 5);
        await CommitAsync(Source, name, name, new(12));
        await WhenCopiedAsync(Target, name, new(10));
        await CommitAsync(Source, name, name, new(10));
        await clusters.Target.RunRoundAsync(name);
        await CommitAsync(Target, name, name, new(14, "here"));
        await clusters.Target.RunRoundAsync(name);
        Assert.Equal(new(10), await GetCommittedOffsetAsync(Source, name, name));

        await Target.Admin.ReturnMirrorTopicsAsync(name, [name], finish: false);
        await WhenCopiedAsync(Source, name, new(14, "here"));
        await CommitAsync(Target, name, name, new(15));
        await Target.Admin.ReturnMirrorTopicsAsync(name, [name], finish: true);
        await clusters.Target.WhenStoredAsync(name, status => status.Topics[0].State == MirrorState.Following);
        Assert.Equal(new(15), await GetCommittedOffsetAsync(Source, name, name));
    }

    [Fact]
    public async Task A_forced_cutover_clamps_offsets_to_the_log_end()
    {
        var name = await StartAsync("g-forced");
        await CommitAsync(Source, name, name, new(25));
        await WhenCopiedAsync(Target, name, new(25));
        await CommitAsync(Source, $"{name}-here", name, new(5));
        await WhenCopiedAsync(Target, name, new(5), $"{name}-here");
        await CommitAsync(Target, $"{name}-here", name, new(30));
        await Target.Admin.SwitchMirrorAsync(name, [name], now: true, Wait.Timeout);
        Assert.Equal(
            (new(10), new(10)),
            (await GetCommittedOffsetAsync(Target, name, name),
                await GetCommittedOffsetAsync(Target, $"{name}-here", name)));
    }

    [Fact]
    public async Task A_blocked_failback_does_not_advance_offsets_over_diverged_records()
    {
        var name = await StartAsync("g-differs", ("groups.readers", "g-differs.*"));
        await CommitAsync(Source, $"{name}-here", name, new(4));
        await clusters.SwitchAsync(name, name);
        await SendAsync(Source, name, 5);
        await CommitAsync(Source, name, name, new(15));
        for (var i = 0; i < 6; i++)
        {
            await Target.SendAsync(name, "key", "written here");
        }

        await CommitAsync(Target, $"{name}-here", name, new(16));
        await Target.Admin.ReturnMirrorTopicsAsync(name, [name], finish: false);
        await clusters.Target.RunRoundAsync(name);
        Assert.Equal(
            (10, 4),
            ((await GetCommittedOffsetAsync(Target, name, name)).Offset,
                (await GetCommittedOffsetAsync(Source, $"{name}-here", name)).Offset));
        await Target.Admin.SwitchMirrorAsync(name, [name], now: true, Wait.Timeout);
    }

    [Fact]
    public async Task An_offset_committed_on_the_source_within_failed_back_records_is_copied()
    {
        var name = await StartAsync("g-returned");
        await clusters.SwitchAsync(name, name);
        await SendAsync(Target, name, 5);
        await Target.Admin.ReturnMirrorTopicsAsync(name, [name], finish: false);
        await clusters.Source.WhenCopiedAsync(name, end: 15);
        await CommitAsync(Source, name, name, new(13));
        await WhenCopiedAsync(Target, name, new(13));
        await Target.Admin.SwitchMirrorAsync(name, [name], now: true, Wait.Timeout);
    }

    [Fact]
    public async Task A_share_group_goes_on_at_its_start_offset_with_its_settings()
    {
        var name = await StartAsync("g-shares");
        await Source.Admin.AlterConfigAsync(ConfigResource.Group(name), "share.isolation.level", "read_committed");
        await SetSourceStartAsync(name, 3);
        await clusters.Target.RunRoundAsync(name);
        Assert.Equal(
            "read_committed",
            (await Target.Admin.DescribeConfigsAsync(ConfigResource.Group(name)))["share.isolation.level"].Value);
        await clusters.Target.WhenRoundsYieldAsync(
            name, MirrorEvents.Groups, () => ReadTargetStartAsync(name), start => start == 3);

        await clusters.PauseAsync(name);
        await SetSourceStartAsync(name, 6);
        await using (var consumer = Target.CreateShareConsumer<string, string>([name], name))
        {
            Assert.Equal([6, 7, 8, 9], await consumer.Take(4).Select(record => record.Offset).ToListAsync(_timeout));
            await consumer.CommitAsync();
        }

        await Target.Admin.ResumeMirrorAsync(name);
        await clusters.Target.RunRoundAsync(name);
        Assert.Equal(10, await ReadTargetStartAsync(name));
    }

    [Fact]
    public async Task A_share_group_keeps_following_if_its_topic_changes_state_during_its_first_copy()
    {
        var name = await StartAsync("g-first-share");
        await clusters.PauseAsync(name);
        await SetSourceStartAsync(name, 3);
        // This pass began before the topic's last change of state, as when a cutover begins.
        var context = clusters.Target.FindMirrorContext(name);
        var stale = new OffsetTransfer(context, context.Topics.Select(topic => topic with { Epoch = topic.Epoch - 1 }));
        var localGroups = await stale.ReadLocalGroupsAsync([name], areShare: true, _timeout);
        var sourceOffsets = await stale.ReadSourceAsync([name], areShare: true, _timeout);
        Assert.Equal([name], await stale.WriteAsync(localGroups, sourceOffsets, held: [], _timeout));

        await SetSourceStartAsync(name, 6);
        await Target.Admin.ResumeMirrorAsync(name);

        await clusters.Target.WhenRoundsYieldAsync(
            name, MirrorEvents.Groups, () => ReadTargetStartAsync(name), start => start == 6);
    }

    [Theory]
    [InlineData(1, 1)]
    [InlineData(9, 5)]
    public async Task A_forced_cutover_sets_a_share_groups_pending_first_start_offset(long atSource, long expected)
    {
        var name = $"g-pending-share-{atSource}";
        var otherTopic = $"other-{name}";
        await Target.Admin.CreateTopicAsync(otherTopic, partitions: 1);
        await SendAsync(Target, otherTopic, 1);
        await SetStartAsync(Target, name, otherTopic, 0);
        // A group with a member takes no start offsets.
        await using var member = Target.CreateShareConsumer<string, string>([otherTopic], name);
        await member.FirstAsync(_timeout);
        await using var source = await MilenaTestBroker.StartAsync(new TestBrokerOptions { Topics = [name] });
        await SendAsync(source.Client, name, 5);
        await SetStartAsync(source.Client, name, name, 3);
        await Target.Admin.StartMirrorAsync(
            name, TwoClusters.SettingsOf(source, name, ("groups", name), ("groups.readers", name)));
        _mirror = name;
        await clusters.Target.WhenCopiedAsync(name, end: 5);
        await clusters.Target.WhenReportedAsync(
            name, MirrorEvents.Groups, status => HasWarning(status, "pending while it has members"));
        await SetStartAsync(source.Client, name, name, atSource);
        await clusters.Target.RunRoundAsync(name);
        var drilled = Assert.Single((await MirrorDrill.RunAsync(Target, name, _timeout)).Positions);
        Assert.Equal(expected, drilled.ContinuesAt);
        await source.KillAsync();

        await Target.Admin.SwitchMirrorAsync(name, [name], now: true, Wait.Timeout);

        var starts = (await Target.Admin.ListShareOffsetsAsync([name]))[name];
        Assert.Equal(expected, Assert.Contains(new TopicPartition(name, 0), starts).Offset);
    }

    [Fact]
    public async Task A_forced_cutover_does_not_bring_back_a_share_groups_deleted_start_offset()
    {
        var name = await StartAsync("g-deleted-share");
        await SetSourceStartAsync(name, 3);
        await clusters.Target.WhenRoundsYieldAsync(
            name, MirrorEvents.Groups, () => ReadTargetStartAsync(name), start => start == 3);
        await clusters.PauseAsync(name);
        (await Source.Admin.DeleteShareOffsetsAsync(name, [name])).ThrowIfFailed();
        (await Target.Admin.DeleteShareOffsetsAsync(name, [name])).ThrowIfFailed();
        await Target.Admin.ResumeMirrorAsync(name);

        await Target.Admin.SwitchMirrorAsync(name, [name], now: true, Wait.Timeout);

        Assert.Empty((await Target.Admin.ListShareOffsetsAsync([name]))[name]);
    }

    [Fact]
    public async Task Without_the_source_consumers_get_the_last_copied_offset_and_cutover_clamps_it()
    {
        const string Name = "g-lost";
        await using var source = await MilenaTestBroker.StartAsync(new TestBrokerOptions { Topics = [Name] });
        await SendAsync(source.Client, Name, 3);
        await CommitAsync(source.Client, Name, Name, new(2));
        await Target.Admin.StartMirrorAsync(
            Name, TwoClusters.SettingsOf(source, Name, ("groups", $"{Name}.*"), ("groups.wait.ms", "1")));
        await WhenCopiedAsync(Target, Name, new(2));
        await clusters.Target.WhenCopiedAsync(Name, end: 3);
        await CommitAsync(source.Client, $"{Name}-ahead", Name, new(9));
        await WhenCopiedAsync(Target, Name, new(9), $"{Name}-ahead");
        await source.KillAsync();
        await using var consumer = Target.CreateConsumer<string, string>(Name);
        Assert.Equal(2, Assert.Single(await consumer.CommittedAsync([new(Name, 0)], _timeout)).Value.Offset);
        await Target.Admin.SwitchMirrorAsync(Name, [Name], now: true, Wait.Timeout);
        Assert.Equal(new(3), await GetCommittedOffsetAsync(Target, $"{Name}-ahead", Name));
        await Target.Admin.StopMirrorAsync(Name, deleteTopics: true);
    }

    private static bool HasWarning(MirrorStatus status, string words) =>
        status.Rounds.SelectMany(round => round.Notes)
            .Any(note => note.IsWarning && note.Text.Contains(words, StringComparison.Ordinal));

    private static Dictionary<TopicPartition, CommittedOffset> CreateOffsets(string topic, CommittedOffset offset) =>
        new() { [new(topic, 0)] = offset };

    private static async Task CommitAsync(MilenaClient cluster, string group, string topic, CommittedOffset offset) =>
        (await cluster.Admin.AlterGroupOffsetsAsync(group, CreateOffsets(topic, offset))).ThrowIfFailed();

    private static async Task<CommittedOffset> GetCommittedOffsetAsync(
        MilenaClient cluster, string group, string topic) =>
        (await cluster.Admin.ListGroupOffsetsAsync(group)).GetValueOrDefault(new(topic, 0));

    private static async Task SendAsync(MilenaClient cluster, string topic, int count)
    {
        for (var i = 0; i < count; i++)
        {
            await cluster.SendAsync(topic, "key", "value");
        }
    }

    private Task<CommittedOffset> WhenCopiedAsync(
        MilenaClient cluster, string name, CommittedOffset expected, string? group = null) =>
        clusters.Target.WhenRoundsYieldAsync(
            name,
            MirrorEvents.Groups,
            () => GetCommittedOffsetAsync(cluster, group ?? name, name),
            found => found == expected,
            expected: $"{expected}");

    private static bool HasNote(MirrorStatus status, string text) =>
        status.Rounds.SelectMany(round => round.Notes).Any(note => note.Text.Contains(text, StringComparison.Ordinal));

    private static async Task SetStartAsync(MilenaClient cluster, string group, string topic, long offset) =>
        (await cluster.Admin.AlterShareOffsetsAsync(
            group, new Dictionary<TopicPartition, long> { [new(topic, 0)] = offset })).ThrowIfFailed();

    private Task SetSourceStartAsync(string name, long offset) => SetStartAsync(Source, name, name, offset);

    private async Task<long> ReadTargetStartAsync(string name) =>
        (await Target.Admin.ListShareOffsetsAsync([name]))[name].GetValueOrDefault(new(name, 0)).Offset;

    private async Task<string> StartAsync(string name, params (string Name, string Value)[] settings)
    {
        await Source.Admin.CreateTopicAsync(name, partitions: 1);
        await SendAsync(Source, name, 10);
        await clusters.StartAsync(name, name, [("groups", $"{name}.*"), .. settings]);
        _mirror = name;
        await clusters.WhenCaughtUpAsync(name);
        return name;
    }
}
