using System.Text;
using Milena.Client;
using Milena.Model;
using Milena.Operations.Mirrors;
using Milena.Support;
using Milena.Testing;
using Milena.Wire;

namespace Milena.Operations.Tests.Mirrors;

/// <summary>
/// Compaction on the source must not hide differences between the source's log and the mirror's copy.
/// </summary>
[Collection(TwoClusters.Name)]
[Trait("Set", "Full")]
public sealed class CompactedDivergenceTests(TwoClusters clusters)
{
    private long _timestamp;

    private MilenaClient Source => clusters.Source.Client;

    private AdminClient TargetAdmin => clusters.Target.Client.Admin;

    [Fact]
    public async Task A_missed_tombstone_is_noticed_if_the_source_began_to_compact_during_a_pause()
    {
        const string Name = "hides-paused";
        var sourceLog = await CreateAsync(Name, "delete");
        sourceLog.Append(BuildKeyedBatch("a", "1"));
        sourceLog.Append(BuildKeyedBatch("b", "1"));
        await clusters.StartAsync(Name, Name);
        await clusters.WhenCaughtUpAsync(Name);
        await clusters.PauseAsync(Name);

        sourceLog.Append(BuildKeyedBatch("a", null));
        await Source.Admin.AlterConfigsAsync(
            ConfigResource.Topic(Name),
            [ConfigChange.Set("cleanup.policy", "compact"), ConfigChange.Set("delete.retention.ms", "0")]);
        WaitUntilCompactedAway(sourceLog, offset: 2);
        await TargetAdmin.ResumeMirrorAsync(Name);

        await clusters.WhenStoppedAsync(Name, "lacks keys that have a value here");
        await TargetAdmin.StopMirrorAsync(Name, deleteTopics: true);
    }

    [Fact]
    public async Task The_tombstone_retention_of_the_source_is_copied_even_if_it_is_a_default()
    {
        const string Name = "hides-default";
        await CreateAsync(Name, "compact");
        await clusters.StartAsync(Name, Name);

        Assert.Equal(
            ConfigSource.Topic,
            (await TargetAdmin.DescribeConfigsAsync(ConfigResource.Topic(Name)))["delete.retention.ms"].Source);
        await TargetAdmin.StopMirrorAsync(Name, deleteTopics: true);
    }

