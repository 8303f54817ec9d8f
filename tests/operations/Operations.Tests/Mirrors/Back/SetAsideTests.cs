using Milena.Client;
using Milena.Model;
using Milena.Operations.Mirrors;
using Milena.Operations.Mirrors.Back;
using Milena.Support;
using Milena.Testing;
using Milena.Wire;

namespace Milena.Operations.Tests.Mirrors.Back;

/// <summary>Tests failback to a source that has records of its own. Each mirror has its topic's name.</summary>
[Collection(TwoClusters.Name)]
[Trait("Set", "Full")]
public sealed class SetAsideTests(TwoClusters clusters) : IAsyncLifetime
{
    private string _name = $"aside-{Guid.NewGuid():N}";

    private MilenaClient Target => clusters.Target.Client;

    private MilenaClient Source => clusters.Source.Client;

    private TopicPartition Partition => new(_name, 0);

    public static TheoryData<int> Seeds => [.. TestProfile.Seeds(usual: 2, nightly: 20)];

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        if ((await Target.Admin.DescribeMirrorsAsync()).Any(mirror => mirror.Name == _name))
        {
            await Target.Admin.SwitchMirrorAsync(_name, [_name], now: true, Wait.Timeout);
            await Target.Admin.StopMirrorAsync(_name);
        }
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public Task After_a_failover_with_loss_each_committed_record_is_in_the_topic_or_set_aside(int seed) =>
        VerifyFailoverWithLossAsync(clusters.Source, new Random(seed), replicas: 1);

    /// <summary>The cutover aborts both transactions, so one of the cases has its markers in another order.</summary>
    [Theory]
    [InlineData(0, 1)]
    [InlineData(1, 0)]
    public async Task A_transaction_that_the_source_commits_after_aborting_another_is_set_aside(
        int aborted, int committed)
    {
        await Source.Admin.CreateTopicAsync(_name, 1);
        await clusters.StartAsync(_name, _name);
        await using var first = Source.CreateProducer(new() { TransactionalId = $"{_name}-0" });
        await using var second = Source.CreateProducer(new() { TransactionalId = $"{_name}-1" });
        Transaction[] transactions = [await first.BeginTransactionAsync(), await second.BeginTransactionAsync()];
        await Backlogs.SendAsync(first, _name, "0");
        await Backlogs.SendAsync(second, _name, "1");
        await clusters.Target.WhenCopiedAsync(_name, 2);
        await Target.Admin.SwitchMirrorAsync(_name, [_name], now: true, Wait.Timeout);
        await transactions[aborted].AbortAsync();
        await clusters.Source.WhenLeaderHasAsync(_name, leader => leader.HighWatermark == 3);
        await transactions[committed].CommitAsync();
        await Backlogs.WriteFinalRecordAsync(Source, _name);
        await Backlogs.WriteFinalRecordAsync(Target, _name);

        var saved = await SetAsideAsync();
        await FinishFailbackAsync();

        Assert.Equal([$"{committed}", "last"], saved.Select(line => line.Split(' ')[0]));
        await Backlogs.AssertSameAsync(Target, Source, _name);
    }

    [Fact]
    public async Task A_committed_transaction_is_saved_although_this_cluster_has_deleted_its_abort_marker()
    {
        await Source.Admin.CreateTopicAsync(_name, 1);
        await clusters.StartAsync(_name, _name);
        await using var producer = Source.CreateProducer(new() { TransactionalId = _name });
        var transaction = await producer.BeginTransactionAsync();
        await Backlogs.SendAsync(producer, _name, "committed");
        await clusters.Target.WhenCopiedAsync(_name, 1);
        await Target.Admin.SwitchMirrorAsync(_name, [_name], now: true, Wait.Timeout);
        await Backlogs.SendAsync(Source.Producer, _name, "between");
        await transaction.CommitAsync();
        await Backlogs.WriteFinalRecordAsync(Source, _name);
        await Backlogs.WriteFinalRecordAsync(Target, _name);
        await Target.Admin.DeleteRecordsAsync(Partition, before: 2);

        // The source's new abort marker takes the offset of a local record, so the logs cannot become equal.
        var error = await Assert.ThrowsAsync<MirrorRejectedException>(SetAsideAsync);

        var savedTopic = error.Message.Split('\'').Last(part => part.StartsWith(_name, StringComparison.Ordinal));
        var saved = await ReadCommittedAsync(Target, savedTopic);
        Assert.Equal(["committed", "last"], saved.Select(line => line.Split(' ')[0]));
    }

