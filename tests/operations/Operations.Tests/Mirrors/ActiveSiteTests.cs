using Milena.Client;
using Milena.Model;
using Milena.Operations.Mirrors;
using Milena.Operations.Mirrors.Failover;
using Milena.Operations.Topics;
using Milena.Support;
using Milena.Testing;

namespace Milena.Operations.Tests.Mirrors;

/// <summary>Exactly one site delivers a schedule. A test's mirror and its target topic have one name.</summary>
[Collection(TwoClusters.Name)]
[Trait("Set", "Full")]
public sealed class ActiveSiteTests(TwoClusters clusters) : IAsyncLifetime
{
    private MilenaTestBroker _source = clusters.Source;
    private string _name = "";
    private bool _isStopped;

    private MilenaClient Source => _source.Client;

    private MilenaClient Target => clusters.Target.Client;

    private string Later => $"{_name}-later";

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() =>
        _isStopped ? Task.CompletedTask : Target.Admin.StopMirrorAsync(_name, deleteTopics: true);

    [Fact]
    public async Task Deliveries_move_with_a_planned_cutover_and_return_with_a_failback()
    {
        await StartAsync("site-planned");
        Assert.Equal(SiteRole.Mirrored, await ReadRoleAsync(Target));

        await clusters.SwitchAsync(_name, _name, Later);
        await WhenSourceWaitsAsync("has taken over");
        await Target.ScheduleAsync(Later, "second", "value", DateTimeOffset.UtcNow);
        await ReadKeysAsync(Target, 1);
        await Target.Admin.HandBackMirrorTopicsAsync(_name, [_name, Later], Wait.Timeout);
        await RunRolesRoundAsync();
        await Source.ScheduleAsync(Later, "first", "value", DateTimeOffset.UtcNow);

        Assert.Equal(["second", "first"], await ReadKeysAsync(Source, 2));
    }

    [Fact]
    public async Task A_planned_cutover_is_refused_if_both_sites_would_deliver_or_neither()
    {
        await StartAsync("site-refused", ("source.standby", "false"));

        await AssertRefusedAsync("Cut over both topics together", _name);
        await AssertRefusedAsync("Cut over both topics together", Later);
        await AssertRefusedAsync(Schedules.PausedSetting, _name, Later);
        Assert.Equal(SiteRole.Active, await ReadRoleAsync(Source));
    }

    [Fact]
    public async Task The_source_delivers_again_after_a_cutover_that_fails()
    {
        await StartAsync("site-failed");
        await using var producer = Source.CreateProducer(
            new() { TransactionalId = _name, TransactionTimeout = TimeSpan.FromMinutes(10) });
        await using var open = await producer.BeginTransactionAsync();
        await producer.SendAsync(_name, null, "open"u8.ToArray());

        await Assert.ThrowsAsync<MirrorRejectedException>(
            () => Target.Admin.SwitchMirrorAsync(_name, [_name, Later], now: false, TimeSpan.Zero));
        await RunRolesRoundAsync();

        Assert.Equal(SiteRole.Followed, await ReadRoleAsync(Source));
    }

    [Fact]
    public async Task A_source_that_restarts_waits_for_its_mirror_and_yields_only_its_schedules_without_a_failover()
    {
        await using var source = await MilenaTestBroker.StartAsync();
        _source = source;
        await StartAsync("site-returns");
        await clusters.PauseAsync(_name);
        await source.KillAsync();
        await source.RestartAsync();
        await WhenSourceWaitsAsync("has just started");
        await Target.Admin.ResumeMirrorAsync(_name);
        await RunRolesRoundAsync();
        Assert.Equal(SiteRole.Followed, await ReadRoleAsync(Source));

        await source.KillAsync();
        await Target.Admin.SwitchMirrorAsync(_name, [_name, Later], now: true, Wait.Timeout);
        await source.RestartAsync();
        await WhenSourceWaitsAsync("has taken over");
        await WhenSourceHasRoleAsync(_name, SiteRole.Followed);

        await source.KillAsync();
        await MirrorFailover.RunAsync(Target.Admin, _name, [_name, Later], Wait.Token());
        await source.RestartAsync();
        await WhenSourceHasRoleAsync(_name, SiteRole.Superseded);

        await Source.Admin.AlterConfigsAsync(ConfigResource.Topic(Later), [ConfigChange.Reset(Standby.Setting)]);
        await RunRolesRoundAsync();
        Assert.Equal(SiteRole.Active, await ReadRoleAsync(Source));
    }

