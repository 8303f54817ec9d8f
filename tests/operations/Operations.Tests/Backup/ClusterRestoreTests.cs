using Milena.Client;
using Milena.Model;
using Milena.Operations.Backup;
using Milena.Operations.Tests.Mirrors;
using Milena.Operations.Topics;
using Milena.Protocol;
using Milena.Support;
using Milena.Testing;

namespace Milena.Operations.Tests.Backup;

[Collection(TwoClusters.Name)]
[Trait("Set", "Full")]
public sealed class ClusterRestoreTests(TwoClusters clusters) : BackupTest(clusters)
{
    private const int LogStart = 2;
    private const int LogEnd = 5;

    private static readonly ApiKey[] ApisThatKafkaLacks = [ApiKey.PauseCommits, ApiKey.RestoreRecords];

    [Fact]
    public async Task A_restored_topic_keeps_its_note_and_its_log_with_a_fork_at_the_end()
    {
        await FillTopicAsync(new()
        {
            [LogHistory.IdSetting] = Uuid.ToText(Guid.NewGuid()),
            [TopicForks.Setting] = $"{TopicForks.MinId}:1",
            [TopicNotes.Setting] = "Ask the billing team.",
        });
        await BackUpAsync();

        await RestoreAsync();

        Assert.Equal(await ReadRecordsAsync(Source, Name), await ReadRecordsAsync(Target, Name));
        var original = await ReadHistoryAsync(Source);
        Assert.Equal(LogEnd, (await ReadHistoryAsync(Target)).FindDivergence(0, original.GetVersion(0)));
        Assert.Equal("Ask the billing team.", await ReadSettingAsync(Name, TopicNotes.Setting));
    }

