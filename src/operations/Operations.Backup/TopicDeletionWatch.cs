using Milena.Client;
using Milena.Model;

namespace Milena.Operations.Backup;

/// <summary>
/// Stops the reading of a deleted topic. The consumer would wait forever, or continue in a new topic of that name.
/// </summary>
internal sealed class TopicDeletionWatch(AdminClient admin, BackupTopic topic)
{
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(2);

    /// <returns>False if the topic was deleted or replaced, so that what was read must be discarded.</returns>
    public async Task<bool> TryRunAsync(Func<CancellationToken, Task> read, CancellationToken cancellation)
    {
        using var reading = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var watcher = CancelWhenDeletedAsync(reading);
        try
        {
            await read(reading.Token).ConfigureAwait(false);
            // The topic may have been deleted and created again between two checks of the watcher.
            var id = await FindTopicIdAsync(cancellation).ConfigureAwait(false);
            return id is null || id == topic.Id;
        }
        catch (OperationCanceledException)
            when (reading.IsCancellationRequested && !cancellation.IsCancellationRequested)
        {
            return false;
        }
        catch (Exception e) when (e is BackupException or ClientException)
        {
            if (await FindTopicIdAsync(cancellation).ConfigureAwait(false) != topic.Id)
            {
                return false;
            }

            throw;
        }
        finally
        {
            await reading.CancelAsync().ConfigureAwait(false);
            await watcher.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task CancelWhenDeletedAsync(CancellationTokenSource reading)
    {
        // A broker that has just started may not know all topics for a moment.
        const int MaxMisses = 2;
        var misses = 0;
        while (misses < MaxMisses)
        {
            await Task.Delay(CheckInterval, reading.Token).ConfigureAwait(false);
            var id = await FindTopicIdAsync(reading.Token).ConfigureAwait(false);
            if (id is not null && id != topic.Id)
            {
                break;
            }

            misses = id is null ? misses + 1 : 0;
        }

        await reading.CancelAsync().ConfigureAwait(false);
    }

    /// <returns>Null if the cluster knows no such topic; the known id if it cannot tell.</returns>
    private async Task<Guid?> FindTopicIdAsync(CancellationToken cancellation)
    {
        var found = await admin.DescribeTopicsAsync([topic.Name], cancellation: cancellation).ConfigureAwait(false);
        if (found.Values.TryGetValue(topic.Name, out var current))
        {
            return current.Id;
        }

        return found.Errors[topic.Name].Code == ErrorCode.UnknownTopicOrPartition ? null : topic.Id;
    }
}
