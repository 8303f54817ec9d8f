using Milena.Client;
using Milena.Model;
using Milena.Operations.Mirrors;
using Milena.Support;
using Milena.Testing;

namespace Milena.Operations.Tests.Mirrors;

/// <summary>A mirrored topic that is tiered here keeps its records, and serves them to share groups too.</summary>
[Collection(TwoClusters.Name)]
public sealed class TieredMirrorTests(TwoClusters clusters) : IAsyncLifetime
{
    private const string Name = "tiered-copy";
    private const string DeadLetters = "dlq.tiered";

    private static readonly TopicPartition Partition = new(Name, 0);

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("milena-tier-");
    private MilenaTestBroker _target = null!;

    private MilenaClient Source => clusters.Source.Client;

    private AdminClient Admin => _target.Client.Admin;

    private string Store => Path.Combine(_folder.FullName, "store");

    public async Task InitializeAsync()
    {
        Directory.CreateDirectory(Store);
        _target = await MilenaTestBroker.StartAsync(new TestBrokerOptions
        {
            Settings = new Dictionary<string, string>
            {
                ["remote.log.storage.system.enable"] = "true",
                ["milena.tier.url"] = new Uri(Store).AbsoluteUri,
                ["remote.log.manager.task.interval.ms"] = "50",
                ["log.retention.check.interval.ms"] = "50",
            },
        });
    }

    public async Task DisposeAsync()
    {
        await _target.DisposeAsync();
        _folder.Delete(recursive: true);
    }

    [Fact]
    public async Task Tiered_records_outlast_a_gap_at_the_source_reach_share_groups_and_can_be_deleted()
    {
        await MirrorAcrossGapAsync();
        _target.Clock.Advance(TimeSpan.FromHours(2));
        await _target.WhenLeaderHasAsync(Name, leader => leader.Log.LogStartOffset == 6);
        await _target.Client.SendAsync(Name, "key", "6");

        var allowed = new Dictionary<string, string> { ["errors.deadletterqueue.group.enable"] = "true" };
        await Admin.CreateTopicAsync(DeadLetters, 1, configs: allowed);
        Assert.Equal(["0", "1", "5", "6"], await RejectAllAsync("from-start", "earliest"));
        Assert.Equal(["0", "1", "5", "6"], await RejectAllAsync("from-yesterday", "by_duration:P1D"));
        await _target.WhenCopiedAsync(DeadLetters, 8);

        await Admin.DeleteRecordsAsync(Partition, before: 1);
        await _target.WhenLeaderHasAsync(Name, leader => leader.StartOffset == 1);
    }

    /// <summary>The source deletes the offsets 0 to 4 when the mirror has copied two.</summary>
    private async Task MirrorAcrossGapAsync()
    {
        await Source.Admin.CreateTopicAsync(Name, 1);
        await SendAsync("0", "1");
        await Admin.StartMirrorAsync(Name, TwoClusters.SettingsOf(clusters.Source, Name));
        await _target.WhenCopiedAsync(Name, 2);
        await Admin.AlterConfigsAsync(
            ConfigResource.Topic(Name),
            [ConfigChange.Set("remote.storage.enable", "true"), ConfigChange.Set("local.retention.ms", "3600000")]);
        await _target.WhenLeaderHasAsync(Name, leader => leader.Tier is not null);
        await Admin.PauseMirrorAsync(Name);
        await SendAsync("2", "3", "4");
        await Source.Admin.DeleteRecordsAsync(Partition, before: 5);
        await Admin.ResumeMirrorAsync(Name);
        await _target.WhenCopiedAsync(Name, 5);
        await SendAsync("5");
        await Admin.SwitchMirrorAsync(Name, [Name], now: false, Wait.Timeout);
    }

    private async Task SendAsync(params string[] values)
    {
        foreach (var value in values)
        {
            await Source.SendAsync(Name, "key", value);
        }
    }

    private async Task<List<string?>> RejectAllAsync(string group, string offsetReset)
    {
        await Admin.AlterConfigsAsync(
            ConfigResource.Group(group),
            [
                ConfigChange.Set("share.auto.offset.reset", offsetReset),
                ConfigChange.Set("errors.deadletterqueue.topic.name", DeadLetters),
            ]);
        await using var consumer = _target.Client.CreateShareConsumer<string, string>([Name], group);
        var values = new List<string?>();
        while (!values.Contains("6"))
        {
            var record = await consumer.NextAsync(Wait.Token());
            consumer.Acknowledge(record, Acknowledgement.Reject);
            values.Add(record.Value);
        }

        await consumer.CommitAsync();
        return values;
    }
}