    [Fact]
    public async Task A_restored_topic_grows_to_the_target_of_its_source()
    {
        await FillTopicAsync(new() { [TopicCopies.TargetSetting] = "5" });
        await BackUpAsync();

        await RestoreAsync();

        Assert.Equal("5", await ReadSettingAsync(Name, TopicCopies.TargetSetting));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_restore_that_is_interrupted_after_every_change_completes_and_starts_jobs_last(bool exists)
    {
        var jobs = $"{Name}-connect-configs";
        await FillTopicAsync([]);
        await Source.Admin.CreateTopicAsync(jobs, 1);
        await Source.SendAsync(jobs, "connector", "settings");
        await BackUpAsync();
        if (exists)
        {
            await Target.Admin.CreateTopicAsync(Name, 1);
        }

        var interruptions = 0;
        while (!await TryRestoreAsync(IsChange))
        {
            Assert.InRange(++interruptions, 1, 20);
            if (await ReadSettingAsync(Name, Standby.Setting) == Standby.Restoring)
            {
                var ends = await Target.Admin.FindOffsetsAsync(
                    [new(jobs, 0)], OffsetSpec.Latest, readCommitted: false, Wait.Token());
                Assert.Equal(0, ends.Values.Sum());
            }
        }

        Assert.True(interruptions > LogEnd - LogStart, "Each record has a batch of its own.");
        Assert.Equal(await ReadRecordsAsync(Source, Name), await ReadRecordsAsync(Target, Name));
        Assert.Single(await ReadRecordsAsync(Target, jobs));
        Assert.Equal(LogStart, (await Target.Admin.ListOffsetsAsync(Name, OffsetSpec.Earliest))[0].Offset);
        Assert.Equal(LogStart + 1, await ReadRestoredOffsetAsync(Name));
        Assert.Single((await ReadHistoryAsync(Target)).Forks.All);
        Assert.Equal("", await ReadSettingAsync(Name, Standby.Setting));
        Assert.Empty(TopicQuery.OwnOf(await Target.Admin.DescribeConfigsAsync(ConfigResource.Topic(Name))));
    }

    [Fact]
    public async Task A_producer_waits_for_an_unfinished_restore_and_writes_behind_it()
    {
        await FillTopicAsync([]);
        await BackUpAsync();
        Assert.False(await TryRestoreAsync(IsChange));
        var rejected = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var transport = new WatchedTransport
        {
            Responded = (key, _) => Task.FromResult(key == ApiKey.Produce && rejected.TrySetResult()),
        };
        await using var application = MilenaClient.Connect(transport, Clusters.Target.BootstrapServers);
        var sent = application.SendAsync(Name, "early", "value").AsTask();
        await rejected.Task.InTime();

        await RestoreAsync();

        Assert.Equal(LogEnd, (await sent.InTime()).Offset);
    }

    [Fact]
    public async Task An_interrupted_restore_does_not_continue_from_a_changed_backup()
    {
        await FillTopicAsync([]);
        await BackUpAsync();
        var requests = 0;
        Assert.False(await TryRestoreAsync(request => request is RestoreRecordsRequest && ++requests == 3));
        await Source.SendAsync(Name, "later", "value");
        await BackUpAsync();

        var error = await Assert.ThrowsAsync<BackupException>(() => RestoreAsync());

        Assert.Contains("Delete the topic", error.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_restore_with_new_offsets_continues_only_behind_its_own_records(bool isOwnRecord)
    {
        await FillTopicAsync([]);
        await BackUpAsync();
        var records = await ReadRecordsAsync(Source, Name);
        Assert.False(await TryRestoreAsync(IsChange, ApisThatKafkaLacks));
        await Target.SendAsync(Name, records[0].Key, isOwnRecord ? records[0].Value : "foreign");
        var transport = new WatchedTransport { HiddenApis = ApisThatKafkaLacks };
        await using var client = MilenaClient.Connect(transport, Clusters.Target.BootstrapServers);
        if (!isOwnRecord)
        {
            await Assert.ThrowsAsync<BackupException>(() => RestoreAsync(client));
            return;
        }

        var result = await RestoreAsync(client);

        Assert.Contains(StatefulFeatures.Inbox.Name, result.Notes[^1], StringComparison.Ordinal);
        var renumbered = records.Select(record => record with { Offset = record.Offset - LogStart });
        Assert.Equal(renumbered, await ReadRecordsAsync(Target, Name));
        Assert.Equal(1, await ReadRestoredOffsetAsync(Name));
        Assert.NotEqual((await ReadHistoryAsync(Source)).LogId, (await ReadHistoryAsync(Target)).LogId);
    }

    [Fact]
    public async Task An_interrupted_append_writes_each_record_once_among_those_of_other_producers()
    {
        var time = DateTimeOffset.UtcNow.AddMinutes(-1);
        await Source.Admin.CreateTopicAsync(Name, 1);
        await Source.SendAsync(Name, "first", "value", timestamp: time);
        await Source.SendAsync(Name, "second", "value", timestamp: time);
        await BackUpAsync();
        await Target.Admin.CreateTopicAsync(Name, 1);
        await Target.SendAsync(Name, "own", "value");
        var transport = new WatchedTransport
        {
            Responded = (key, _) =>
                key == ApiKey.OffsetCommit ? throw new InvalidOperationException("Interrupted.") : Task.CompletedTask,
        };
        await using var client = MilenaClient.Connect(transport, Clusters.Target.BootstrapServers);
        await Assert.ThrowsAnyAsync<Exception>(() => RestoreAsync(client, append: true));
        // One record of the restore, between two of an application. Only its timestamp sets the last one apart.
        await Target.SendAsync(Name, "foreign", "value");
        await Target.SendAsync(Name, "first", "value", timestamp: time);
        await Target.SendAsync(Name, "second", "value");

        await RestoreAsync(append: true);

        var records = await ReadRecordsAsync(Target, Name);
        Assert.Equal(["own", "foreign", "first", "second", "second"], records.Select(record => record.Key));

        await RestoreAsync(append: true);
        Assert.Equal(records.Count + 2, (await ReadRecordsAsync(Target, Name)).Count);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task An_append_skips_a_topic_that_the_interrupted_restore_has_finished(bool keepsOffsets)
    {
        await FillTopicAsync([]);
        await BackUpAsync();
        var hiddenApis = keepsOffsets ? [] : ApisThatKafkaLacks;
        Assert.False(await TryRestoreAsync(request => request is IncrementalAlterConfigsRequest, hiddenApis));
        await Target.SendAsync(Name, "later", "value");
        var transport = new WatchedTransport { HiddenApis = hiddenApis };
        await using var client = MilenaClient.Connect(transport, Clusters.Target.BootstrapServers);

        await RestoreAsync(client, append: true);

        Assert.Equal(LogEnd - LogStart + 1, (await ReadRecordsAsync(Target, Name)).Count);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task An_append_to_the_records_of_an_earlier_run_needs_a_generation(bool namesGeneration)
    {
        await FillTopicAsync([]);
        await BackUpAsync();
        await RestoreAsync();
        await Source.SendAsync(Name, "later", "value");
        await BackUpAsync();

        var error = await Assert.ThrowsAsync<BackupException>(() => RestoreAsync(append: true));

        Assert.Contains("could write its records twice", error.Message, StringComparison.Ordinal);
        Assert.Equal(LogEnd - LogStart, (await ReadRecordsAsync(Target, Name)).Count);

        if (!namesGeneration)
        {
            await Target.SendAsync(Name, "own", "value");
            await Target.Admin.DeleteRecordsAsync(new TopicPartition(Name, 0), LogEnd);
        }

        var result = await RestoreAsync(generation: namesGeneration ? 1 : null, append: true);
        Assert.Equal(LogEnd - LogStart + 1, result.Records);
    }

    [Fact]
    public async Task ACLs_that_lock_out_the_restoring_user_do_not_stop_the_restore_of_jobs()
    {
        var settings = new Dictionary<string, string>
        {
            ["authorizer.class.name"] = "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            ["allow.everyone.if.no.acl.found"] = "true",
        };
        await using var broker = await MilenaTestBroker.StartAsync(new TestBrokerOptions { Settings = settings });
        await using var target = await MilenaTestBroker.StartAsync(new TestBrokerOptions { Settings = settings });
        var jobs = $"{Name}-connect-configs";
        await broker.Client.Admin.CreateTopicAsync(jobs, 1);
        await broker.Client.SendAsync(jobs, "connector", "settings");
        AclRule[] rules =
        [
            new(AclResourceType.Topic, jobs, "User:ANONYMOUS", AclOperation.Read),
            new(AclResourceType.Topic, jobs, "User:ANONYMOUS", AclOperation.DescribeConfigs),
            new(AclResourceType.Topic, Name, "Service:connect", AclOperation.All, Pattern: AclPattern.Prefixed),
            new(AclResourceType.Topic, "orders", "Service:connect", AclOperation.All),
        ];
        (await broker.Client.Admin.CreateAclsAsync(rules)).ThrowIfFailed();
        await Wait.UntilAsync(() => broker.Client.Admin.DescribeAclsAsync(), found => found.Count == rules.Length);
        await BackUpAsync(broker.Client);

        await RestoreAsync(target.Client, topicsOnly: false);

        await Wait.UntilAsync(() => target.Client.Admin.DescribeAclsAsync(), found => found.Count == rules.Length);
        Assert.Single(await ReadRecordsAsync(target.Client, jobs));
    }

    [Fact]
    public async Task Each_generation_of_a_topic_that_was_created_again_can_be_restored()
    {
        int[] generations = [1, 2, 3];
        foreach (var generation in generations)
        {
            await Source.Admin.CreateTopicAsync(Name, 1);
            await BackUpAsync();
            await Source.SendAsync(Name, "key", $"{generation}");
            await BackUpAsync();
            await Source.Admin.DeleteTopicAsync(Name);
        }

        foreach (var generation in generations)
        {
            await RestoreAsync(generation: generation == generations[^1] ? null : generation);
            Assert.Equal([(0, "key", $"{generation}")], await ReadRecordsAsync(Target, Name));
            await Target.Admin.DeleteTopicAsync(Name);
        }

        await Assert.ThrowsAsync<BackupException>(() => RestoreAsync(generation: 4));
    }

    [Fact]
    public async Task A_restored_topic_with_a_key_index_is_read_from_tiered_storage()
    {
        await FillTopicAsync(new() { [KeyIndexes.Setting] = "true" });
        await BackUpAsync();
        var tier = Directory.CreateTempSubdirectory("milena-tier-");
        try
        {
            await using var tiered = await StartTieredBrokerAsync(tier);

            await RestoreAsync(tiered.Client);

            await Wait.UntilAsync(
                () => tiered.Client.Admin.ListOffsetsAsync(Name, OffsetSpec.EarliestLocal),
                starts => starts[0].Offset > LogStart);
            Assert.Equal(await ReadRecordsAsync(Source, Name), await ReadRecordsAsync(tiered.Client, Name));
            var latest = await tiered.Client.Keys.ReadLatestAsync<string, string>(Name, $"key-{LogStart}");
            Assert.Equal(LogStart, latest.Version);
        }
        finally
        {
            tier.Delete(recursive: true);
        }
    }

    private Task<MilenaTestBroker> StartTieredBrokerAsync(DirectoryInfo tier)
    {
        var topic = new TestTopic(Name)
        {
            Settings = new Dictionary<string, string>
            {
                [KeyIndexes.Setting] = "true",
                ["remote.storage.enable"] = "true",
                ["segment.ms"] = "1",
                ["local.retention.ms"] = "1",
            },
        };
        var settings = new Dictionary<string, string>
        {
            ["remote.log.storage.system.enable"] = "true",
            ["milena.tier.url"] = new Uri(tier.FullName).AbsoluteUri,
            ["remote.log.manager.task.interval.ms"] = "100",
            ["log.retention.check.interval.ms"] = "100",
        };
        return MilenaTestBroker.StartAsync(new TestBrokerOptions { Settings = settings, Topics = [topic] });
    }

    private static bool IsChange(IRequestMessage request) =>
        request is CreateTopicsRequest { ValidateOnly: false }
            or IncrementalAlterConfigsRequest { ValidateOnly: false }
            or RestoreRecordsRequest { Records.IsEmpty: false }
            or OffsetCommitRequest;

    /// <returns>False if the restore was interrupted after a request.</returns>
    private async Task<bool> TryRestoreAsync(Func<IRequestMessage, bool> interruptsAfter, params ApiKey[] hiddenApis)
    {
        var interruption = new InvalidOperationException("The restore is interrupted.");
        var transport = new WatchedTransport
        {
            HiddenApis = hiddenApis,
            Responded = (_, request) => interruptsAfter(request) ? throw interruption : Task.CompletedTask,
        };
        await using var client = MilenaClient.Connect(transport, Clusters.Target.BootstrapServers);
        try
        {
            await RestoreAsync(client);
            return true;
        }
        catch (Exception e) when (e.Message.Contains(interruption.Message, StringComparison.Ordinal))
        {
            return false;
        }
        finally
        {
            await Clusters.Target.WaitForMetadataAsync(Wait.Token());
        }
    }

    /// <summary>Writes records that each fill a batch, deletes the first ones, and lets a group read one.</summary>
    private async Task FillTopicAsync(Dictionary<string, string> settings)
    {
        await Source.Admin.CreateTopicAsync(Name, 1, configs: settings);
        var start = DateTimeOffset.UtcNow.AddMinutes(-1);
        for (var offset = 0; offset < LogEnd; offset++)
        {
            var value = new string('x', PartitionRestore.BatchBytes / 2);
            await Source.SendAsync(Name, $"key-{offset}", value, timestamp: start.AddSeconds(offset));
        }

        await Source.Admin.DeleteRecordsAsync(new TopicPartition(Name, 0), LogStart);
        await CommitOffsetAsync(Name, LogStart + 1);
    }

    private async Task<LogHistory> ReadHistoryAsync(MilenaClient client) =>
        (await client.Admin.DescribeLogHistoriesAsync([Name], Wait.Token()))[Name];

    private async Task<string?> ReadSettingAsync(string topic, string setting)
    {
        var resource = ConfigResource.Topic(topic);
        return (await Target.Admin.DescribeConfigsAsync([resource], [setting]))[resource][setting].Value;
    }
}
