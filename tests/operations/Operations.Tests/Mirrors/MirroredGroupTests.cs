using Milena.Client;
using Milena.Model;
using Milena.Operations.Mirrors;
using Milena.Protocol;
using Milena.Support;
using Milena.Testing;
using Milena.Wire;

namespace Milena.Operations.Tests.Mirrors;

/// <summary>Each test has one name for its mirror, its topic and its group. A paused mirror makes no rounds.</summary>
[Collection(TwoClusters.Name)]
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

    private MilenaClient Own => clusters.Own.Client;

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() =>
        _mirror is null ? Task.CompletedTask : Own.Admin.StopMirrorAsync(_mirror, deleteTopics: true);

    [Fact]
    public async Task Offsets_and_resets_come_along_until_the_group_moves_on_here()
    {
        var name = await StartAsync("g-follows");
        await CommitAsync(Source, name, name, new(7, "seventh", LeaderEpoch: 3));
        await CommitAsync(Source, "g-not-chosen", name, new(7));
        await WhenCopiedAsync(Own, name, new(7, "seventh"));
        await CommitAsync(Source, name, name, new(2));
        await WhenCopiedAsync(Own, name, new(2));
        Assert.Empty(await Own.Admin.ListGroupOffsetsAsync("g-not-chosen"));

        await CommitAsync(Own, name, name, new(1, "reset here"));
        await clusters.Own.RunRoundAsync(name);
        Assert.Equal(new(1, "reset here"), await GetCommittedOffsetAsync(Own, name, name));

        await CommitAsync(Own, name, name, new(8));
        await CommitAsync(Source, name, name, new(4));
        await clusters.Own.WhenReportedAsync(name, MirrorEvents.Groups, status => HasWarning(status, "both clusters"));
        Assert.Equal(new(8), await GetCommittedOffsetAsync(Own, name, name));

        await CommitAsync(Source, name, name, new(9));
        await WhenCopiedAsync(Own, name, new(9));
    }

    [Fact]
    public async Task A_member_that_starts_before_the_next_round_goes_on_where_the_source_stopped_even_ahead_of_the_mirror()
    {
        var name = await StartAsync("g-hurries");
        await Own.Admin.CreateTopicAsync("g-other", partitions: 1);
        await clusters.PauseAsync(name);
        await SendAsync(Source, name, 5);
        await using var consumer = Own.CreateConsumer<string, string>(["g-other"], name, Members);
        var first = consumer.NextAsync(_timeout).AsTask();
        await Wait.WhenAsync(
            clusters.Own.NextChangeAsync,
            async () => (await Own.Admin.ListGroupsAsync()).Any(group => (group.Id, group.State) == (name, "Stable")));

        await CommitAsync(Source, name, name, new(13));
        consumer.Subscribe(["g-other", name]);
        await Wait.WhenAsync(
            clusters.Own.NextChangeAsync,
            () => GetCommittedOffsetAsync(Own, name, name),
            offset => offset == new CommittedOffset(13));
        await Own.Admin.ResumeMirrorAsync(name);
        Assert.Equal(13, (await first).Offset);
    }

    [Fact]
    public async Task Members_on_both_sides_are_reported_and_those_here_keep_their_offset()
    {
        var name = await StartAsync("g-twice");
        await CommitAsync(Source, name, name, new(10));
        var options = Members with { AutoCommitInterval = TimeSpan.FromHours(1) };
        await using var sourceConsumer = Source.CreateConsumer<string, string>([name], name, options);
        await using var targetConsumer = Own.CreateConsumer<string, string>([name], name, options);
        var next = Task.WhenAll(sourceConsumer.NextAsync(_timeout).AsTask(), targetConsumer.NextAsync(_timeout).AsTask());
        await clusters.Own.WhenReportedAsync(name, MirrorEvents.Groups, status => HasWarning(status, "both clusters"));

        await SendAsync(Source, name, 3);
        await next;
        await targetConsumer.CommitAsync(CreateOffsets(name, new(11)));
        await sourceConsumer.CommitAsync(CreateOffsets(name, new(13)));
        await clusters.Own.RunRoundAsync(name);
        Assert.Equal(11, (await GetCommittedOffsetAsync(Own, name, name)).Offset);
    }

    [Fact]
    public async Task Offsets_in_a_new_topic_of_the_same_name_on_the_source_are_not_taken()
    {
        var name = await StartAsync("g-anew");
        await CommitAsync(Source, name, name, new(7));
        await WhenCopiedAsync(Own, name, new(7));
        await clusters.PauseAsync(name);
        await Source.Admin.DeleteTopicAsync(name);
        await Source.Admin.CreateTopicAsync(name, partitions: 1);
        await CommitAsync(Source, name, name, new(1));
        await using var consumer = Own.CreateConsumer<string, string>(name);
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
            new WatchedTransport { Asking = (key, _) => requests.Add(key) }, clusters.Own.BootstrapServers);
        await using var consumer = client.CreateConsumer<string, string>(name);
        var asked = consumer.CommittedAsync([new(name, 0)], _timeout);
        await requests.WhenAsync(keys => keys.Count(key => key == ApiKey.OffsetFetch) >= 2);
        await clusters.Own.RunRoundAsync(name);
        Assert.False(asked.IsCompleted);
        await transaction.CommitAsync();
        Assert.Equal(6, Assert.Single(await asked).Value.Offset);
    }

    [Fact]
    public async Task Offsets_are_final_at_a_switch_still_come_after_it_and_go_back_only_when_asked()
    {
        var name = await StartAsync("g-switches");
        await CommitAsync(Source, name, name, new(4));
        await clusters.SwitchAsync(name, name);
        Assert.Equal(new(4), await GetCommittedOffsetAsync(Own, name, name));

        await SendAsync(Own, name, 5);
        await CommitAsync(Source, name, name, new(12));
        await WhenCopiedAsync(Own, name, new(10));
        await CommitAsync(Source, name, name, new(10));
        await clusters.Own.RunRoundAsync(name);
        await CommitAsync(Own, name, name, new(14, "here"));
        await clusters.Own.RunRoundAsync(name);
        Assert.Equal(new(10), await GetCommittedOffsetAsync(Source, name, name));

        await Own.Admin.ReturnMirrorTopicsAsync(name, [name], finish: false);
        await WhenCopiedAsync(Source, name, new(14, "here"));
        await CommitAsync(Own, name, name, new(15));
        await Own.Admin.ReturnMirrorTopicsAsync(name, [name], finish: true);
        await clusters.Own.WhenStoredAsync(name, status => status.Topics[0].State == MirrorState.Following);
        Assert.Equal(new(15), await GetCommittedOffsetAsync(Source, name, name));
    }

    [Fact]
    public async Task A_forced_switch_moves_offsets_beyond_its_end_back_to_it()
    {
        var name = await StartAsync("g-forced");
        await CommitAsync(Source, name, name, new(25));
        await WhenCopiedAsync(Own, name, new(25));
        await CommitAsync(Source, $"{name}-here", name, new(5));
        await WhenCopiedAsync(Own, name, new(5), $"{name}-here");
        await CommitAsync(Own, $"{name}-here", name, new(30));
        await Own.Admin.SwitchMirrorAsync(name, [name], now: true, Wait.Timeout);
        Assert.Equal(
            (new(10), new(10)),
            (await GetCommittedOffsetAsync(Own, name, name), await GetCommittedOffsetAsync(Own, $"{name}-here", name)));
    }

    [Fact]
    public async Task Failback_that_is_closed_moves_no_offset_over_records_that_differ()
    {
        var name = await StartAsync("g-differs");
        await CommitAsync(Source, $"{name}-here", name, new(4));
        await clusters.SwitchAsync(name, name);
        await SendAsync(Source, name, 5);
        await CommitAsync(Source, name, name, new(15));
        for (var i = 0; i < 6; i++)
        {
            await Own.SendAsync(name, "key", "written here");
        }

        await CommitAsync(Own, $"{name}-here", name, new(16));
        await Own.Admin.ReturnMirrorTopicsAsync(name, [name], finish: false);
        await clusters.Own.RunRoundAsync(name);
        Assert.Equal(
            (10, 4),
            ((await GetCommittedOffsetAsync(Own, name, name)).Offset,
                (await GetCommittedOffsetAsync(Source, $"{name}-here", name)).Offset));
        await Own.Admin.SwitchMirrorAsync(name, [name], now: true, Wait.Timeout);
    }

    [Fact]
    public async Task A_group_that_reads_returned_records_on_the_source_takes_its_offset_along()
    {
        var name = await StartAsync("g-returned");
        await clusters.SwitchAsync(name, name);
        await SendAsync(Own, name, 5);
        await Own.Admin.ReturnMirrorTopicsAsync(name, [name], finish: false);
        await clusters.Source.WhenCopiedAsync(name, end: 15);
        await CommitAsync(Source, name, name, new(13));
        await WhenCopiedAsync(Own, name, new(13));
        await Own.Admin.SwitchMirrorAsync(name, [name], now: true, Wait.Timeout);
    }

    [Fact]
    public async Task A_share_group_goes_on_at_its_start_offset_with_its_settings()
    {
        var name = await StartAsync("g-shares");
        await Source.Admin.AlterConfigAsync(ConfigResource.Group(name), "share.isolation.level", "read_committed");
        await StartAtAsync(Source, 3);
        await clusters.Own.RunRoundAsync(name);
        Assert.Equal(
            "read_committed",
            (await Own.Admin.DescribeConfigsAsync(ConfigResource.Group(name)))["share.isolation.level"].Value);
        await clusters.Own.WhenRoundsYieldAsync(name, MirrorEvents.Groups, StartOffsetAsync, start => start == 3);

        await clusters.PauseAsync(name);
        await StartAtAsync(Source, 6);
        await using (var consumer = Own.CreateShareConsumer<string, string>([name], name))
        {
            Assert.Equal([6, 7, 8, 9], (await consumer.NextBatchAsync(_timeout)).Select(record => record.Offset));
            await consumer.CommitAsync();
        }

        await Own.Admin.ResumeMirrorAsync(name);
        await clusters.Own.RunRoundAsync(name);
        Assert.Equal(10, await StartOffsetAsync());

        async Task StartAtAsync(MilenaClient cluster, long offset) =>
            (await cluster.Admin.AlterShareOffsetsAsync(
                name, new Dictionary<TopicPartition, long> { [new(name, 0)] = offset })).ThrowIfFailed();

        async Task<long> StartOffsetAsync() =>
            (await Own.Admin.ListShareOffsetsAsync([name]))[name].GetValueOrDefault(new(name, 0)).Offset;
    }

    [Fact]
    public async Task Consumers_get_the_last_copy_when_the_source_stays_away_and_none_beyond_the_end_of_a_switch()
    {
        const string Name = "g-lost";
        await using var source = await MilenaTestBroker.StartAsync(new TestBrokerOptions { Topics = [Name] });
        await SendAsync(source.Client, Name, 3);
        await CommitAsync(source.Client, Name, Name, new(2));
        await Own.Admin.StartMirrorAsync(
            Name, TwoClusters.SettingsOf(source, Name, ("groups", $"{Name}.*"), ("groups.wait.ms", "1")));
        await WhenCopiedAsync(Own, Name, new(2));
        await clusters.Own.WhenCopiedAsync(Name, end: 3);
        await CommitAsync(source.Client, $"{Name}-ahead", Name, new(9));
        await WhenCopiedAsync(Own, Name, new(9), $"{Name}-ahead");
        await source.KillAsync();
        await using var consumer = Own.CreateConsumer<string, string>(Name);
        Assert.Equal(2, Assert.Single(await consumer.CommittedAsync([new(Name, 0)], _timeout)).Value.Offset);
        await Own.Admin.SwitchMirrorAsync(Name, [Name], now: true, Wait.Timeout);
        Assert.Equal(new(3), await GetCommittedOffsetAsync(Own, $"{Name}-ahead", Name));
        await Own.Admin.StopMirrorAsync(Name, deleteTopics: true);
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
        clusters.Own.WhenRoundsYieldAsync(
            name,
            MirrorEvents.Groups,
            () => GetCommittedOffsetAsync(cluster, group ?? name, name),
            found => found == expected,
            expected: $"{expected}");

    private async Task<string> StartAsync(string name)
    {
        await Source.Admin.CreateTopicAsync(name, partitions: 1);
        await SendAsync(Source, name, 10);
        await clusters.StartAsync(name, name, ("groups", $"{name}.*"));
        _mirror = name;
        await clusters.WhenCaughtUpAsync(name);
        return name;
    }
}
