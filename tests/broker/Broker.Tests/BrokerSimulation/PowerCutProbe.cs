using Microsoft.Extensions.Time.Testing;
using Milena.Model;
using Milena.Replication;
using Milena.Storage;

namespace Milena.Broker.Tests.BrokerSimulation;

/// <summary>
/// Cuts the power of a copy of a broker's disk, recovers the copy, and compares its logs with the running ones.
/// </summary>
/// <remarks>
/// After a real power cut, the other replicas restore what one log has lost, which hides a missing sync. A probe also
/// needs no healthy cluster, so it reaches the moments just after a truncation or a failed write.
/// </remarks>
internal sealed class PowerCutProbe(SimulatedCluster cluster)
{
    private static readonly TimeSpan MaxPause = TimeSpan.FromSeconds(1.5);

    private SimulatedProcess World => cluster.World;

    public async Task RunAsync()
    {
        while (!cluster.HaveFaultsEnded)
        {
            await World.DelayUpToAsync(MaxPause);
            var node = World.Random.Pick(cluster.Nodes);
            if (node is { WasDamaged: false, Broker: { IsServing: true } broker })
            {
                ProbeBroker(node, broker);
            }
        }
    }

    private void ProbeBroker(SimulatedNode node, SimulatedBroker broker)
    {
        using var copy = OpenCopyAfterPowerCut(node);
        copy.LoadLogs(broker.Replicas.Metadata.SettingsOf, threads: 1);

        // The files of an interrupted log may differ from its state in memory.
        foreach (var log in broker.Replicas.Logs.All.Where(log => log is { Failure: null, IsClosed: false }))
        {
            var recovered = copy.Logs[log.TopicPartition];
            var problem = FindLoss(log, recovered);

            // A write that a full disk has cut short may hold whole batches, and its rollback is not synced.
            if (problem is null && !node.HasRunOutOfSpace)
            {
                problem = FindRemovedRecords(log, recovered);
            }

            if (problem is not null)
            {
                throw new ViolationException($"After a power cut of {broker.Process}, {log.TopicPartition} {problem}.");
            }
        }
    }

    private LogDirectory OpenCopyAfterPowerCut(SimulatedNode node)
    {
        var threads = new SimulatedThreads(World);
        var disk = node.DataDisk.CopyAfterCrash(World.Random);
        var clock = new FakeTimeProvider(World.Clock.GetUtcNow());
        var environment = new LogEnvironment(disk, clock, World.Random, new LogDirectories(threads))
        {
            Threads = threads,
        };
        return node.OpenDataDirectory(environment);
    }

    /// <returns>Null if the recovered log is intact, and has all that the running one counts as durable.</returns>
    private static string? FindLoss(Log running, Log recovered)
    {
        var start = recovered.LogStartOffset;
        var end = recovered.LogEndOffset;
        if (start < running.PersistedStartOffset || start > running.LogStartOffset)
        {
            return $"starts at {start}, and not from {running.PersistedStartOffset} to {running.LogStartOffset}";
        }

        if (end < running.FlushedOffset)
        {
            return $"ends at {end}, although it was flushed up to {running.FlushedOffset}";
        }

        if (recovered.Repair.DamagedSegments.ToList() is [var segment, ..])
        {
            return $"counts its segment {segment} as damaged, and has the offsets from {start} to {end}";
        }

        return null;
    }

    /// <returns>Null if the recovered log is a prefix of the running one.</returns>
    private static string? FindRemovedRecords(Log running, Log recovered)
    {
        var end = recovered.LogEndOffset;
        if (end > running.LogEndOffset)
        {
            return $"ends at {end}, although it was truncated to {running.LogEndOffset}";
        }

        if (end > running.LogStartOffset && DescribeBatchAt(recovered, end - 1) != DescribeBatchAt(running, end - 1))
        {
            return $"ends with {DescribeBatchAt(recovered, end - 1)} instead of {DescribeBatchAt(running, end - 1)}";
        }

        return null;
    }

    private static string DescribeBatchAt(Log log, long offset)
    {
        using var slice = log.Read(offset, offset + 1, maxBytes: 0, atLeastOneBatch: true, out _);
        if (slice is null || RecordBatchHeader.TryRead(slice.ToArray(), out var header) != ErrorCode.None)
        {
            return $"no batch at offset {offset}";
        }

        return $"the batch {header.Crc:x8} of offset {header.BaseOffset} in epoch {header.LeaderEpoch}";
    }
}
