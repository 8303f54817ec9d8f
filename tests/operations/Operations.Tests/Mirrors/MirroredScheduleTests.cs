using Milena.Client;
using Milena.Operations.Backup;
using Milena.Operations.Topics;
using Milena.Support;

namespace Milena.Operations.Tests.Mirrors;

/// <summary>Schedules that reach another cluster, by a mirror or by a backup.</summary>
[Collection(TwoClusters.Name)]
public sealed class MirroredScheduleTests(TwoClusters clusters)
{
    private const string Paused = "milena.schedule.paused";

    private MilenaClient Source => clusters.Source.Client;

    private MilenaClient Own => clusters.Own.Client;

    [Fact]
    public async Task A_mirror_delivers_after_its_cutover_what_the_source_has_not()
    {
        await FillAsync("alarms");
        await clusters.StartAsync("alarms", "alarms.*");
        await clusters.WhenCaughtUpAsync("alarms");
        Assert.Empty((await ReadSchedulesAsync("alarms-later")).Partitions);

        await clusters.SwitchAsync("alarms", "alarms", "alarms-later");
        await AssertContinuesAsync("alarms");
        await Own.Admin.StopMirrorAsync("alarms");
    }

    [Fact]
    public async Task A_restored_topic_delivers_what_was_pending_at_the_backup()
    {
        await FillAsync("timers");
        var folder = Directory.CreateTempSubdirectory();
        try
        {
            var store = new FolderStore(folder.FullName);
            await new ClusterBackup(Source, store).RunAsync(topic => topic.StartsWith("timers", StringComparison.Ordinal));
            var running = new Dictionary<string, string> { [Paused] = "false" };
            await new ClusterRestore(Own, store).RunAsync(new RestoreOptions(_ => true, running, TopicsOnly: true));
        }
        finally
        {
            folder.Delete(recursive: true);
        }

        await Wait.UntilAsync(() => ReadSchedulesAsync("timers-later"), schedules => schedules.Partitions is [{ Pending: 1, Problem: null }]);
        await AssertContinuesAsync("timers");
    }

    [Fact]
    public async Task A_schedule_topic_is_not_restored_while_its_target_is_missing()
    {
        await FillAsync("bells");
        var folder = Directory.CreateTempSubdirectory();
        try
        {
            var store = new FolderStore(folder.FullName);
            await new ClusterBackup(Source, store).RunAsync(topic => topic == "bells-later");
            var options = new RestoreOptions(_ => true, new Dictionary<string, string>(), TopicsOnly: true);

            var error = await Assert.ThrowsAsync<BackupException>(() => new ClusterRestore(Own, store).RunAsync(options));

            Assert.Contains("delivers to 'bells', which does not exist", error.Message, StringComparison.Ordinal);
            Assert.DoesNotContain(await Own.Admin.ListTopicsAsync(), topic => topic.Name == "bells-later");
            await Own.Admin.CreateTopicAsync("bells", 1);
            Assert.Equal(1, (await new ClusterRestore(Own, store).RunAsync(options)).Topics);
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    /// <summary>Leaves a paused schedule topic at the source with a delivered, a cancelled, a due and a waiting schedule.</summary>
    private async Task FillAsync(string target)
    {
        var (topic, now) = ($"{target}-later", DateTimeOffset.UtcNow);
        await Source.Admin.CreateTopicAsync(target, 1);
        await Source.Admin.CreateTopicAsync(
            topic, 1, configs: new Dictionary<string, string> { ["cleanup.policy"] = "compact", ["milena.schedule.target"] = target });
        await Source.ScheduleAsync(topic, "delivered", "value", now);
        await ReadKeysAsync(Source, target, 1);
        await Source.Admin.AlterConfigAsync(ConfigResource.Topic(topic), Paused, "true");
        await Source.ScheduleAsync(topic, "cancelled", "value", now);
        await Source.ScheduleAsync(topic, "due", "value", now);
        await Source.ScheduleAsync(topic, "waiting", "value", now.AddDays(1));
        await Source.CancelScheduleAsync(topic, "cancelled");
    }

    private async Task AssertContinuesAsync(string target)
    {
        await Own.Admin.AlterConfigAsync(ConfigResource.Topic($"{target}-later"), Paused, "false");
        await Own.ScheduleAsync($"{target}-later", "new", "value", DateTimeOffset.UtcNow);
        Assert.Equal(["delivered", "due", "new"], await ReadKeysAsync(Own, target, 3));
    }

    private async Task<TopicSchedules> ReadSchedulesAsync(string topic) =>
        (await TopicSchedules.ReadAsync(Own.Admin, await TopicDetails.LoadAsync(Own.Admin, topic)))!;

    private static async Task<List<string>> ReadKeysAsync(MilenaClient client, string topic, int count)
    {
        await using var consumer = client.CreateConsumer<string, string>([topic], group: null, new ConsumerOptions { ReadCommitted = true });
        return (await consumer.Take(count).ToListAsync(Wait.Token())).ConvertAll(record => record.Key!);
    }
}