    /// <summary>The transaction is longer than the first ranges of the search, and follows another one.</summary>
    [Fact]
    public async Task A_long_transaction_that_commits_in_the_tail_is_found_from_its_first_record()
    {
        await Source.Admin.CreateTopicAsync(_name, 1);
        await using var producer = Source.CreateProducer(new() { TransactionalId = _name });
        var earlier = await producer.BeginTransactionAsync();
        await Backlogs.SendAsync(producer, _name, "earlier");
        await earlier.CommitAsync();
        var transaction = await producer.BeginTransactionAsync();
        await Backlogs.SendAsync(producer, _name, "first");
        await Backlogs.SendAsync(Source.Producer, _name, "between", count: 700);
        await Backlogs.SendAsync(producer, _name, "middle");
        await Backlogs.SendAsync(Source.Producer, _name, "between", count: 700);
        await transaction.CommitAsync();
        await clusters.Source.WhenLeaderHasAsync(_name, leader => leader.HighWatermark == 1405);
        var link = await Backlogs.LinkAsync(Source, _name);

        var tail = new PartitionTruncation(LeaderEpoch: 0, Offset: 1404, SavedEndOffset: 1405);
        var starts = await CutTransactions.FindStartsAsync(link, tail, Wait.Token());

        Assert.Equal([2L], starts.Values);
    }

    [SkippableFact]
    public async Task All_replicas_of_the_source_drop_the_records_that_are_set_aside()
    {
        Skip.IfNot(TestProfile.IsNightly, "It starts three nodes, and restarts each.");
        await using var source = await MilenaTestBroker.StartAsync(new() { Nodes = 3 });
        await VerifyFailoverWithLossAsync(source, new Random(1), replicas: 3);
        for (var node = 1; node <= 3; node++)
        {
            await source.KillAsync(node);
            await Backlogs.AssertSameAsync(Target, source.Client, _name);
            await source.RestartAsync(node);
            await Wait.WhenAsync(
                source.NextChangeAsync,
                async () =>
                    (await source.Client.Admin.DescribeTopicAsync(_name)).Partitions[0].InSyncReplicas.Count == 3);
        }
    }

    [Fact]
    public async Task A_stray_record_is_set_aside_its_reader_goes_back_and_the_permission_ends()
    {
        await MirrorAndCutOverAsync();
        await Backlogs.SendAsync(Target.Producer, _name, "ours");
        await Target.Admin.ReturnMirrorTopicsAsync(_name, [_name]);
        await clusters.Source.WhenLeaderHasAsync(_name, leader => leader.HighWatermark == 3);
        await Backlogs.SendAsync(Source.Producer, _name, "stray");
        var offsets = new Dictionary<TopicPartition, CommittedOffset> { [Partition] = new(4) };
        (await Source.Admin.AlterGroupOffsetsAsync(_name, offsets)).ThrowIfFailed();

        var saved = await SetAsideAsync();

        Assert.StartsWith("stray ", Assert.Single(saved), StringComparison.Ordinal);
        Assert.Equal(3, (await Source.Admin.ListGroupOffsetsAsync([_name]))[_name][Partition].Offset);
        var settings = await Source.Admin.DescribeConfigsAsync([ConfigResource.Topic(_name)], [TopicForks.Setting]);
        Assert.EndsWith(":3", settings.Values.Single().Value[TopicForks.Setting].Value, StringComparison.Ordinal);

        await using var later = Source.CreateProducer(new ProducerOptions());
        await Backlogs.SendAsync(later, _name, "later");
        await Backlogs.SendAsync(Target.Producer, _name, "ours", count: 2);
        await Assert.ThrowsAsync<MirrorRejectedException>(FinishFailbackAsync);
        Assert.Equal(4, await Backlogs.GetEndOffsetAsync(Source, _name));
    }

    [Fact]
    public async Task The_source_keeps_its_records_if_this_cluster_cannot_replace_them()
    {
        await MirrorAndCutOverAsync();
        await Backlogs.SendAsync(Source.Producer, _name, "theirs");
        await Backlogs.SendAsync(Target.Producer, _name, "ours", count: 3);
        await Target.Admin.DeleteRecordsAsync(Partition, before: 4);

        var error = await Assert.ThrowsAsync<MirrorRejectedException>(SetAsideAsync);

        Assert.Contains("were deleted here", error.Message, StringComparison.Ordinal);
        Assert.Equal(3, await Backlogs.GetEndOffsetAsync(Source, _name));
    }

