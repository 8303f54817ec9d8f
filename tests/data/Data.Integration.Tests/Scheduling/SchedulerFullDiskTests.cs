using Milena.Client;
using Milena.Faults.Nodes;
using Milena.Scheduler;
using Milena.Support;
using Milena.Support.Nodes;
using static Milena.Data.Integration.Tests.Scheduling.ScheduledTopic;

namespace Milena.Data.Integration.Tests.Scheduling;

/// <summary>Only the index is on the small disk, so the broker goes on taking schedules and cancels.</summary>
[Trait("Set", "Full")]
public sealed class SchedulerFullDiskTests
{
    [SkippableFact]
    public async Task A_scheduler_reports_a_full_disk_and_delivers_each_record_once_after_space_is_freed()
    {
        Skip.If(SmallDisk.WhyNot is not null, SmallDisk.WhyNot);
        using var disk = new SmallDisk(megabytes: 8);
        await using var cluster = await InProcessCluster.StartedAsync(1, [.. NodeProcess.SmallCoordinators]);
        await using var client = cluster[1].CreateClient();
        var topic = await CreateAsync(client);
        var partition = new SchedulePartition(
            new(topic.Name, 0), cluster[1].Metadata.Current.FindTopic(topic.Name)!.Id, topic.Target);
        await using var scheduler = new PartitionScheduler(
            partition,
            options => MilenaClient.Connect(cluster.BootstrapServers, options),
            new ClientOptions(),
            disk.Folder,
            () => null);
        await client.ScheduleAsync(topic.Name, "before", "value", Now);
        await client.ScheduleAsync(topic.Name, "waits", "value", Tomorrow);
        await client.ScheduleAsync(topic.Name, "cancelled", "value", Tomorrow);
        await topic.ReceiveAsync(1);
        await WaitForStatusAsync(status => status is { Pending: 2, Problem: null });

        // The first record must exceed the space that the scheduler frees by deleting its old index to rebuild it.
        disk.Fill(leaveKilobytes: 0);
        await client.ScheduleAsync(topic.Name, "large", new string('v', 500_000), Now);
        await client.ScheduleAsync(topic.Name, "during", "value", Now);
        await client.CancelScheduleAsync(topic.Name, "cancelled");
        var full =
            await WaitForStatusAsync(
                status => status.Problem?.Contains("disk is full", StringComparison.Ordinal) is true);
        Assert.Contains(disk.Folder, full.Problem, StringComparison.Ordinal);
        await WaitForStatusAsync(status => status.Stall > full.Stall);
        Assert.Equal("before", Assert.Single(await topic.ReadAllAsync(topic.Target)).Key);

        disk.Free();
        await WaitForStatusAsync(status => status is { Pending: 1, Problem: null, Stall.Ticks: 0 });
        Assert.Equal(
            ["before", "large", "during"], (await topic.ReadAllAsync(topic.Target)).Select(record => record.Key));

        Task<ScheduleStatus> WaitForStatusAsync(Func<ScheduleStatus, bool> isExpected) =>
            Wait.UntilAsync(() => Task.FromResult(scheduler.ReadStatus()), isExpected);
    }
}
