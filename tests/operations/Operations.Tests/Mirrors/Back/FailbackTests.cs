using Milena.Client;
using Milena.Model;
using Milena.Operations.Mirrors;
using Milena.Support;
using Milena.Wire;

namespace Milena.Operations.Tests.Mirrors.Back;

/// <summary>
/// Tests failback: after a cutover ("switch"), the records written to the target cluster are replayed to the source, and
/// the topic then follows the source again.
/// </summary>
[Collection(TwoClusters.Name)]
public sealed class FailbackTests(TwoClusters clusters) : IAsyncLifetime
{
    private string? _mirror;

    private MilenaClient Own => clusters.Own.Client;

    private MilenaClient Source => clusters.Source.Client;

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        if ((await Own.Admin.DescribeMirrorsAsync(_mirror))[0].Topics[0].State == MirrorState.Returning)
        {
            await Own.Admin.BeginMirrorSwitchAsync(_mirror!, [_mirror!], now: true, Wait.Timeout);
        }

        await Own.Admin.StopMirrorAsync(_mirror!, deleteTopics: true);
    }

    [Fact]
    public async Task Records_flow_while_applications_write_and_the_topic_follows_again_at_the_finish()
    {
        const string Name = "back-whole";
        await SwitchAsync(Name);
        await Own.Admin.CreatePartitionsAsync(Name, 2);
        await Backlogs.WriteMixedAsync(Own, Name, rounds: 1);

        await Own.Admin.ReturnMirrorTopicsAsync(Name, [Name]);
        await WaitForNoteAsync(Name, "The source is in sync");
        await using (var fresh = clusters.Own.CreateClient())
        {
            await Backlogs.SendAsync(fresh.Producer, Name, "added", count: 3, partition: 1);
        }

        // The failback cannot finish while a transaction is open.
        await using var producer = Own.CreateProducer(
            new() { TransactionalId = Name, TransactionTimeout = TimeSpan.FromMinutes(10) });
        await using var open = await producer.BeginTransactionAsync();
        await Backlogs.SendAsync(producer, Name, "open");
        await Assert.ThrowsAsync<TimeoutException>(
            () => Own.Admin.HandBackMirrorTopicsAsync(Name, [Name], TimeSpan.Zero));
        await WaitForNoteAsync(Name, "all transactions have ended");
        await open.CommitAsync();
        await FinishAsync(Name);

        await Backlogs.EndAsync(Source, Name);
        await clusters.WhenCaughtUpAsync(Name);
        await Backlogs.AssertSameAsync(Own, Source, Name);
        Assert.Equal(3, await Backlogs.EndOfAsync(Source, Name, partition: 1));
        await Assert.ThrowsAsync<ClientException>(async () => await Own.SendAsync(Name, "too", "late"));

        // A second cutover and failback work too.
        await clusters.SwitchAsync(Name, Name);
        await Backlogs.EndAsync(Own, Name);
        await FinishAsync(Name);
        await Backlogs.AssertSameAsync(Own, Source, Name);
    }

    [Fact]
    public async Task A_writer_left_on_one_partition_of_the_source_is_reported_and_nothing_flows_to_any()
    {
        const string Name = "back-foreign";
        await SwitchAsync(Name, partitions: 2);
        await Backlogs.SendAsync(Own.Producer, Name, "ours");
        await Backlogs.SendAsync(Own.Producer, Name, "ours", partition: 1);
        await Backlogs.SendAsync(Source.Producer, Name, "theirs", partition: 1);

        Assert.True(
            (await WaitForNoteAsync(
                Name, $"{Name}-1: another writer has written to the source since the cutover, at offset 0")).IsWarning);
        Assert.Contains("another writer", await GetFailbackErrorAsync(Name), StringComparison.Ordinal);

        Assert.Equal(2, await Backlogs.EndOfAsync(Source, Name));
        await Backlogs.SendAsync(Own.Producer, Name, "still ours");
    }

    [Fact]
    public async Task A_topic_to_which_nobody_wrote_here_follows_a_source_that_has_gone_on()
    {
        const string Name = "back-unused";
        await SwitchAsync(Name);
        await Backlogs.EndAsync(Source, Name);

        await FinishAsync(Name);

        await clusters.WhenCaughtUpAsync(Name);
        await Backlogs.AssertSameAsync(Own, Source, Name);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task After_a_forced_switch_records_flow_only_if_the_source_has_aborted_the_open_transaction_too(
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
        await Own.Admin.SwitchMirrorAsync(name, [name], now: true, Wait.Timeout);
        await Backlogs.EndAsync(Own, name);
        Assert.Contains("has yet to abort", await GetFailbackErrorAsync(name), StringComparison.Ordinal);
        await Own.Admin.BeginMirrorSwitchAsync(name, [name], now: true, Wait.Timeout);

        await (commits ? open.CommitAsync() : open.AbortAsync());
        await clusters.Source.WhenLeaderHasAsync(name, leader => leader.LastStableOffset >= 2);

        if (commits)
        {
            Assert.Contains(
                "aborted a transaction at offset 1, and the source has something",
                await GetFailbackErrorAsync(name),
                StringComparison.Ordinal);
            Assert.Equal(2, await Backlogs.EndOfAsync(Source, name));
        }
        else
        {
            await FinishAsync(name);
            await Backlogs.AssertSameAsync(Own, Source, name);
        }
    }

    [Theory]
    [InlineData("message.timestamp.type", "LogAppendTime", "CreateTime")]
    [InlineData("max.message.bytes", "120", "100000")]
    public async Task A_setting_of_the_source_holds_all_records_back_until_it_is_changed(
        string setting, string wrong, string right)
    {
        var name = $"back-{setting}";
        await SwitchAsync(name);
        await SetAsync(wrong);
        await Own.SendAsync(name, "small", "one");
        await Own.SendAsync(name, "large", new string('x', 200));

        Assert.Contains(setting, await GetFailbackErrorAsync(name), StringComparison.Ordinal);
        Assert.Equal(2, await Backlogs.EndOfAsync(Source, name));

        await SetAsync(right);
        await FinishAsync(name);
        await Backlogs.AssertSameAsync(Own, Source, name);

        Task SetAsync(string value) => Source.Admin.AlterConfigAsync(ConfigResource.Topic(name), setting, value);
    }

    [Fact]
    public async Task A_source_that_takes_only_conditional_appends_gets_no_transaction_until_that_is_changed()
    {
        const string Name = "back-conditional";
        await SwitchAsync(Name);
        await SetAsync("true");
        await using var producer = Own.CreateProducer(
            new() { TransactionalId = Name, TransactionTimeout = TimeSpan.FromMinutes(10) });
        await using var transaction = await producer.BeginTransactionAsync();
        await Backlogs.SendAsync(producer, Name, "committed");
        await transaction.CommitAsync();

        Assert.Contains(
            $"{KeyIndexes.ConditionalOnlySetting}=false", await GetFailbackErrorAsync(Name), StringComparison.Ordinal);
        Assert.Equal(2, await Backlogs.EndOfAsync(Source, Name));

        await SetAsync("false");
        await Backlogs.EndAsync(Own, Name);
        await FinishAsync(Name);
        await Backlogs.AssertSameAsync(Own, Source, Name);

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
    public async Task Status_says_when_retention_will_close_the_way_and_deleted_records_close_it()
    {
        const string Name = "back-deleted";
        await SwitchAsync(Name);
        await Backlogs.SendAsync(Own.Producer, Name, "ours", count: 3);
        Assert.False((await WaitForNoteAsync(Name, "Failback may become impossible by retention from 2")).IsWarning);

        await Own.Admin.DeleteRecordsAsync(new TopicPartition(Name, 0), before: 4);

        Assert.Contains(
            "the records from offset 2 to 3 were deleted here",
            await GetFailbackErrorAsync(Name),
            StringComparison.Ordinal);
        Assert.Equal(2, await Backlogs.EndOfAsync(Source, Name));
    }

    [Fact]
    public async Task The_rate_limit_holds_records_back_and_status_counts_them()
    {
        const string Name = "back-slow";
        await SwitchAsync(Name);
        await Own.Admin.ChangeMirrorAsync(Name, new Dictionary<string, string?> { ["max.bytes.per.second"] = "1024" });
        await Own.SendAsync(Name, "large", new string('x', 900_000));
        for (var index = 0; index < 12; index++)
        {
            await Own.SendAsync(Name, "more than one fetch", new string('y', 200_000));
        }

        await Own.Admin.ReturnMirrorTopicsAsync(Name, [Name]);

        await WaitForNoteAsync(Name, "The source is 12 behind");

        // Changing a setting restarts the mirror's supervisor, which resumes from the checkpoint stored as "back.0".
        await clusters.Own.WhenStoredAsync(
            Name, status => status.Topics[0].Description.Marks.GetValueOrDefault("back.0") == "3");
        await Own.Admin.ChangeMirrorAsync(Name, new Dictionary<string, string?> { ["max.bytes.per.second"] = null });
        await FinishAsync(Name);
        await Backlogs.AssertSameAsync(Own, Source, Name);
    }

    /// <summary>
    /// Mirrors a topic whose partition 0 has two records, and switches it. The mirror has the topic's name.
    /// </summary>
    private async Task SwitchAsync(string name, int partitions = 1)
    {
        _mirror = name;
        await Source.Admin.CreateTopicAsync(name, partitions);
        await Backlogs.SendAsync(Source.Producer, name, "before", count: 2);
        await clusters.StartAsync(name, name);
        await clusters.SwitchAsync(name, name);
    }

    private async Task FinishAsync(string name) =>
        await Own.Admin.HandBackMirrorTopicsAsync(name, [name], Wait.Timeout);

    private async Task<string> GetFailbackErrorAsync(string name) =>
        (await Assert.ThrowsAsync<MirrorRejectedException>(() => FinishAsync(name))).Message;

    private async Task<MirrorNote> WaitForNoteAsync(string name, string text)
    {
        return Find(await clusters.Own.WhenReportedAsync(name, RoundKinds.Back, status => Find(status) is not null))!;

        MirrorNote? Find(MirrorStatus status) =>
            status.Rounds.SelectMany(round => round.Notes)
                .FirstOrDefault(note => note.Text.Contains(text, StringComparison.Ordinal));
    }
}