    [Fact]
    public async Task A_failover_repeats_exactly_the_deliveries_of_which_only_the_tombstone_arrived()
    {
        await StartAsync("site-halves");
        await DeliverAtSourceAsync("same", count: 1);
        await clusters.WhenCaughtUpAsync(_name);
        await Target.Admin.PauseMirrorAsync(_name, [_name]);
        await Source.ScheduleAsync(Later, "cancelled", "value", DateTimeOffset.UtcNow.AddDays(1));
        await Source.CancelScheduleAsync(Later, "cancelled");
        await DeliverAtSourceAsync("same", count: 2);
        await DeliverAtSourceAsync("other", count: 3);
        await _source.WhenLeaderHasAsync(Later, leader => leader.LastStableOffset == leader.HighWatermark);
        var ends = await Source.Admin.ListOffsetsAsync(Later, OffsetSpec.Latest);
        await clusters.Target.WhenCopiedAsync(Later, ends[0].Offset!.Value);

        Assert.Empty((await MirrorFailover.RunAsync(Target.Admin, _name, [_name, Later], Wait.Token())).Notes);
        Assert.Empty((await MirrorFailover.RunAsync(Target.Admin, _name, [_name, Later], Wait.Token())).Notes);

        await Target.ScheduleAsync(Later, "new", "value", DateTimeOffset.UtcNow);
        Assert.Equal(["same", "same", "other", "new"], await ReadKeysAsync(Target, 4));
        await RunRolesRoundAsync();
        Assert.Equal(SiteRole.Superseded, await ReadRoleAsync(Source));
    }

    [SkippableFact]
    public async Task A_source_no_longer_waits_for_a_mirror_that_is_stopped()
    {
        Skip.IfNot(TestProfile.IsNightly, "The mirror gives its source only seconds to respond.");
        await StartAsync("site-stopped");
        Assert.Equal(SiteRole.Followed, await ReadRoleAsync(Source));

        await Target.Admin.StopMirrorAsync(_name, deleteTopics: true);
        _isStopped = true;

        await Wait.UntilAsync(() => ReadRoleAsync(Source), role => role == SiteRole.Active);
    }

    private async Task StartAsync(string name, params (string Name, string Value)[] settings)
    {
        _name = name;
        var configs = new Dictionary<string, string>
        {
            ["cleanup.policy"] = "compact",
            [Schedules.TargetSetting] = name,
        };
        await Source.Admin.CreateTopicAsync(name, 1);
        await Source.Admin.CreateTopicAsync(Later, 1, configs: configs);
        await Target.Admin.StartMirrorAsync(name, TwoClusters.SettingsOf(_source, $"{name},{Later}", settings));
        await clusters.Target.WhenReportedAsync(name, RoundKinds.Topics, status => status.Topics.Count == 2);
        await RunRolesRoundAsync();
    }

    private async Task DeliverAtSourceAsync(string key, int count)
    {
        await Source.ScheduleAsync(Later, key, "value", DateTimeOffset.UtcNow);
        await ReadKeysAsync(Source, count);
    }

    private async Task AssertRefusedAsync(string advice, params string[] topics)
    {
        var error = await Assert.ThrowsAsync<MirrorRejectedException>(() => clusters.SwitchAsync(_name, topics));
        Assert.Contains(advice, error.Message, StringComparison.Ordinal);
    }

    private Task RunRolesRoundAsync() => clusters.Target.RunRoundAsync(_name, SiteRoleCopier.Roles);

    private async Task WhenSourceWaitsAsync(string reason) => await Wait.UntilAsync(
        async () => await TopicSchedules.ReadAsync(Source.Admin, await TopicDetails.LoadAsync(Source.Admin, Later)),
        found => found?.Partitions is [{ Problem: { } problem }] && problem.Contains(reason, StringComparison.Ordinal));

    private Task<SiteRole> WhenSourceHasRoleAsync(string topic, SiteRole expected) =>
        clusters.Target.WhenRoundsYieldAsync(
            _name, SiteRoleCopier.Roles, () => ReadRoleAsync(Source, topic), role => role == expected);

    private async Task<SiteRole> ReadRoleAsync(MilenaClient site, string? name = null)
    {
        var topic = ConfigResource.Topic(name ?? Later);
        var settings = await site.Admin.DescribeConfigsAsync([topic], [Standby.Setting]);
        return Standby.Parse(settings[topic][Standby.Setting].Value).Role;
    }

    private async Task<List<string>> ReadKeysAsync(MilenaClient site, int count)
    {
        await using var consumer = site.CreateConsumer<string, string>(
            [_name], group: null, new ConsumerOptions { ReadCommitted = true });
        return (await consumer.Take(count).ToListAsync(Wait.Token())).ConvertAll(record => record.Key!);
    }
}
