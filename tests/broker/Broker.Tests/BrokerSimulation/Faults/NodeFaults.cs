using Milena.Protocol;
using Milena.Storage;
using Milena.Support;

namespace Milena.Broker.Tests.BrokerSimulation;

/// <summary>Faults of a process, its disks or its clock. Each method returns when its fault has ended.</summary>
internal sealed class NodeFaults(SimulatedCluster cluster)
{
    private const int MaxOperationsBeforeCrash = 40;
    private const int MaxFreeBytes = 4000;
    private const double MaxFailingWriteShare = 0.3;

    private static readonly TimeSpan MaxWaitForDiskOperation = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MinDowntime = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan MaxDiskLatency = TimeSpan.FromMilliseconds(600);
    private static readonly TimeSpan MaxClockError = TimeSpan.FromMinutes(10);
    private static readonly TimeSpan MaxStopDuration = TimeSpan.FromSeconds(40);

    private SimulatedProcess World => cluster.World;

    public async Task PauseProcessAsync(SimulatedProcess process, TimeSpan duration)
    {
        process.Pause();
        await World.DelayAsync(duration);
        process.Resume();
    }

    public Task CrashAsync(SimulatedNode node, TimeSpan downtime) => EndProcessAsync(node, node.KillProcess, downtime);

    public Task CutPowerAsync(SimulatedNode node, TimeSpan downtime) => EndProcessAsync(node, node.CutPower, downtime);

    /// <summary>The disk is full before the power cut, and when the node starts again.</summary>
    public async Task FillDiskAndCutPowerAsync(SimulatedNode node, TimeSpan duration)
    {
        var filled = FillDiskAsync(node, 2 * duration);
        await World.DelayAsync(duration / 2);
        await CutPowerAsync(node, duration / 2);
        await filled;
    }

    public async Task CutAllPowerAndDamageJournalAsync(SimulatedNode damaged, TimeSpan maxDowntime)
    {
        foreach (var node in cluster.Nodes)
        {
            node.CutPower(MinDowntime + World.Random.NextDuration(maxDowntime));
        }

        await World.DelayAsync(MinDowntime / 2);
        damaged.WasDamaged = true;
        foreach (var path in damaged.DataDisk.AllFiles.Where(IsJournalFile))
        {
            World.Log($"On broker {damaged.Id}: {FileDamage.Apply(damaged.DataDisk, path, World.Random)}");
        }

        await World.DelayAsync(MinDowntime + maxDowntime);

        static bool IsJournalFile(string path) =>
            Path.GetFileName(path).StartsWith(Journal.FilePrefix, StringComparison.Ordinal);
    }

    public Task RestartCleanlyAsync(SimulatedNode node, TimeSpan downtime) =>
        StopAndRestartAsync(node, downtime, whileStopped: null);

    public async Task SlowDownDiskAsync(SimulatedBroker broker, TimeSpan duration)
    {
        broker.Threads.MaxExtraLatency = World.Random.NextDuration(MaxDiskLatency);
        await World.DelayAsync(duration);
        broker.Threads.MaxExtraLatency = TimeSpan.Zero;
    }

    public async Task FillDiskAsync(SimulatedNode node, TimeSpan duration)
    {
        node.HasRunOutOfSpace = true;
        node.DataDisk.CapacityBytes = node.DataDisk.UsedBytes + World.Random.Next(MaxFreeBytes);
        await World.DelayAsync(duration);
        node.DataDisk.CapacityBytes = long.MaxValue;
    }

    /// <summary>A disk that other programs fill and free: single writes fail for lack of space.</summary>
    public async Task FailSomeWritesAsync(SimulatedNode node, TimeSpan duration)
    {
        node.FailingWriteShare = World.Random.NextDouble() * MaxFailingWriteShare;
        await World.DelayAsync(duration);
        node.FailingWriteShare = 0;
    }

    public async Task StepWallClockAsync(SimulatedNode node, TimeSpan duration)
    {
        node.Machine.WallClockError = World.Random.NextDuration(2 * MaxClockError) - MaxClockError;
        await World.DelayAsync(duration);
        node.Machine.WallClockError = TimeSpan.Zero;
    }

    /// <summary>Damages a file of a partition while its broker is stopped. The scrubber runs after the start.</summary>
    public async Task DamageFileAsync(SimulatedNode node, TimeSpan downtime)
    {
        await StopAndRestartAsync(node, downtime, () => DamageRandomFile(node));
        await World.WaitUntilAsync(() => node.Broker is { IsServing: true });
        var broker = node.Broker!;
        var scrubbed = new TaskCompletionSource();
        broker.Process.Post(() =>
        {
            broker.ScrubLogs();
            World.Post(scrubbed.SetResult);
        });
        await scrubbed.Task;
    }

    private async Task StopAndRestartAsync(SimulatedNode node, TimeSpan downtime, Action? whileStopped)
    {
        if (node.Broker is not { IsServing: true } broker)
        {
            return;
        }

        var stopped = new TaskCompletionSource();
        broker.Process.Killed += () => World.Post(stopped.SetResult);
        broker.Process.Spawn(async () =>
        {
            await broker.StopAsync();
            broker.Process.Log("Has stopped");
            node.KillProcess(MinDowntime + downtime);
        });
        World.Post(MaxStopDuration, () => broker.Process.Fail(DescribeSlowStop(broker)));
        await stopped.Task;
        whileStopped?.Invoke();
        await World.DelayAsync(MinDowntime + downtime);
    }

    private static string DescribeSlowStop(SimulatedBroker broker)
    {
        var requests = broker.AbandonedRequests.Select(request => (ApiKey)request.ApiKey);
        return $"The stop has taken {MaxStopDuration}. Running requests: [{string.Join(", ", requests)}]";
    }

    private void DamageRandomFile(SimulatedNode node)
    {
        var partitionFiles = node.DataDisk.AllFiles
            .Where(path => Path.GetDirectoryName(path) != BrokerSettings.DataPath)
            .ToList();
        var segments = partitionFiles.FindAll(path => path.EndsWith(".log", StringComparison.Ordinal));
        if (segments.Count == 0)
        {
            World.Log($"Broker {node.Id} has no log to damage");
            return;
        }

        var path = World.Random.Pick(World.Random.Chance(0.5) ? segments : partitionFiles);
        node.WasDamaged = true;
        World.Log($"On broker {node.Id}: {FileDamage.Apply(node.DataDisk, path, World.Random)}");
    }

    /// <summary>Ends the process between two steps, or between two disk operations of one step.</summary>
    private async Task EndProcessAsync(SimulatedNode node, Action<TimeSpan> endProcess, TimeSpan downtime)
    {
        var process = node.Process;
        if (World.Random.Chance(0.5))
        {
            node.InterruptDiskOperation(World.Random.Next(MaxOperationsBeforeCrash), EndProcess);
            await World.DelayUpToAsync(MaxWaitForDiskOperation);
        }

        if (node.Process == process)
        {
            EndProcess();
        }

        await World.DelayAsync(MinDowntime + downtime);

        void EndProcess()
        {
            World.Log($"{process} ends");
            endProcess(MinDowntime + downtime);
        }
    }
}
