using Milena.Client;
using Milena.Connect.Api;
using Milena.Model;

namespace Milena.Connect.Runtime;

/// <summary>Reports positions at which a sink may skip or repeat records, where the worker cannot tell.</summary>
internal sealed class SinkPositionAudit(IPluginContext task, AdminClient admin, string group)
{
    /// <param name="logs">The logs of newly opened partitions, before they are stored.</param>
    /// <param name="seeks">The sink offsets at which the plug-in has asked to continue.</param>
    /// <exception cref="ClientException">No broker has responded.</exception>
    public async Task CheckOpenedLogsAsync(
        List<SinkPartitionLog> logs, IReadOnlyDictionary<SinkPartition, long> seeks, CancellationToken cancellation)
    {
        var suspects = logs.FindAll(log => FindNewForkStart(log) is not null || SeeksIntoUnknownLog(log));
        if (suspects.Count == 0)
        {
            return;
        }

        var committed = await admin.ListGroupOffsetsAsync(group, cancellation);
        foreach (var log in suspects)
        {
            var (topic, partition) = log.Partition;
            if (committed.TryGetValue(new TopicPartition(topic, partition), out var position))
            {
                CheckNewFork(log, position.Offset);
            }
            else if (SeeksIntoUnknownLog(log))
            {
                task.ReportDataLoss(
                    $"offsets of {topic}",
                    $"The sink skips to its stored offset {seeks[log.Partition]} of {topic}-{partition}, but is not "
                    + "known to have read it in this cluster. If that offset is from a topic with other records, set "
                    + $"the topic's {TopicForks.Setting} to 'SECONDS:', with the present time since 1970.");
            }
        }

        bool SeeksIntoUnknownLog(SinkPartitionLog log) =>
            log is { IsStored: false, History.Forks: [] } && seeks.GetValueOrDefault(log.Partition) > 0;
    }

    /// <summary>Reports a fork that the sink has passed without knowing it.</summary>
    /// <param name="nextOffset">The log offset after the last record that the sink has got, if known.</param>
    public void CheckNewFork(SinkPartitionLog log, long? nextOffset)
    {
        if (FindNewForkStart(log) is { } start && start < nextOffset)
        {
            var (topic, partition) = log.Partition;
            task.ReportDataLoss(
                $"fork of {topic}",
                $"The sink had reached the offset {nextOffset} of {topic}-{partition} before it learned of the fork "
                + $"at {start}. Its target may lack the records in between, or get them twice. Check them there.");
        }
    }

    /// <returns>Null if the topic has no fork, or the sink already knows the last one.</returns>
    private static long? FindNewForkStart(SinkPartitionLog log)
    {
        var isKnown = log.IsStored && log.Known?.LastForkId == log.Current?.LastForkId;
        if (isKnown || log.IsReplaced || log.Topic?.Forks.All is not [.., var fork])
        {
            return null;
        }

        return fork.GetStartOffset(log.Partition.Partition);
    }
}
