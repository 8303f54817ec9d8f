using Milena.Client;
using Milena.Model;
using Milena.Operations.Mirrors;
using Milena.Operations.Mirrors.Back;
using Milena.Support;
using Milena.Wire;

namespace Milena.Operations.Tests.Mirrors.Back;

/// <summary>
/// Tests failback: after a cutover ("switch"), the records written to the target cluster are replayed to the source,
/// and the topic then follows the source again.
/// </summary>
[Collection(TwoClusters.Name)]
[Trait("Set", "Full")]
public sealed class FailbackTests(TwoClusters clusters) : IAsyncLifetime
{
    private string? _mirror;

    private MilenaClient Target => clusters.Target.Client;

    private MilenaClient Source => clusters.Source.Client;

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        if ((await Target.Admin.DescribeMirrorsAsync(_mirror))[0].Topics[0].State == MirrorState.Returning)
        {
            await Target.Admin.BeginMirrorSwitchAsync(_mirror!, [_mirror!], now: true, Wait.Timeout);
        }

        await Target.Admin.StopMirrorAsync(_mirror!, deleteTopics: true);
    }

    [Fact]
    public async Task Failback_replays_while_producers_write_and_ends_with_the_topic_following_the_source()
    {
        const string Name = "back-whole";
        await MirrorAndCutOverAsync(Name);
        await Target.Admin.CreatePartitionsAsync(Name, 2);
        await Backlogs.WriteMixedAsync(Target, Name, rounds: 1);

        await Target.Admin.ReturnMirrorTopicsAsync(Name, [Name]);
        await WaitForNoteAsync(Name, "The source is in sync");
        await using (var fresh = clusters.Target.CreateClient())
        {
            await Backlogs.SendAsync(fresh.Producer, Name, "added", count: 3, partition: 1);
        }

        // The failback cannot finish while a transaction is open.
        await using var producer = Target.CreateProducer(
            new() { TransactionalId = Name, TransactionTimeout = TimeSpan.FromMinutes(10) });
        await using var open = await producer.BeginTransactionAsync();
        await Backlogs.SendAsync(producer, Name, "open");
        await Assert.ThrowsAsync<TimeoutException>(
            () => Target.Admin.HandBackMirrorTopicsAsync(Name, [Name], TimeSpan.Zero));
        await WaitForNoteAsync(Name, "all transactions have ended");
        await open.CommitAsync();
        await FinishFailbackAsync(Name);

        await Backlogs.WriteFinalRecordAsync(Source, Name);
        await clusters.WhenCaughtUpAsync(Name);
        await Backlogs.AssertSameAsync(Target, Source, Name);
        Assert.Equal(3, await Backlogs.GetEndOffsetAsync(Source, Name, partition: 1));
        await Assert.ThrowsAsync<ClientException>(async () => await Target.SendAsync(Name, "too", "late"));

        // A second cutover and failback work too.
        await clusters.SwitchAsync(Name, Name);
        await Backlogs.WriteFinalRecordAsync(Target, Name);
        await FinishFailbackAsync(Name);
        await Backlogs.AssertSameAsync(Target, Source, Name);
    }

    [Fact]
    public async Task A_batch_that_its_producer_resends_after_the_failback_is_stored_once()
    {
        const string Name = "back-resent";
        await MirrorAndCutOverAsync(Name);
        var offset = await ProduceAsync(Target, sequence: 0);
        await FinishFailbackAsync(Name);

        Assert.Equal(offset, await ProduceAsync(Source, sequence: 0));
        Assert.Equal(offset + 1, await ProduceAsync(Source, sequence: 1));

        static async Task<long> ProduceAsync(MilenaClient client, int sequence)
        {
            var link = new PartitionLink(
                client, await client.Admin.DescribeTopicAsync(Name), partition: 0, connectionSet: -1);
            var batch = new OutgoingBatch(Batches.Idempotent(1_000_000, epoch: 0, sequence));
            var responses = await link.ProduceAsync([batch], transactionalId: null, hasEpochs: false, Wait.Token());
            return await responses[0];
        }
    }

    [Fact]
    public async Task A_foreign_write_to_one_source_partition_blocks_failback_for_the_whole_topic()
    {
        const string Name = "back-foreign";
        await MirrorAndCutOverAsync(Name, partitions: 2);
        await Backlogs.SendAsync(Target.Producer, Name, "ours");
        await Backlogs.SendAsync(Target.Producer, Name, "ours", partition: 1);
        await Backlogs.SendAsync(Source.Producer, Name, "theirs", partition: 1);

        Assert.True(
            (await WaitForNoteAsync(
                Name, $"{Name}-1: the source has extra records from offset 0")).IsWarning);
        Assert.Contains("another writer", await GetFailbackErrorAsync(Name), StringComparison.Ordinal);

        Assert.Equal(2, await Backlogs.GetEndOffsetAsync(Source, Name));
        await Backlogs.SendAsync(Target.Producer, Name, "still ours");
    }

    [Fact]
    public async Task Failback_succeeds_despite_new_source_records_if_the_target_has_none()
    {
        const string Name = "back-unused";
        await MirrorAndCutOverAsync(Name);
        await Backlogs.WriteFinalRecordAsync(Source, Name);

        await FinishFailbackAsync(Name);

        await clusters.WhenCaughtUpAsync(Name);
        await Backlogs.AssertSameAsync(Target, Source, Name);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Failback_after_a_forced_cutover_requires_the_source_to_abort_the_open_transaction(
        bool commits)
    {
        var name = $"back-forced-{commits}";
        _mirror = name;
        await Source.Admin.CreateTopicAsync(name, 1);
        await using var producer = Source.CreateProducer(
            new() { TransactionalId = name, TransactionTimeout = TimeSpan.FromMinutes(10) });
        await using var open = await producer.BeginTransactionAsync();
        await Backlogs.SendAsync(producer, name, "open");
        await clusters.StartAsync(name, name);
        await clusters.WhenCaughtUpAsync(name);
        await Target.Admin.SwitchMirrorAsync(name, [name], now: true, Wait.Timeout);
        await Backlogs.WriteFinalRecordAsync(Target, name);
        Assert.Contains("has yet to abort", await GetFailbackErrorAsync(name), StringComparison.Ordinal);
        await Target.Admin.BeginMirrorSwitchAsync(name, [name], now: true, Wait.Timeout);

        await (commits ? open.CommitAsync() : open.AbortAsync());
        await clusters.Source.WhenLeaderHasAsync(name, leader => leader.LastStableOffset >= 2);

        if (commits)
        {
            Assert.Contains(
                "aborted a transaction at offset 1, and the source has something",
                await GetFailbackErrorAsync(name),
                StringComparison.Ordinal);
            Assert.Equal(2, await Backlogs.GetEndOffsetAsync(Source, name));
        }
        else
        {
            await FinishFailbackAsync(name);
            await Backlogs.AssertSameAsync(Target, Source, name);
        }
    }

    [Theory]
    [InlineData("message.timestamp.type", "LogAppendTime", "CreateTime")]
    [InlineData("max.message.bytes", "120", "100000")]
    public async Task An_incompatible_source_setting_blocks_failback_until_it_is_changed(
        string setting, string wrong, string right)
    {
        var name = $"back-{setting}";
        await MirrorAndCutOverAsync(name);
        await SetAsync(wrong);
        await Target.SendAsync(name, "small", "one");
        await Target.SendAsync(name, "large", new string('x', 200));

        Assert.Contains(setting, await GetFailbackErrorAsync(name), StringComparison.Ordinal);
        Assert.Equal(2, await Backlogs.GetEndOffsetAsync(Source, name));

        await SetAsync(right);
        await FinishFailbackAsync(name);
        await Backlogs.AssertSameAsync(Target, Source, name);

        Task SetAsync(string value) => Source.Admin.AlterConfigAsync(ConfigResource.Topic(name), setting, value);
    }

    [Fact]
    public async Task A_conditional_only_source_blocks_the_replay_of_transactions_until_it_is_changed()
    {
        const string Name = "back-conditional";
        await MirrorAndCutOverAsync(Name);
        await SetAsync("true");
        await using var producer = Target.CreateProducer(
            new() { TransactionalId = Name, TransactionTimeout = TimeSpan.FromMinutes(10) });
        await using var transaction = await producer.BeginTransactionAsync();
        await Backlogs.SendAsync(producer, Name, "committed");
        await transaction.CommitAsync();

        Assert.Contains(
            $"{KeyIndexes.ConditionalOnlySetting}=false", await GetFailbackErrorAsync(Name), StringComparison.Ordinal);
        Assert.Equal(2, await Backlogs.GetEndOffsetAsync(Source, Name));

        await SetAsync("false");
        await Backlogs.WriteFinalRecordAsync(Target, Name);
        await FinishFailbackAsync(Name);
        await Backlogs.AssertSameAsync(Target, Source, Name);

        async Task SetAsync(string isConditionalOnly)
        {
            await Source.Admin.AlterConfigsAsync(
                ConfigResource.Topic(Name),
                [
                    ConfigChange.Set(KeyIndexes.Setting, "true"),
                    ConfigChange.Set(KeyIndexes.ConditionalOnlySetting, isConditionalOnly),
                ]);
            // The replica applies a setting shortly after the metadata has changed, so wait for it.
            var log = clusters.Source.RunningNodes().Single().Replicas.Find(new TopicPartition(Name, 0))!.Log;
            await Wait.UntilAsync(
                () => log.Settings.KeyConditionalOnly == bool.Parse(isConditionalOnly),
                () => "the replica has the setting");
        }
    }

    [Fact]
    public async Task Status_notes_the_retention_deadline_and_deleted_records_make_failback_impossible()
    {
        const string Name = "back-deleted";
        await MirrorAndCutOverAsync(Name);
        await Backlogs.SendAsync(Target.Producer, Name, "ours", count: 3);
        Assert.False((await WaitForNoteAsync(Name, "Failback may become impossible by retention from 2")).IsWarning);

        await Target.Admin.DeleteRecordsAsync(new TopicPartition(Name, 0), before: 4);

        Assert.Contains(
            "the records from offset 2 to 3 were deleted here",
            await GetFailbackErrorAsync(Name),
            StringComparison.Ordinal);
        Assert.Equal(2, await Backlogs.GetEndOffsetAsync(Source, Name));
    }

    [Fact]
    public async Task Failback_names_the_deletions_and_settings_that_do_not_go_back()
    {
        const string Name = "back-undeleted";
        await MirrorAndCutOverAsync(Name);
        await Target.Admin.DeleteRecordsAsync(new TopicPartition(Name, 0), before: 2);
        await Target.Admin.AlterConfigAsync(ConfigResource.Topic(Name), "retention.ms", "-1");
        await Target.Admin.AlterConfigAsync(ConfigResource.Topic(Name), "milena.note", "a b");

        var topic = Assert.Single(await Target.Admin.HandBackMirrorTopicsAsync(Name, [Name], Wait.Timeout));

        Assert.Contains($"deleted here: {Name}-0 before offset 2", topic.Note, StringComparison.Ordinal);
        Assert.EndsWith($"config set topic {Name} retention.ms=-1 milena.note='a b'", topic.Note, StringComparison.Ordinal);
        Assert.Equal(0, (await Source.Admin.ListOffsetsAsync(Name, OffsetSpec.Earliest))[0].Offset);
    }

    [Fact]
    public async Task Failback_of_a_sink_to_a_source_without_the_fork_needs_a_confirmation()
    {
        const string Name = "back-unforked";
        await MirrorAndCutOverAsync(Name, isForced: true);
        await Backlogs.SendAsync(Target.Producer, Name, "ours");
        var offsets = new Dictionary<TopicPartition, CommittedOffset> { [new(Name, 0)] = new(3) };
        (await Target.Admin.AlterGroupOffsetsAsync("connect-search", offsets)).ThrowIfFailed();
        await Target.Admin.ReturnMirrorTopicsAsync(Name, [Name]);
        await WaitForNoteAsync(Name, "The source is in sync");

        // Kafka never takes the setting.
        await Source.Admin.AlterConfigsAsync(ConfigResource.Topic(Name), [ConfigChange.Reset(TopicForks.Setting)]);
        Assert.Contains("ignored: search.", await GetFailbackErrorAsync(Name), StringComparison.Ordinal);

        await Target.Admin.ChangeMirrorAsync(Name, new Dictionary<string, string?> { ["back.without.forks"] = "true" });
        await FinishFailbackAsync(Name);
    }

    [Theory]
    [InlineData(4)]
    [InlineData(6)]
    public async Task The_source_skips_the_records_that_an_application_has_purged(long purgedEnd)
    {
        var name = $"back-purged-{purgedEnd}-repartition";
        await MirrorAndCutOverAsync(name);
        await Backlogs.SendAsync(Target.Producer, name, "ours");
        await Backlogs.SendAsync(Target.Producer, name, "ours", count: 3);
        await Target.Admin.DeleteRecordsAsync(new TopicPartition(name, 0), purgedEnd);

        await FinishFailbackAsync(name);

        await Backlogs.WriteFinalRecordAsync(Source, name);
        await clusters.WhenCaughtUpAsync(name);
        var kept = await Backlogs.ReadAsync(Target, name, end: 7, committed: true);
        Assert.Equal(kept, (await Backlogs.ReadAsync(Source, name, end: 7, committed: true)).TakeLast(kept.Count));
    }

    [Fact]
    public async Task Failback_obeys_the_rate_limit_and_status_reports_the_lag()
    {
        const string Name = "back-slow";
        await MirrorAndCutOverAsync(Name);
        await Target.Admin.ChangeMirrorAsync(
            Name, new Dictionary<string, string?> { ["max.bytes.per.second"] = "1024" });
        await Target.SendAsync(Name, "large", new string('x', 900_000));
        for (var index = 0; index < 12; index++)
        {
            await Target.SendAsync(Name, "more than one fetch", new string('y', 200_000));
        }

        await Target.Admin.ReturnMirrorTopicsAsync(Name, [Name]);

        await WaitForNoteAsync(Name, "The source is 12 behind");

        // Changing a setting restarts the mirror's supervisor, which resumes from the stored checkpoint.
        await clusters.Target.WhenStoredAsync(
            Name, status => status.Topics[0].Description.Progress.FailbackCheckpoints is [3]);
        await Target.Admin.ChangeMirrorAsync(Name, new Dictionary<string, string?> { ["max.bytes.per.second"] = null });
        await FinishFailbackAsync(Name);
        await Backlogs.AssertSameAsync(Target, Source, Name);
    }

    /// <summary>
    /// Mirrors a topic whose partition 0 has two records, and switches it. The mirror has the topic's name.
    /// </summary>
    private async Task MirrorAndCutOverAsync(string name, int partitions = 1, bool isForced = false)
    {
        _mirror = name;
        await Source.Admin.CreateTopicAsync(name, partitions);
        await Backlogs.SendAsync(Source.Producer, name, "before", count: 2);
        await clusters.StartAsync(name, name);
        await clusters.WhenCaughtUpAsync(name);
        await Target.Admin.SwitchMirrorAsync(name, [name], isForced, Wait.Timeout);
    }

    private async Task FinishFailbackAsync(string name) =>
        await Target.Admin.HandBackMirrorTopicsAsync(name, [name], Wait.Timeout);

    private async Task<string> GetFailbackErrorAsync(string name) =>
        (await Assert.ThrowsAsync<MirrorRejectedException>(() => FinishFailbackAsync(name))).Message;

    private async Task<MirrorNote> WaitForNoteAsync(string name, string text)
    {
        return Find(
            await clusters.Target.WhenReportedAsync(name, RoundKinds.Back, status => Find(status) is not null))!;

        MirrorNote? Find(MirrorStatus status) =>
            status.Rounds.SelectMany(round => round.Notes)
                .FirstOrDefault(note => note.Text.Contains(text, StringComparison.Ordinal));
    }
}
