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

    private MilenaClient Target => clusters.Target.Client;

    [Fact]
    public async Task A_mirror_delivers_after_its_cutover_what_the_source_has_not()
    {
        await FillAsync("alarms");
        await clusters.StartAsync("alarms", "alarms.*");
        await clusters.WhenCaughtUpAsync("alarms");
        Assert.Empty((await ReadSchedulesAsync("alarms-later")).Partitions);

        await clusters.SwitchAsync("alarms", "alarms", "alarms-later");
        await AssertContinuesAsync("alarms");
        await Target.Admin.StopMirrorAsync("alarms");
    }

    [Fact]
    public async Task A_restored_topic_delivers_what_was_pending_at_the_backup()
    {
        await FillAsync("timers");
        await BackUpAndRestoreAsync("timers", new() { [Paused] = "false" });

        await Wait.UntilAsync(
            () => ReadSchedulesAsync("timers-later"),
            schedules => schedules.Partitions is [{ Pending: 1, Problem: null }]);
        await AssertContinuesAsync("timers");
    }

    [Fact]
    public async Task Schedules_whose_target_is_missing_are_restored_and_wait_for_it()
    {
        await FillAsync("bells");

        await BackUpAndRestoreAsync("bells-later", new() { [Paused] = "false" });

        await Wait.UntilAsync(
            () => ReadSchedulesAsync("bells-later"), schedules => schedules.Partitions is [{ Pending: 2 }]);
        await Target.Admin.CreateTopicAsync("bells", 1);
        Assert.Equal(["due"], await ReadKeysAsync(Target, "bells", 1));
    }

    [Fact]
    public async Task Records_are_restored_even_if_later_topic_settings_would_reject_them()
    {
        await FillAsync("chimes");
        await Source.SendAsync("chimes", new string('k', 5000), "value");
        await Source.SendAsync(
            "chimes-later",
            "keyless",
            "value",
            [new("milena.deliver.after", "1d"u8.ToArray()), new("milena.deliver.key", null)]);
        await Source.Admin.AlterConfigAsync(ConfigResource.Topic("chimes"), "cleanup.policy", "compact");
        await Source.Admin.AlterConfigAsync(ConfigResource.Topic("chimes"), "milena.key.index", "true");
        await Wait.UntilAsync(
            () => Source.Admin.DescribeConfigsAsync(ConfigResource.Topic("chimes")),
            settings => settings["milena.key.index"].Value == "true");

        await BackUpAndRestoreAsync("chimes", []);

        Assert.Equal(5000, (await ReadKeysAsync(Target, "chimes", 2))[1].Length);
        await Wait.UntilAsync(
            () => ReadSchedulesAsync("chimes-later"), schedules => schedules.Partitions is [{ Pending: 3 }]);
        await Wait.UntilAsync(
            () => Target.Admin.DescribeConfigsAsync(ConfigResource.Topic("chimes")),
            settings => settings["milena.key.index"].Value == "true");
    }

    /// <summary>Backs up the source's topics with a prefix, and restores them in the other cluster.</summary>
    private async Task BackUpAndRestoreAsync(string prefix, Dictionary<string, string> settings)
    {
        var folder = Directory.CreateTempSubdirectory();
        try
        {
            var store = new FolderStore(folder.FullName);
            await new ClusterBackup(Source, store)
                .RunAsync(topic => topic.StartsWith(prefix, StringComparison.Ordinal));
            await new ClusterRestore(Target, store).RunAsync(new RestoreOptions(_ => true, settings, TopicsOnly: true));
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    /// <summary>
    /// Leaves a paused schedule topic at the source with a delivered, a cancelled, a due and a waiting schedule.
    /// </summary>
    private async Task FillAsync(string target)
    {
        var topic = $"{target}-later";
        var now = DateTimeOffset.UtcNow;
        await Source.Admin.CreateTopicAsync(target, 1);
        await Source.Admin.CreateTopicAsync(
            topic,
            1,
            configs: new Dictionary<string, string>
            {
                ["cleanup.policy"] = "compact",
                ["milena.schedule.target"] = target,
            });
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
        await Target.Admin.AlterConfigAsync(ConfigResource.Topic($"{target}-later"), Paused, "false");
        await Target.ScheduleAsync($"{target}-later", "new", "value", DateTimeOffset.UtcNow);
        Assert.Equal(["delivered", "due", "new"], await ReadKeysAsync(Target, target, 3));
    }

    private async Task<TopicSchedules> ReadSchedulesAsync(string topic) =>
        (await TopicSchedules.ReadAsync(Target.Admin, await TopicDetails.LoadAsync(Target.Admin, topic)))!;

    private static async Task<List<string>> ReadKeysAsync(MilenaClient client, string topic, int count)
    {
        await using var consumer = client.CreateConsumer<string, string>(
            [topic], group: null, new ConsumerOptions { ReadCommitted = true });
        return (await consumer.Take(count).ToListAsync(Wait.Token())).ConvertAll(record => record.Key!);
    }
}
