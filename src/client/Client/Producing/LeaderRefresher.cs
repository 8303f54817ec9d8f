using Milena.Model;

namespace Milena.Client;

/// <summary>
/// Refreshes a producer's partition leaders in the background, so that an unresponsive broker does not delay sends to
/// the other brokers.
/// </summary>
/// <remarks>Any thread may call <see cref="RequestRefresh"/>. Only the sender's loop calls the other methods.</remarks>
internal sealed class LeaderRefresher(ClusterLink cluster, SenderSignal signal, CancellationToken stopping)
{
    private volatile bool _isRequested;
    private Task? _refreshTask;
    private long? _refreshedAt;

    /// <summary>Null if the partition has no leader whose address is known.</summary>
    public int? FindLeader(TopicPartition partition)
    {
        var view = cluster.View;
        var leader = view.Topics.GetValueOrDefault(partition.Topic)?.Find(partition.Partition)?.Leader ?? -1;
        return leader >= 0 && view.Brokers.ContainsKey(leader) ? leader : null;
    }

    public void RequestRefresh() => _isRequested = true;

    /// <summary>
    /// Returns a completed task, which is faulted if a refresh has failed since the last call.
    /// </summary>
    public Task TakeResult()
    {
        if (_refreshTask is not { IsCompleted: true } ended)
        {
            return Task.CompletedTask;
        }

        _refreshTask = null;
        return ended;
    }

    /// <summary>
    /// Replaces a refresh that has failed with a new one. The cause may have passed since, and a new record must not
    /// fail with it.
    /// </summary>
    public void RepeatIfFailed()
    {
        if (_refreshTask is { Exception: not null })
        {
            _refreshTask = null;
            RequestRefresh();
        }
    }

    public void StartIfDue()
    {
        var isDue = _isRequested || cluster.IsStale;
        if (_refreshTask is null && isDue)
        {
            _isRequested = false;
            _refreshTask = RefreshAfterBackoffAsync();
        }
    }

    private async Task RefreshAfterBackoffAsync()
    {
        var time = cluster.Options.Time;
        try
        {
            // Keep refreshes one backoff apart, because each response without a leader triggers another refresh.
            var pause = TimeSpan.Zero;
            if (_refreshedAt is { } lastRefresh)
            {
                pause = cluster.Options.RetryBackoff - time.GetElapsedTime(lastRefresh);
            }

            if (pause > TimeSpan.Zero)
            {
                await Task.Delay(pause, time, stopping).ConfigureAwait(false);
            }

            await cluster.RefreshAsync(stopping).ConfigureAwait(false);
        }
        finally
        {
            _refreshedAt = time.GetTimestamp();
            signal.Set();
        }
    }
}
