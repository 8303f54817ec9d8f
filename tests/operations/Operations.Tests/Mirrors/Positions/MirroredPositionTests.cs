using Milena.Client;
using Milena.Model;
using Milena.Operations.Mirrors;
using Milena.Operations.Mirrors.Failover;
using Milena.Operations.Mirrors.Groups;
using Milena.Operations.Modules.Mirrors;
using Milena.Streams;
using Milena.Support;
using Milena.Testing;

namespace Milena.Operations.Tests.Mirrors.Positions;

/// <summary>
/// Each test uses one name for its mirror, its group and its input topic, which starts with 10 records. Pausing a topic
/// simulates mirror lag.
/// </summary>
[Collection(TwoClusters.Name)]
[Trait("Set", "Full")]
public sealed class MirroredPositionTests(TwoClusters clusters) : IAsyncLifetime
{
    private readonly CancellationToken _timeout = Wait.Token();
    private MilenaTestBroker _source = clusters.Source;
    private string _name = "";

    private MilenaClient Source => _source.Client;

    private MilenaClient Target => clusters.Target.Client;

    private string Output => $"{_name}-out";

    private TopicPartition Input => new(_name, 0);

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => Target.Admin.StopMirrorAsync(_name, deleteTopics: true);

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, true)]
    public async Task Cancelling_a_failback_keeps_the_offsets_that_were_copied_back(
        bool isShare, bool withNewSupervisor)
    {
        await StartAsync($"p-closed-{isShare}-{withNewSupervisor}");
        await CommitAsync(Source, 10, isShare);
        await clusters.SwitchAsync(_name, _name);
        await Target.Admin.ReturnMirrorTopicsAsync(_name, [_name], finish: false);
        await clusters.Target.RunRoundAsync(_name);
        await SendAsync(Target, _name, 5);
        await CommitAsync(Target, 15, isShare);
        await clusters.Target.WhenRoundsYieldAsync(
            _name, MirrorEvents.Groups, () => GetOffsetAsync(Source, isShare), offset => offset == 15);
        await RunGroupsRoundAsync();

        await ForceCutoverAsync(_name);
        if (withNewSupervisor)
        {
            await Target.Admin.ChangeMirrorAsync(
                _name, new Dictionary<string, string?> { ["groups.wait.ms"] = "20000" });
        }

        await RunGroupsRoundAsync();
        Assert.Equal(15, await GetOffsetAsync(Target, isShare));
    }

    [Fact]
    public async Task Offsets_do_not_advance_over_records_written_to_the_source_during_failback()
    {
        await StartAsync("p-stray", ("groups.readers", "p-stray.*"));
        await clusters.SwitchAsync(_name, _name);
        await SendAsync(Target, _name, 2);
        await Target.Admin.ReturnMirrorTopicsAsync(_name, [_name], finish: false);
        await _source.WhenCopiedAsync(_name, end: 12);
        await clusters.Target.RunRoundAsync(_name, RoundKinds.Back);

        await SendAsync(Source, _name, 4);
        await clusters.Target.WhenReportedAsync(
            _name, RoundKinds.Back, status => status.Health == MirrorHealth.Failing);
        await SendAsync(Target, _name, 4);
        await CommitAsync(Source, 16);
        await CommitAsync(Target, 15, group: $"{_name}-here");
        await RunGroupsRoundAsync();
        Assert.Equal((12, 12), (await GetOffsetAsync(Target), await GetOffsetAsync(Source, group: $"{_name}-here")));
        await ForceCutoverAsync(_name);
    }

    [Fact]
    public async Task A_topic_that_cannot_be_mirrored_holds_no_group_back()
    {
        await StartAsync("p-refused", ("groups.writers", "p-refused"));
        await Target.Admin.CreateTopicAsync("p-refused-taken", partitions: 1);
        await Source.Admin.CreateTopicAsync("p-refused-taken", partitions: 1);
        await SendAsync(Source, "p-refused-taken", 1);
        await Target.Admin.ChangeMirrorAsync(_name, new Dictionary<string, string?> { ["topics"] = "p-refused.*" });
        await clusters.Target.WhenReportedAsync(
            _name, RoundKinds.Topics, status => status.Health == MirrorHealth.Failing);

        await CommitAsync(Source, 7);

        Assert.Equal(
            7,
            await clusters.Target.WhenRoundsYieldAsync(
                _name, MirrorEvents.Groups, () => GetOffsetAsync(Target), offset => offset == 7));
    }

    [Fact]
    public async Task A_planned_cutover_copies_the_final_offsets_although_another_topic_lags()
    {
        await StartAsync("p-planned", ("groups.writers", "p-planned"));
        await PauseTopicAsync(Output);
        await clusters.Target.RunRoundAsync(_name);
        await SendAsync(Source, Output, 1);
        await CommitAsync(Source, 7);
        await RunGroupsRoundAsync();

        await clusters.SwitchAsync(_name, _name);
        await RunGroupsRoundAsync();

        Assert.Equal(7, await GetOffsetAsync(Target));
        await ForceCutoverAsync(Output);
    }

    [Fact]
    public async Task A_share_group_with_a_member_gets_the_first_records_after_a_forced_switch()
    {
        await StartAsync("p-share", ("groups.readers", "p-share"));
        await PauseTopicAsync(_name);
        await SendAsync(Source, _name, 20);
        await CommitAsync(Source, 30, isShare: true);
        await using var consumer = Target.CreateShareConsumer<string, string>([_name], _name);
        var first = consumer.NextBatchAsync(_timeout).AsTask();
        await WhenStableAsync();
        var drill = await RunDrillAsync();
        Assert.Equal(new("share group", _name, Input, 30, 10, null, new(10, 29)), Assert.Single(drill.Positions));
        Assert.Equal(new OffsetSpan(10, 29), drill.Partitions.Single(gap => gap.Partition == Input).MissingOffsets);

        await ForceCutoverAsync(_name);
        await SendAsync(Target, _name, 31);
        Assert.Equal(10, (await first)[0].Offset);
    }

    [Fact]
    public async Task A_consumer_that_waits_beyond_the_end_continues_at_the_end_of_a_forced_switch()
    {
        await StartAsync("p-waits");
        await PauseTopicAsync(_name);
        await CommitAsync(Source, 13);
        await using var consumer = Target.CreateConsumer<string, string>(
            [_name], _name, new() { GroupProtocol = GroupProtocol.Consumer, OffsetReset = OffsetReset.Earliest });
        var first = consumer.NextAsync(_timeout).AsTask();
        await WhenStableAsync();
        await Wait.WhenAsync(clusters.Target.NextChangeAsync, () => GetOffsetAsync(Target), offset => offset == 13);

        await ForceCutoverAsync(_name);
        await SendAsync(Target, _name, 5);
        Assert.Equal(10, (await first).Offset);
    }

    [Fact]
    public async Task Partitions_that_appear_later_are_read_from_their_start()
    {
        await StartAsync("p-grows");
        await CommitAsync(Source, 10);
        await Source.Admin.CreatePartitionsAsync(_name, 2);
        await clusters.Target.WhenReportedAsync(
            _name, RoundKinds.Topics, status => status.Topics[0].Description.PartitionCount == 2);
        await clusters.SwitchAsync(_name, _name);
        Assert.Equal(new(0), (await Target.Admin.ListGroupOffsetsAsync(_name))[new(_name, 1)]);

        await Target.Admin.CreatePartitionsAsync(_name, 3);
        await using var consumer = Target.CreateConsumer<string, string>(_name);
        Assert.Equal(0, Assert.Single(await consumer.CommittedAsync([new(_name, 2)], _timeout)).Value.Offset);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task An_exactly_once_application_resumes_after_its_last_mirrored_output(bool isSourceLost)
    {
        await using var lost = isSourceLost ? await MilenaTestBroker.StartAsync() : null;
        _source = lost ?? _source;
        await StartAsync($"p-once-{isSourceLost}", ("groups.readers", ".*-reader"));
        await using var producer = CreateProducer();
        await ProcessAsync(producer, upTo: 4);
        await clusters.Target.WhenCopiedAsync(Output, end: 2);
        await RunGroupsRoundAsync();

        await PauseTopicAsync(Output);
        await ProcessAsync(producer, upTo: 9);
        await CommitAsync(Source, 9, group: $"{_name}-reader");
        await RunGroupsRoundAsync();
        Assert.Contains(
            (await clusters.Target.StatusAsync(_name)).Rounds.SelectMany(round => round.Notes),
            note => note.Subject == $"group {_name}"
                && note.Text.Contains($"{Output}-0 up to offset 3", StringComparison.Ordinal));
        Assert.Equal(
            [
                new("group", _name, Input, 9, 4, new(4, 8), null),
                new DrilledPosition("group", $"{_name}-reader", Input, 9, 9, null, null),
            ],
            (await RunDrillAsync()).Positions);

        // A tool that fetches offsets like a consumer gets the source's offset. The cutover must not keep it.
        await using var tool = Target.CreateConsumer<string, string>(_name);
        Assert.Equal(9, Assert.Single(await tool.CommittedAsync([Input], _timeout)).Value.Offset);
        await (lost?.KillAsync() ?? Task.CompletedTask);
        await ForceCutoverAsync(_name, Output);
        if (lost is null)
        {
            await RunGroupsRoundAsync();
            Assert.Equal(4, Assert.Single(await tool.CommittedAsync([Input], _timeout)).Value.Offset);
        }

        Assert.Equal((4, 9), (await GetOffsetAsync(Target), await GetOffsetAsync(Target, group: $"{_name}-reader")));
    }

    [Fact]
    public async Task Output_aborted_by_the_cutover_does_not_count_as_mirrored_and_is_reported()
    {
        await StartAsync("p-aborts");
        await using var producer = CreateProducer();
        await ProcessAsync(producer, upTo: 4);
        await using var open = await producer.BeginTransactionAsync();
        await producer.SendAsync(Output, null, "result"u8.ToArray());
        await clusters.Target.WhenCopiedAsync(Output, end: 3);
        await RunGroupsRoundAsync();
        Assert.Equal(4, await GetOffsetAsync(Target));
        Assert.Equal(2, (await RunDrillAsync()).Partitions.Single(gap => gap.Partition.Topic == Output).AbortedFrom);

        await PauseTopicAsync(Output);
        await open.AddOffsetsAsync(new ConsumerGroupMetadata(_name, -1, "", null), CreateInputOffsets(9));
        await open.CommitAsync();
        var switched = await ForceCutoverAsync(_name, Output);
        await RunGroupsRoundAsync();
        Assert.Equal(4, await GetOffsetAsync(Target));
        Assert.Contains(
            "aborted in partition 0, from offset 2.",
            switched.Single(topic => topic.Name == Output).Note,
            StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("plain", "", 0)]
    [InlineData("writer", "", 0)]
    [InlineData("streams", "AgAAAYvP5WgA", 0)]
    [InlineData("reader", "", 8)]
    public async Task Non_transactional_output_delays_the_offsets_of_all_but_known_readers(
        string kind, string metadata, long expected)
    {
        await StartAsync($"p-{kind}", ("groups.writers", ".*writer"), ("groups.readers", ".*reader"));
        await PauseTopicAsync(Output);
        await SendAsync(Source, Output, 3);
        (await Source.Admin.AlterGroupOffsetsAsync(_name, CreateInputOffsets(8, metadata))).ThrowIfFailed();
        await RunGroupsRoundAsync();
        Assert.Equal(expected, await GetOffsetAsync(Target));

        await Target.Admin.ResumeMirrorAsync(_name, [Output]);
        await clusters.SwitchAsync(_name, Output);
        Assert.Equal(new(8, metadata), (await Target.Admin.ListGroupOffsetsAsync(_name))[Input]);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_group_repeats_the_records_whose_results_were_lost_in_its_only_input(bool isShare)
    {
        await StartAsync($"p-loop-{isShare}");
        await CommitAsync(Source, 4, isShare);
        await RunGroupsRoundAsync();
        await PauseTopicAsync(_name);
        await SendAsync(Source, _name, 1);
        await CommitAsync(Source, 9, isShare);
        await RunGroupsRoundAsync();

        await ForceCutoverAsync(_name, Output);

        Assert.Equal(4, await GetOffsetAsync(Target, isShare));
    }

    [SkippableFact]
    public async Task A_position_advances_while_its_input_keeps_growing()
    {
        Skip.IfNot(TestProfile.IsNightly, "It writes without a pause for several rounds.");
        await StartAsync("p-steady");
        var deadline = Wait.Token();
        var positions = new List<long>();
        while (positions.Distinct().Count(position => position > 10) < 3)
        {
            var delivery = await Source.SendAsync(_name, "key", "value", cancellation: deadline);
            await CommitAsync(Source, delivery.Offset + 1);
            positions.Add(await GetOffsetAsync(Target));
        }

        Assert.Equal(positions.Order(), positions);
    }

    [Fact]
    public async Task A_querys_offsets_are_copied_once_its_output_is_mirrored_even_after_the_last_round()
    {
        await StartAsync("p-query");
        const string Group = "_confluent-ksql-default_query_CSAS_OUT_1";
        var offsets = new QueryOffsets();
        Assert.Equal((true, null), await CopyAsync(2));
        await PauseTopicAsync(Output);
        await SendAsync(Source, Output, 3);
        Assert.False((await CopyAsync(5)).IsSet);
        Assert.Equal(
            new("query", "CSAS_OUT_1", Input, 5, 2, new(2, 4), null), Assert.Single((await RunDrillAsync()).Positions));

        await Target.Admin.ResumeMirrorAsync(_name, [Output]);
        await clusters.Target.WhenCopiedAsync(Output, end: 3);
        await offsets.CutAsync(Context(), [], _timeout);
        Assert.Equal(5, await GetOffsetAsync(Target, group: Group));

        await ForceCutoverAsync(Output);
        await SendAsync(Source, Output, 4);
        Assert.True((await CopyAsync(9)).IsSet);
        Assert.Equal(5, await GetOffsetAsync(Target, group: Group));

        MirrorContext Context() =>
            clusters.Target.RunningNodes().Single().Context.Get<MirrorsService>().FindContext(_name)!;

        Task<(bool IsSet, string? Pending)> CopyAsync(long offset) =>
            offsets.CopyAsync(
                Context(), Group, new Dictionary<TopicPartition, long> { [Input] = offset }, Output, _timeout);
    }

    [Fact]
    public async Task Offsets_of_a_stateless_Streams_application_wait_until_its_output_is_mirrored()
    {
        await StartAsync("p-library");
        await PauseTopicAsync(Output);
        var builder = new StreamsBuilder();
        builder.Stream<string, string>(_name).To(Output);
        await using (builder.Start(Source, _name))
        {
            await _source.WhenCopiedAsync(Output, end: 10);
        }

        await RunGroupsRoundAsync();
        Assert.Equal((10, 0), (await GetOffsetAsync(Source), await GetOffsetAsync(Target)));
    }

    [Theory]
    [InlineData("p-join-1", "j-subscription-registration-topic")]
    [InlineData("p-join-2", "KTABLE-FK-JOIN-SUBSCRIPTION-RESPONSE-0000000014-topic")]
    public async Task The_topics_of_a_foreign_key_join_hold_their_group_back(string name, string suffix)
    {
        await StartAsync(name);
        var subscriptions = await AddTopicAsync(suffix);
        await PauseTopicAsync(subscriptions.Topic);
        await SendAsync(Source, subscriptions.Topic, 3);
        await CommitAsync(input: 8, subscriptions, 0);

        await RunGroupsRoundAsync();
        Assert.Equal(0, await GetOffsetAsync(Target));
    }

    [Fact]
    public async Task A_planned_switch_releases_no_offsets_of_a_group_that_does_not_read_its_topics()
    {
        await StartAsync("p-stays", ("groups.writers", "p-stays"));
        var other = await AddTopicAsync("other");
        await PauseTopicAsync(Output);
        await SendAsync(Source, Output, 1);
        await CommitAsync(Source, 7);
        await RunGroupsRoundAsync();

        await clusters.SwitchAsync(_name, other.Topic);
        await RunGroupsRoundAsync();

        Assert.Equal(0, await GetOffsetAsync(Target));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_forced_cutover_reverts_an_offset_fetched_by_a_tool_even_without_a_released_or_pending_position(
        bool isPaused)
    {
        await StartAsync($"p-tool-{isPaused}", ("groups.writers", "p-tool.*"));
        if (isPaused)
        {
            await CommitAsync(Source, 4);
            await RunGroupsRoundAsync();
            await clusters.PauseAsync(_name);
        }

        await PauseTopicAsync(Output);
        await SendAsync(Source, Output, 1);
        await CommitAsync(Source, 9);
        await RunGroupsRoundAsync();
        await using var tool = Target.CreateConsumer<string, string>(_name);
        Assert.Equal(9, Assert.Single(await tool.CommittedAsync([Input], _timeout)).Value.Offset);

        await ForceCutoverAsync(_name, Output);

        Assert.Equal(isPaused ? 4 : 0, await GetOffsetAsync(Target));
    }

    [Theory]
    [InlineData(true, true, 2)]
    [InlineData(true, true, 2, true)]
    [InlineData(true, true, 2, false, true)]
    [InlineData(false, false, 0)]
    [InlineData(false, true, 10)]
    public async Task Input_is_reread_if_repartition_records_were_purged_before_their_output_was_mirrored(
        bool isPointKnown, bool hasState, long expected, bool hasIdleMarker = false, bool withNewSupervisor = false)
    {
        await StartAsync($"p-purged-{isPointKnown}-{hasState}-{hasIdleMarker}-{withNewSupervisor}");
        if (hasState)
        {
            await AddTopicAsync("s-changelog");
        }

        var repartition = await AddTopicAsync("r-repartition");
        if (hasIdleMarker)
        {
            var idle = await AddTopicAsync("idle-repartition");
            await using var producer = CreateProducer();
            await using var transaction = await producer.BeginTransactionAsync();
            await producer.SendAsync(idle.Topic, null, "read"u8.ToArray());
            await transaction.CommitAsync();
            await clusters.Target.WhenCopiedAsync(idle.Topic, end: 2);
            await CommitAsync(input: 0, idle, 1);
        }

        if (isPointKnown)
        {
            await RepartitionAsync(records: 2, input: 2, read: 2);
        }

        await RepartitionAsync(records: isPointKnown ? 8 : 10, input: 10, read: 5);
        Assert.Equal(10, await GetOffsetAsync(Target));
        await PauseTopicAsync(Output);
        await SendAsync(Source, Output, 5);
        await CommitAsync(input: 10, repartition, 10);
        if (withNewSupervisor)
        {
            await Target.Admin.ChangeMirrorAsync(
                _name, new Dictionary<string, string?> { ["groups.wait.ms"] = "20000" });
            await RunGroupsRoundAsync();
        }

        await Source.Admin.DeleteRecordsAsync(repartition, before: 10);
        await SendAsync(Source, repartition.Topic, 1);
        await clusters.Target.WhenLeaderHasAsync(repartition.Topic, leader => leader.StartOffset == 10);
        await RunGroupsRoundAsync();

        // The note must outlast the round that raises the stored offset to the log's start.
        await RunGroupsRoundAsync();
        var notes = (await RunDrillAsync()).Notes;

        Assert.Equal(hasState && !isPointKnown, await FailoverWarnsAsync());

        Assert.Equal(expected, await GetOffsetAsync(Target));
        var text = string.Join('\n', notes.Select(note => note.Note.Text));
        var namesPurge = text.Contains($"deleted from {repartition.Topic}", StringComparison.Ordinal);
        Assert.True(namesPurge != isPointKnown, text);
        Assert.Equal(hasState && !isPointKnown, notes.Any(entry => entry.Note.IsWarning));

        var current = await Target.Admin.ListGroupOffsetsAsync(_name);
        (await Target.Admin.AlterGroupOffsetsAsync(_name, current)).ThrowIfFailed();
        Assert.False(await FailoverWarnsAsync());

        async Task<bool> FailoverWarnsAsync()
        {
            string[] topics = [_name, Output, repartition.Topic];
            var report = await MirrorFailover.RunAsync(Target.Admin, _name, topics, Wait.Token());
            return report.Notes.Any(note => note.IsWarning && note.Subject == $"group {_name}");
        }

        async Task RepartitionAsync(int records, long input, long read)
        {
            await SendAsync(Source, repartition.Topic, records);
            await clusters.Target.WhenCopiedAsync(repartition.Topic, end: input);
            await CommitAsync(input, repartition, read);
            await RunGroupsRoundAsync();
        }
    }

    [Fact]
    public async Task Input_is_reread_with_metadata_so_that_an_application_with_state_sees_no_reset()
    {
        await StartAsync("p-unreleased");
        await AddTopicAsync("s-changelog");
        await PauseTopicAsync(Output);
        await SendAsync(Source, Output, 1);
        await CommitAsync(Source, 7);
        await RunGroupsRoundAsync();

        await ForceCutoverAsync(_name, Output);

        var offset = (await Target.Admin.ListGroupOffsetsAsync(_name))[Input];
        Assert.Equal(0, offset.Offset);
        Assert.NotEmpty(offset.Metadata);
    }

    [Fact]
    public async Task Failback_copies_offsets_only_after_their_output()
    {
        await StartAsync("p-returns", ("groups.writers", "p-returns"));
        await clusters.SwitchAsync(_name, _name, Output);
        await Target.Admin.ReturnMirrorTopicsAsync(_name, [_name, Output], finish: false);
        await clusters.Target.RunRoundAsync(_name, RoundKinds.Back);
        await CommitAsync(Target, 4);
        await clusters.Target.WhenRoundsYieldAsync(
            _name, MirrorEvents.Groups, () => GetOffsetAsync(Source), offset => offset == 4);
        await PauseTopicAsync(Output);
        await clusters.Target.RunRoundAsync(_name, RoundKinds.Back);

        await SendAsync(Target, Output, 5);
        await CommitAsync(Target, 9);
        await RunGroupsRoundAsync();
        Assert.Equal(4, await GetOffsetAsync(Source));

        await Target.Admin.ResumeMirrorAsync(_name, [Output]);
        await clusters.Target.WhenRoundsYieldAsync(
            _name, MirrorEvents.Groups, () => GetOffsetAsync(Source), offset => offset == 9);
        await ForceCutoverAsync(_name, Output);
    }

    [Theory]
    [InlineData("reader")]
    [InlineData("writer")]
    public async Task A_reset_to_an_earlier_offset_flows_back(string kind)
    {
        await StartAsync($"p-reset-{kind}", ("groups.writers", ".*writer"));
        await CommitAsync(Source, 9);
        await clusters.SwitchAsync(_name, _name);
        await CommitAsync(Target, 3);

        await Target.Admin.ReturnMirrorTopicsAsync(_name, [_name], finish: false);

        await clusters.Target.WhenRoundsYieldAsync(
            _name, MirrorEvents.Groups, () => GetOffsetAsync(Source), offset => offset == 3);
        await ForceCutoverAsync(_name);
    }

    [Fact]
    public async Task Failback_reports_offsets_that_wait_for_output_which_cannot_be_copied_back()
    {
        await StartAsync("p-blocked", ("groups.writers", "p-blocked"));
        await clusters.SwitchAsync(_name, _name, Output);
        await SendAsync(Source, Output, 1);
        await SendAsync(Target, Output, 5);
        await CommitAsync(Target, 9);

        await Target.Admin.ReturnMirrorTopicsAsync(_name, [_name, Output], finish: false);

        await clusters.Target.WhenReportedAsync(
            _name, MirrorEvents.Groups, status => status.Rounds.SelectMany(round => round.Notes)
                .Any(note => note.Subject == $"group {_name}"
                    && note.Text.Contains($"{Output}-0 up to offset 4", StringComparison.Ordinal)));
        Assert.Equal(-1, await GetOffsetAsync(Source));
        await ForceCutoverAsync(_name, Output);
    }

    [Fact]
    public async Task A_forced_cutover_reports_missing_records_inferred_from_a_committed_offset()
    {
        await StartAsync("p-proves");
        await PauseTopicAsync(_name);
        await SendAsync(Source, _name, 20);
        await CommitAsync(Source, 30);
        await RunGroupsRoundAsync();

        var topic = Assert.Single(await ForceCutoverAsync(_name));

        Assert.Contains(
            "At least 20 are missing, in partition 0: offsets 10 to 29.", topic.Note, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_tool_gets_the_source_offsets_of_a_group_that_no_round_has_seen_without_storing_them()
    {
        await StartAsync("p-unseen");
        await clusters.PauseAsync(_name);
        await SendAsync(Source, Output, 1);
        await CommitAsync(Source, 9);
        await using var tool = Target.CreateConsumer<string, string>(_name);
        Assert.Equal(9, Assert.Single(await tool.CommittedAsync([Input], _timeout)).Value.Offset);

        await ForceCutoverAsync(_name, Output);

        Assert.Equal(0, await GetOffsetAsync(Target));
    }

    [Fact]
    public async Task The_drill_reports_topics_whose_results_hold_no_group_back()
    {
        await Source.Admin.CreateTopicAsync("0-unmirrored-results", partitions: 1);
        await StartAsync("p-unmirrored");
        await RunGroupsRoundAsync();

        var (_, note) = Assert.Single((await RunDrillAsync()).Notes, entry => entry.Note.Subject == "other topics");
        Assert.Contains("0-unmirrored-results", note.Text, StringComparison.Ordinal);
    }

    private static async Task SendAsync(MilenaClient cluster, string topic, int count)
    {
        for (var i = 0; i < count; i++)
        {
            await cluster.SendAsync(topic, "key", "value");
        }
    }

    private async Task StartAsync(string name, params (string Name, string Value)[] settings)
    {
        _name = name;
        await Source.Admin.CreateTopicAsync(name, partitions: 1);
        await Source.Admin.CreateTopicAsync(Output, partitions: 1);
        await SendAsync(Source, name, 10);
        await Target.Admin.StartMirrorAsync(
            name, TwoClusters.SettingsOf(_source, $"{name},{Output}", [("groups", $"{name}.*"), .. settings]));
        await clusters.Target.WhenReportedAsync(name, RoundKinds.Topics, status => status.Topics.Count == 2);
        await clusters.Target.WhenCopiedAsync(name, end: 10);
        await clusters.Target.WhenCopiedAsync(Output, end: 0);
    }

    private async Task<TopicPartition> AddTopicAsync(string suffix)
    {
        var topic = $"{_name}-{suffix}";
        await Source.Admin.CreateTopicAsync(topic, partitions: 1);
        await Target.Admin.ChangeMirrorAsync(
            _name, new Dictionary<string, string?> { ["topics"] = $"{_name},{Output},{topic}" });
        await clusters.Target.WhenReportedAsync(
            _name, RoundKinds.Topics, status => status.Topics.Any(found => found.Name == topic));
        await clusters.Target.WhenCopiedAsync(topic, end: 0);
        return new(topic, 0);
    }

    private async Task CommitAsync(long input, TopicPartition other, long offset) =>
        (await Source.Admin.AlterGroupOffsetsAsync(
            _name,
            new Dictionary<TopicPartition, CommittedOffset>
            {
                [Input] = new(input),
                [other] = new(offset),
            })).ThrowIfFailed();

    private Producer CreateProducer() =>
        Source.CreateProducer(new() { TransactionalId = _name, TransactionTimeout = TimeSpan.FromMinutes(10) });

    /// <summary>Writes one result, and commits the group's offset with it.</summary>
    private async Task ProcessAsync(Producer producer, long upTo)
    {
        await using var transaction = await producer.BeginTransactionAsync();
        var result = await producer.SendAsync(Output, null, "result"u8.ToArray());
        await transaction.AddOffsetsAsync(new ConsumerGroupMetadata(_name, -1, "", null), CreateInputOffsets(upTo));
        await transaction.CommitAsync();
        await _source.WhenLeaderHasAsync(Output, leader => leader.LastStableOffset > result.Offset + 1);
        (await Source.Admin.ListGroupOffsetsAsync([_name], requireStable: true)).ThrowIfFailed();
    }

    private Dictionary<TopicPartition, CommittedOffset> CreateInputOffsets(long offset, string metadata = "") =>
        new() { [Input] = new(offset, metadata) };

    private async Task CommitAsync(MilenaClient cluster, long offset, bool isShare = false, string? group = null)
    {
        if (isShare)
        {
            var offsets = new Dictionary<TopicPartition, long> { [Input] = offset };
            (await cluster.Admin.AlterShareOffsetsAsync(_name, offsets)).ThrowIfFailed();
        }
        else
        {
            (await cluster.Admin.AlterGroupOffsetsAsync(group ?? _name, CreateInputOffsets(offset))).ThrowIfFailed();
        }
    }

    /// <returns>-1 for none.</returns>
    private async Task<long> GetOffsetAsync(MilenaClient cluster, bool isShare = false, string? group = null)
    {
        var offsets = isShare
            ? (await cluster.Admin.ListShareOffsetsAsync([_name]))[_name]
            : await cluster.Admin.ListGroupOffsetsAsync(group ?? _name);
        return offsets.GetValueOrDefault(Input, new(-1)).Offset;
    }

    private Task<bool> WhenStableAsync() => Wait.WhenAsync(
        clusters.Target.NextChangeAsync,
        async () => (await Target.Admin.ListGroupsAsync()).Any(group => (group.Id, group.State) == (_name, "Stable")),
        isStable => isStable);

    private Task PauseTopicAsync(string topic) => Target.Admin.PauseMirrorAsync(_name, [topic]);

    private Task RunGroupsRoundAsync() => clusters.Target.RunRoundAsync(_name, MirrorEvents.Groups);

    private Task<MirrorDrill> RunDrillAsync() => MirrorDrill.RunAsync(Target, _name);

    private Task<IReadOnlyList<MirrorTopic>> ForceCutoverAsync(params string[] topics) =>
        Target.Admin.SwitchMirrorAsync(_name, topics, now: true, Wait.Timeout);
}
