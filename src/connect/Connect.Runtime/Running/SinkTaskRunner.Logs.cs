using Milena.Client;
using Milena.Connect.Api;

namespace Milena.Connect.Runtime;

// The checks that precede a delivery: whether this is the topics' active site, and which logs they hold.
internal sealed partial class SinkTaskRunner
{
    /// <summary>Waits outside the consumer group, so that a restore or a failback can set its offsets.</summary>
    private async Task WaitForActiveSiteAsync(CancellationToken stopping)
    {
        string[] topics = [];
        await RetryClusterCallAsync(
            async () => topics = await SinkTopics.ListTopicsAsync(Settings, _admin, stopping), stopping);
        await _standby.WaitUntilActiveAsync(topics, stopping);
    }

    /// <summary>Ends the task if it must stand by. It restarts by itself, and then waits.</summary>
    private async Task ThrowIfStandbyAsync(IEnumerable<string> topics, CancellationToken cancellation)
    {
        if (await _standby.FindReasonAsync([.. topics.Distinct()], isRunning: true, cancellation) is { } reason)
        {
            throw new ConnectException(reason);
        }
    }

    /// <summary>Updates the partitions' histories, and moves the consumer where a log has forked.</summary>
    /// <returns>The records that may be delivered. The records of moved partitions are left out.</returns>
    private async Task<IReadOnlyList<ConsumedRecord<byte[], byte[]>>> CheckHistoriesAsync(
        IReadOnlyList<ConsumedRecord<byte[], byte[]>> records, CancellationToken stopping)
    {
        var uncheckedRecords = _histories.SelectUnchecked(records);
        if (uncheckedRecords.Count == 0)
        {
            return records;
        }

        Dictionary<SinkPartition, long> resumeOffsets = [];
        await RetryClusterCallAsync(
            async () =>
            {
                await ThrowIfStandbyAsync(uncheckedRecords.Select(record => record.Topic), stopping);
                resumeOffsets = await _histories.UpdateAsync(uncheckedRecords, stopping);
            },
            stopping);
        foreach (var (partition, offset) in resumeOffsets)
        {
            _consumerControl.Seek(ToTopicPartition(partition), offset);
            _positions.Truncate(partition, offset);
        }

        return [.. records.Where(record => !resumeOffsets.ContainsKey(ToSinkPartition(record.TopicPartition)))];
    }

    /// <summary>Checks the topics every few seconds. An unreachable cluster does not hold up the sink's work.</summary>
    private async Task CheckActiveSiteAsync(CancellationToken stopping)
    {
        var topics = _positions.Partitions.Select(partition => partition.Topic).Where(_standby.IsCheckDue).ToList();
        if (topics.Count == 0)
        {
            return;
        }

        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(stopping);
        timeout.CancelAfter(CallInterval);
        try
        {
            await ThrowIfStandbyAsync(topics, timeout.Token);
        }
        catch (Exception e) when (e is OperationCanceledException or ClientException { IsRetriable: true })
        {
            // One slow broker must not delay every batch. The consumer reports a cluster that does not respond.
            _standby.PostponeChecks(topics);
        }
    }

    /// <summary>Shows in the task's status when a call hangs, as behind an open transaction of a source.</summary>
    private async Task WatchHistoryCallAsync(Func<Task> call)
    {
        using var watch = WatchForStall(
            FailureTracker.Hangs, "The task has waited for its topics or the offset topic for a minute or more.");
        await RetryClusterCallAsync(call, Abandoned);
    }

    private async Task RetryClusterCallAsync(Func<Task> call, CancellationToken cancellation)
    {
        while (true)
        {
            try
            {
                await call();
                return;
            }
            catch (ClientException e) when (e.IsRetriable)
            {
                ReadsAgain(Logger, $"{Setup.Connector}-{Setup.Index}", e.Message);
                await Task.Delay(CallInterval, cancellation);
            }
        }
    }
}