    [Theory]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    public async Task A_repartition_topic_fails_back_although_both_clusters_have_purged_it(int sourceStart)
    {
        _name += "-repartition";
        await MirrorAndCutOverAsync();
        await Backlogs.SendAsync(Source.Producer, _name, "theirs");
        await Backlogs.SendAsync(Source.Producer, _name, "theirs");
        await Source.Admin.DeleteRecordsAsync(Partition, before: sourceStart);
        await Backlogs.SendAsync(Target.Producer, _name, "purged");
        await Backlogs.SendAsync(Target.Producer, _name, "ours");
        await Target.Admin.DeleteRecordsAsync(Partition, before: 3);

        var saved = await SetAsideAsync();
        await FinishFailbackAsync();

        Assert.Equal(4 - sourceStart, saved.Count);
        var atSource = await ReadCommittedAsync(Source, _name);
        Assert.StartsWith("ours ", Assert.Single(atSource), StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_source_keeps_records_for_which_compaction_may_have_removed_earlier_ones()
    {
        await MirrorAndCutOverAsync();
        await Source.Admin.AlterConfigsAsync(
            ConfigResource.Topic(_name),
            [
                ConfigChange.Set("cleanup.policy", "compact"),
                ConfigChange.Set("segment.ms", "300000"),
                ConfigChange.Set("min.compaction.lag.ms", "3600000"),
            ]);
        var log = clusters.Source.RunningNodes().Single().Replicas.Find(Partition)!.Log;
        await Wait.UntilAsync(() => log.Settings.SegmentMs == 300_000, expected: "the replica has the setting");
        await Backlogs.SendAsync(Source.Producer, _name, "before");

        // A timestamp beyond segment.ms rolls the segment. No pass is recorded, as after a crash during one.
        await Source.Producer.SendAsync(_name, "end"u8.ToArray(), [1], timestamp: DateTimeOffset.UtcNow.AddMinutes(10));

        var error = await Assert.ThrowsAsync<MirrorRejectedException>(SetAsideAsync);

        Assert.Contains("They may be compacted", error.Message, StringComparison.Ordinal);
        Assert.Equal(4, await Backlogs.GetEndOffsetAsync(Source, _name));
    }

    [Theory]
    [InlineData(2, 3)]
    [InlineData(3, 1)]
    public async Task A_leader_truncates_only_if_its_whole_tail_is_saved(long savedEnd, long expectedEnd)
    {
        await Source.Admin.CreateTopicAsync(_name, 1);
        for (var index = 0; index < 3; index++)
        {
            await Backlogs.SendAsync(Source.Producer, _name, "theirs");
        }

        var topic = await Source.Admin.DescribeTopicAsync(_name);
        var epoch = topic.Partitions[0].LeaderEpoch;
        var truncation = new PartitionTruncation(epoch, Offset: 1, savedEnd);

        Assert.Equal(ErrorCode.None, Send());
        await clusters.Source.WhenLeaderHasAsync(_name, leader => leader.Leadership.Epoch > epoch);

        Assert.Equal(expectedEnd, await Backlogs.GetEndOffsetAsync(Source, _name));
        Assert.Equal(ErrorCode.InvalidUpdateVersion, Send());

        ErrorCode Send() => OrderTruncation(clusters.Source, topic, truncation);
    }

    [Fact]
    public async Task The_failback_of_another_cluster_is_not_taken_for_this_one()
    {
        await MirrorAndCutOverAsync();
        await Backlogs.SendAsync(Target.Producer, _name, "ours");
        var writer = new SourceTail(2).PlainWriter;
        using var builder = new RecordBatchBuilder { ProducerId = writer.Id, ProducerEpoch = 0, BaseSequence = 0 };
        builder.Add(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(), "theirs"u8.ToArray(), [1]);
        var link = await Backlogs.LinkAsync(Source, _name);
        await (await link.ProduceAsync([new(builder.Build())], null, hasEpochs: true, CancellationToken.None))[0];

        var error = await Assert.ThrowsAsync<MirrorRejectedException>(FinishFailbackAsync);

        Assert.Contains("another writer", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Records_that_flowed_back_and_were_then_lost_here_are_noticed_and_can_be_set_aside()
    {
        await MirrorAndCutOverAsync();
        await Backlogs.SendAsync(Target.Producer, _name, "lost");
        await Target.Admin.ReturnMirrorTopicsAsync(_name, [_name]);
        await clusters.Source.WhenCopiedAsync(_name, 3);
        await clusters.PauseAsync(_name);

        // As after an unclean election, other records take the same offsets.
        var topic = await Target.Admin.DescribeTopicAsync(_name);
        var truncation = new PartitionTruncation(topic.Partitions[0].LeaderEpoch, Offset: 2, SavedEndOffset: 3);
        Assert.Equal(ErrorCode.None, OrderTruncation(clusters.Target, topic, truncation));
        await clusters.Target.WhenLeaderHasAsync(_name, leader => leader.HighWatermark == 2);
        await Backlogs.WriteFinalRecordAsync(Target, _name);
        await Target.Admin.ResumeMirrorAsync(_name);

        var error = await Assert.ThrowsAsync<MirrorRejectedException>(FinishFailbackAsync);
        Assert.Contains("different records just below offset 3", error.Message, StringComparison.Ordinal);
        Assert.StartsWith("lost ", Assert.Single(await SetAsideAsync()), StringComparison.Ordinal);

        // No group has read the record, but a backup may have.
        var history = (await Source.Admin.DescribeLogHistoriesAsync([_name], CancellationToken.None))[_name];
        Assert.Equal(2, history.Forks.All[^1].GetStartOffset(0));
        await FinishFailbackAsync();
        await Backlogs.AssertSameAsync(Target, Source, _name);
    }

    private static ErrorCode OrderTruncation(
        MilenaTestBroker cluster, TopicDescription topic, PartitionTruncation truncation)
    {
        var order = new Protocol.AlterMirrorRequest.Truncation
        {
            LeaderEpoch = truncation.LeaderEpoch,
            Offset = truncation.Offset,
            SavedEndOffset = truncation.SavedEndOffset,
        };
        var request = new Protocol.AlterMirrorRequest
        {
            TimeoutMs = (int)Wait.Timeout.TotalMilliseconds,
            Action = (sbyte)MirrorAction.Truncate,
            Topics = [new() { Name = topic.Name, TopicId = topic.Id, Truncations = [order] }],
        };
        using var client = new WireClient("127.0.0.1", int.Parse(cluster.BootstrapServers.Split(':')[1]));
        return ((Protocol.AlterMirrorResponse)client.Ask(Protocol.ApiKey.AlterMirror, 0, request)!).ErrorCode;
    }

    private static async Task<List<string>> ReadCommittedAsync(MilenaClient client, string topic)
    {
        var end = await Backlogs.GetEndOffsetAsync(client, topic);
        var lines = await Backlogs.ReadAsync(client, topic, end, committed: true);

        // Drop the offset and the timestamp.
        return lines.ConvertAll(line => line.Split(' ', 3)[2]);
    }

    private async Task VerifyFailoverWithLossAsync(MilenaTestBroker sourceCluster, Random random, int replicas)
    {
        var source = sourceCluster.Client;
        await source.Admin.CreateTopicAsync(_name, 2, replicas);
        await Target.Admin.StartMirrorAsync(_name, TwoClusters.SettingsOf(sourceCluster, _name));
        await Backlogs.WriteOverlappingAsync(source, _name, random, halfway: async () =>
        {
            await clusters.Target.WhenCopiedAsync(_name, await Backlogs.GetEndOffsetAsync(source, _name), 0);
            await Target.Admin.SwitchMirrorAsync(_name, [_name], now: true, Wait.Timeout);
        });
        await Backlogs.WriteMixedAsync(Target, _name, rounds: 1);
        var error = await Assert.ThrowsAsync<MirrorRejectedException>(FinishFailbackAsync);
        Assert.Contains("--set-aside", error.Message, StringComparison.Ordinal);
        var onlyAtSource = (await ReadCommittedAsync(source, _name)).Except(await ReadCommittedAsync(Target, _name));

        var saved = await SetAsideAsync();
        await FinishFailbackAsync();

        Assert.Equal(onlyAtSource, saved);
        await Backlogs.WriteFinalRecordAsync(source, _name);
        await clusters.Target.WhenCopiedAsync(_name, await Backlogs.GetEndOffsetAsync(source, _name), 0);
        await Backlogs.AssertSameAsync(Target, source, _name);
    }

    private async Task MirrorAndCutOverAsync()
    {
        await Source.Admin.CreateTopicAsync(_name, 1);
        await Backlogs.SendAsync(Source.Producer, _name, "before", count: 2);
        await clusters.StartAsync(_name, _name);
        await clusters.SwitchAsync(_name, _name);
    }

    /// <returns>The records of the topic that the note names.</returns>
    private async Task<List<string>> SetAsideAsync()
    {
        var topic = Assert.Single(await Target.Admin.SetAsideSourceRecordsAsync(_name, [_name], Wait.Timeout));
        var savedTopic = topic.Note!.Split('\'')
            .FirstOrDefault(part => part.StartsWith(_name, StringComparison.Ordinal));
        return savedTopic is null ? [] : await ReadCommittedAsync(Target, savedTopic);
    }

    private Task FinishFailbackAsync() => Target.Admin.HandBackMirrorTopicsAsync(_name, [_name], Wait.Timeout);
}
