using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Milena.Platform;
using Milena.Tier;

namespace Milena.Replication;

/// <summary>
/// Repeats one kind of tiered-storage work for a few partitions or topics at a time, and continues after any failure.
/// </summary>
/// <remarks>A round is one pass over all items that are due.</remarks>
/// <param name="nameOf">Names an item in log messages.</param>
internal sealed class TierLoop<T>(
    WatchedTierStore store, int maxConcurrency, Func<T, string> nameOf, TimeProvider time, ILogger logger)
    where T : notnull
{
    private static readonly TimeSpan PauseAfterFailure = TimeSpan.FromSeconds(1);
    private static readonly Backoff ItemBackoff = new(PauseAfterFailure, TimeSpan.FromMinutes(1));

    /// <summary>
    /// Items that failed although the store responds, such as a copy that cannot be read back. They are retried with
    /// growing pauses, while the other items continue.
    /// </summary>
    private readonly ConcurrentDictionary<T, Failure> _failures = new();
    private readonly SemaphoreSlim _wakeUpSignal = new(0, 1);

    /// <summary>Whether the current failure has been logged.</summary>
    private volatile bool _isReported;

    private readonly record struct Failure(long At, long Count);

    /// <summary>Starts the next round now.</summary>
    public void WakeUp()
    {
        try
        {
            _wakeUpSignal.Release();
        }
        catch (SemaphoreFullException)
        {
            // The next round has already been requested.
        }
    }

    /// <param name="getItems">Returns the items of a round.</param>
    /// <param name="work">Handles one item; returns true if there may be more to do at once.</param>
    /// <param name="interval">The pause between rounds, unless <see cref="WakeUp"/> is called.</param>
    public Task RunAsync(
        Func<IEnumerable<T>> getItems,
        Func<T, CancellationToken, Task<bool>> work,
        Func<TimeSpan> interval,
        CancellationToken stopped) =>
        SupervisedLoop.Restarts((error, _) => LogFailure("anything", error))
            .WithBackoff(PauseAfterFailure, PauseAfterFailure, time)
            .RunAsync(() => RunRoundsAsync(getItems, work, interval, stopped), stopped);

    private async Task RunRoundsAsync(
        Func<IEnumerable<T>> getItems,
        Func<T, CancellationToken, Task<bool>> work,
        Func<TimeSpan> interval,
        CancellationToken stopped)
    {
        // Check the store when the node starts, not at the first copy, so that a wrong setting is reported at once.
        var probesStore = true;
        while (!stopped.IsCancellationRequested)
        {
            // Check the store once for all partitions. Otherwise each would wait for its own failure.
            if (probesStore && !await IsStoreAvailableAsync(stopped).ConfigureAwait(false))
            {
                await PauseAsync(PauseAfterFailure, stopped).ConfigureAwait(false);
                continue;
            }

            var (hasMore, hasFailed) = await RunRoundAsync([.. getItems()], work, stopped).ConfigureAwait(false);
            if (hasFailed || store.Failure is not null)
            {
                await PauseAsync(PauseAfterFailure, stopped).ConfigureAwait(false);
            }
            else if (!hasMore)
            {
                var pause = _failures.Values.Select(GetRemainingBackoff).Append(interval()).Min();
                var timeout = pause > TimeSpan.Zero ? pause : TimeSpan.Zero;
                Task woken = _wakeUpSignal.WaitAsync(timeout, stopped);
                await woken.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }

            probesStore = store.Failure is not null;
        }
    }

    /// <returns>Whether there may be more to do at once, and whether the store has failed.</returns>
    private async Task<(bool HasMore, bool HasFailed)> RunRoundAsync(
        List<T> items, Func<T, CancellationToken, Task<bool>> work, CancellationToken stopped)
    {
        foreach (var removedItem in _failures.Keys.Except(items))
        {
            _failures.TryRemove(removedItem, out _);
        }

        var hasMore = false;
        var hasFailed = false;
        var due = items.Where(
            item => !_failures.TryGetValue(item, out var failure) || GetRemainingBackoff(failure) <= TimeSpan.Zero);
        var options = new ParallelOptions { MaxDegreeOfParallelism = maxConcurrency, CancellationToken = stopped };
        // The loop throws only when the node stops.
        await Parallel.ForEachAsync(due, options, ProcessItemAsync)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        var isHealthy = !hasFailed && _failures.IsEmpty;
        if (_isReported && isHealthy && !stopped.IsCancellationRequested)
        {
            _isReported = false;
            ReplicationEvents.TierWorks(logger);
        }

        return (hasMore, hasFailed);

        async ValueTask ProcessItemAsync(T item, CancellationToken cancellation)
        {
            try
            {
                if (await work(item, cancellation).ConfigureAwait(false))
                {
                    Volatile.Write(ref hasMore, true);
                }

                _failures.TryRemove(item, out _);
            }
            catch (TierStoreException)
            {
                // WatchedTierStore logs the failure, and the whole loop waits until the store works again.
                Volatile.Write(ref hasFailed, true);
            }
            catch (Exception e) when (!stopped.IsCancellationRequested)
            {
                // Catch everything: a store may throw any exception, and the loop must keep running.
                BackOffItem(item);
                LogFailure(nameOf(item), e);
            }
        }
    }

    private void BackOffItem(T item)
    {
        var count = _failures.GetValueOrDefault(item).Count + 1;
        _failures[item] = new Failure(time.GetTimestamp(), count);
    }

    private async Task<bool> IsStoreAvailableAsync(CancellationToken stopped)
    {
        try
        {
            await store.CheckAsync(stopped).ConfigureAwait(false);
            return true;
        }
        catch (TierStoreException)
        {
            // WatchedTierStore logs the failure.
            return false;
        }
    }

    private async Task PauseAsync(TimeSpan pause, CancellationToken stopped) =>
        await Task.Delay(pause, time, stopped).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    private TimeSpan GetRemainingBackoff(Failure failure) =>
        ItemBackoff.GetDelay(failure.Count) - time.GetElapsedTime(failure.At);

    private void LogFailure(string what, Exception error)
    {
        if (!_isReported)
        {
            _isReported = true;
            ReplicationEvents.TierFails(logger, what, error);
        }
    }
}