    [Fact]
    public async Task A_transaction_aborted_by_a_forced_cutover_but_committed_on_the_source_blocks_failback()
    {
        const string Name = "hides-forced";
        var sourceLog = await CreateAsync(Name, "compact");
        await using var producer = Source.CreateProducer(
            new() { TransactionalId = Name, TransactionTimeout = TimeSpan.FromMinutes(10) });
        await using var open = await producer.BeginTransactionAsync();
        await producer.SendAsync(Name, "committed there", "1", Serdes.For<string>(), Serdes.For<string>());
        await clusters.StartAsync(Name, Name);
        await clusters.WhenCaughtUpAsync(Name);
        await TargetAdmin.SwitchMirrorAsync(Name, [Name], now: true, Wait.Timeout);

        sourceLog.Append(BuildKeyedBatch("z", "1"));
        await open.CommitAsync();
        sourceLog.Append(BuildKeyedBatch("z", "2"));
        WaitUntilCompactedAway(sourceLog, offset: 1);

        Assert.Contains(
            "aborted a transaction at offset 1", await GetFailbackErrorAsync(Name), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_foreign_batch_emptied_by_compaction_still_blocks_failback()
    {
        const string Name = "hides-foreign";
        var sourceLog = await CreateAsync(Name, "compact");
        sourceLog.Append(BuildKeyedBatch("a", "1"));
        await clusters.StartAsync(Name, Name);
        await clusters.SwitchAsync(Name, Name);
        new WireLog(clusters.Target.BootstrapServers, Name).Append(BuildKeyedBatch("only here", "1"));

        // Compaction keeps the header of an idempotent producer's last batch, even if it removes all its records.
        await Source.SendAsync(Name, "z", "1");
        sourceLog.Append(BuildKeyedBatch("z", "2"));
        WaitUntilCompactedAway(sourceLog, offset: 1);

        Assert.Contains("another writer", await GetFailbackErrorAsync(Name), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_group_offset_is_not_copied_before_the_record_that_replaced_its_compacted_output()
    {
        const string Name = "hides-result";
        var sourceLog = await CreateAsync(Name, "compact");
        var input = new TopicPartition($"{Name}-in", 0);
        await Source.Admin.CreateTopicAsync(input.Topic, 1);
        await Source.SendAsync(input.Topic, "apples", "1");
        sourceLog.Append(BuildKeyedBatch("pears", "1"));
        await clusters.StartAsync(
            Name, $"{Name}.*", ("groups", Name), ("groups.writers", Name), ("max.bytes.per.second", "20000"));
        await clusters.WhenCaughtUpAsync(Name);
        await TargetAdmin.PauseMirrorAsync(Name, [Name]);
        sourceLog.Append(BuildKeyedBatch("apples", "1"));
        (await Source.Admin.AlterGroupOffsetsAsync(Name, new Dictionary<TopicPartition, long> { [input] = 1 }))
            .ThrowIfFailed();
        Assert.Equal(0, await OffsetAfterRoundAsync());

        // Add so much data that, at the mirror's rate limit, the newer "apples" record takes minutes to arrive.
        for (var filler = 0; filler < 40; filler++)
        {
            sourceLog.Append(BuildKeyedBatch($"{filler}", new string('x', 100_000)));
        }

        sourceLog.Append(BuildKeyedBatch("apples", "2"));
        WaitUntilCompactedAway(sourceLog, offset: 1);
        await TargetAdmin.ResumeMirrorAsync(Name, [Name]);
        await clusters.Target.WhenCopiedAsync(Name, end: 3);

        Assert.Equal(0, await OffsetAfterRoundAsync());
        Assert.Equal(MirrorNotices.Compacted, await NoticeAsync());

        await TargetAdmin.ChangeMirrorAsync(Name, new Dictionary<string, string?> { ["max.bytes.per.second"] = null });
        await clusters.WhenCaughtUpAsync(Name);
        Assert.Equal((1, null), (await OffsetAfterRoundAsync(), await NoticeAsync()));
        await TargetAdmin.StopMirrorAsync(Name, deleteTopics: true);

        async Task<long> OffsetAfterRoundAsync()
        {
            await clusters.Target.RunRoundAsync(Name, MirrorEvents.Groups);
            return (await TargetAdmin.ListGroupOffsetsAsync(Name))[input].Offset;
        }

        async Task<string?> NoticeAsync() =>
            (await TargetAdmin.DescribeMirrorsAsync(Name))[0].Topics.Single(topic => topic.Name == Name)
                .Partitions[0].Notice;
    }

    [Theory]
    [InlineData("compact")]
    [InlineData("delete")]
    public async Task A_group_offset_is_not_copied_until_a_new_leader_of_its_output_has_caught_up(string policy)
    {
        var name = $"successor-{policy}";
        await using var target = await MilenaTestBroker.StartAsync(new TestBrokerOptions { Nodes = 3 });
        var admin = target.Client.Admin;
        var sourceLog = await CreateAsync(name, policy);
        var input = new TopicPartition($"{name}-in", 0);
        await Source.Admin.CreateTopicAsync(input.Topic, 1);
        await Source.SendAsync(input.Topic, "apples", "1");
        sourceLog.Append(BuildKeyedBatch("pears", "1"));
        var settings = TwoClusters.SettingsOf(clusters.Source, $"{name}.*", ("groups", name), ("groups.writers", name));
        settings["max.bytes.per.second"] = "20000";
        await admin.StartMirrorAsync(name, settings);
        await target.WhenCopiedAsync(input.Topic, end: 1);
        await target.WhenCopiedAsync(name, end: 1);
        await admin.PauseMirrorAsync(name, [name]);
        var successor = ((await admin.DescribeTopicsAsync([name]))[name].Partitions[0].Leader!.Value % 3) + 1;
        await admin.ReassignPartitionAsync(new TopicPartition(name, 0), [successor]);
        await target.WhenLeaderHasAsync(name, leader => leader.Id.BrokerId == successor);

        sourceLog.Append(BuildKeyedBatch("apples", "1"));
        (await Source.Admin.AlterGroupOffsetsAsync(name, new Dictionary<TopicPartition, long> { [input] = 1 }))
            .ThrowIfFailed();
        await WhenOffsetIsAsync(0);

        // The new leader sees no offsets removed by compaction, but cannot know whether the previous leader did. Add so
        // much data that it needs minutes to catch up at the mirror's rate limit.
        for (var filler = 0; filler < 40; filler++)
        {
            sourceLog.Append(BuildKeyedBatch($"{filler}", new string('x', 100_000)));
        }

        await admin.ResumeMirrorAsync(name, [name]);
        await target.WhenCopiedAsync(name, end: 2);
        await target.RunRoundAsync(name, MirrorEvents.Groups);
        Assert.Equal(0, await ReadOffsetAsync());

        await admin.ChangeMirrorAsync(name, new Dictionary<string, string?> { ["max.bytes.per.second"] = null });
        await WhenOffsetIsAsync(1);

        Task WhenOffsetIsAsync(long expected) =>
            target.WhenRoundsYieldAsync(name, MirrorEvents.Groups, ReadOffsetAsync, offset => offset == expected);

        async Task<long?> ReadOffsetAsync() =>
            (await admin.ListGroupOffsetsAsync(name)).TryGetValue(input, out var stored) ? stored.Offset : null;
    }

    private async Task<WireLog> CreateAsync(string topic, string policy)
    {
        await Source.Admin.CreateTopicAsync(topic, 1, configs: new Dictionary<string, string>
        {
            ["cleanup.policy"] = policy,
            ["segment.ms"] = "1",
            ["min.cleanable.dirty.ratio"] = "0",
        });
        return new WireLog(clusters.Source.BootstrapServers, topic);
    }

    /// <summary>Timestamps increase by at least 2 ms, so with <c>segment.ms=1</c> each batch rolls a segment.</summary>
    private byte[] BuildKeyedBatch(string key, string? value)
    {
        using var builder = new RecordBatchBuilder();
        _timestamp = Math.Max(_timestamp, DateTimeOffset.UtcNow.ToUnixTimeMilliseconds()) + 2;
        builder.Add(_timestamp, Encoding.UTF8.GetBytes(key), value is null ? null : Encoding.UTF8.GetBytes(value));
        return builder.Build();
    }

    private void WaitUntilCompactedAway(WireLog log, long offset) => Wait.Until(
        () =>
        {
            // Each record closes a segment, and so starts a pass of the cleaner.
            log.Append(BuildKeyedBatch("filler", "1"));
            RecordBatchHeader.TryRead(log.Read(offset)[0], out var header);
            return header.BaseOffset > offset || header.RecordCount == 0;
        },
        () => $"the source has removed the record at offset {offset}");

    /// <summary>Asserts that failback is rejected, stops the mirror, and returns the error message.</summary>
    private async Task<string> GetFailbackErrorAsync(string name)
    {
        var error = await Assert.ThrowsAsync<MirrorRejectedException>(
            () => TargetAdmin.HandBackMirrorTopicsAsync(name, [name], Wait.Timeout));
        await TargetAdmin.BeginMirrorSwitchAsync(name, [name], now: true, Wait.Timeout);
        await TargetAdmin.StopMirrorAsync(name);
        return error.Message;
    }
}
