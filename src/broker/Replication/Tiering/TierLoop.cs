using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Milena.Model;
using Milena.Tier;

namespace Milena.Replication;

/// <summary>Repeats one kind of tiered-storage work for a few partitions or topics at a time, and continues after any failure.</summary>
/// <param name="nameOf">Names an item in log messages.</param>
internal sealed class TierLoop<T>(WatchedTierStore store, int atOnce, Func<T, string> nameOf, TimeProvider time, ILogger logger)
    where T : notnull
{
    private static readonly TimeSpan PauseAfterFailure = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MaxBackoff = TimeSpan.FromMinutes(1);

    /// <summary>
    /// Items that failed although the store responds, such as a copy that cannot be read back. They are retried with growing pauses, while
    /// the other items continue.
    /// </summary>
    private readonly ConcurrentDictionary<T, Failure> _failures = new();
    private readonly SemaphoreSlim _hurry = new(0, 1);

    /// <summary>Whether the current failure has been logged.</summary>
    private volatile bool _isReported;

    private readonly record struct Failure(long At, TimeSpan Pause);

    /// <summary>Starts the next round now.</summary>
    public void WakeUp()
    {
        try
        {
            _hurry.Release();
        }
        catch (SemaphoreFullException)
        {
            // The next round has already been requested.
        }
    }

    /// <param name="all">Returns the items of a round.</param>
    /// <param name="work">Handles one item; returns true if there may be more to do at once.</param>
    /// <param name="interval">The pause between rounds, unless <see cref="WakeUp"/> is called.</param>
    public Task RunAsync(Func<IEnumerable<T>> all, Func<T, CancellationToken, Task<bool>> work, Func<TimeSpan> interval, CancellationToken stopped) =>
        SupervisedLoop.Restarts((error, _) => LogFailure("anything", error)).WithBackoff(PauseAfterFailure, PauseAfterFailure, time)
            .RunAsync(() => RepeatAsync(all, work, interval, stopped), stopped);

    private async Task RepeatAsync(
        Func<IEnumerable<T>> all, Func<T, CancellationToken, Task<bool>> work, Func<TimeSpan> interval, CancellationToken stopped)
    {
        // Check the store when the node starts, not at the first copy, so that a wrong setting is reported at once.
        var probesStore = true;
        while (!stopped.IsCancellationRequested)
        {
            // Check the store once for all partitions. Otherwise each would wait for its own failure.
            if (probesStore && !await WorksAsync(stopped).ConfigureAwait(false))
            {
                await PauseAsync(PauseAfterFailure, stopped).ConfigureAwait(false);
                continue;
            }

            var (hasMore, hasFailed) = await WorkAsync([.. all()], work, stopped).ConfigureAwait(false);
            if (hasFailed || store.Failure is not null)
            {
                await PauseAsync(PauseAfterFailure, stopped).ConfigureAwait(false);
            }
            else if (!hasMore)
            {
                var pause = _failures.Values.Select(LeftOf).Append(interval()).Min();
                await ((Task)_hurry.WaitAsync(pause > TimeSpan.Zero ? pause : TimeSpan.Zero, stopped))
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }

            probesStore = store.Failure is not null;
        }
    }

    /// <returns>Whether there may be more to do at once, and whether the store has failed.</returns>
    private async Task<(bool HasMore, bool HasFailed)> WorkAsync(List<T> all, Func<T, CancellationToken, Task<bool>> work, CancellationToken stopped)
    {
        foreach (var gone in _failures.Keys.Except(all))
        {
            _failures.TryRemove(gone, out _);
        }

        var hasMore = false;
        var hasFailed = false;
        var due = all.Where(item => !_failures.TryGetValue(item, out var failure) || LeftOf(failure) <= TimeSpan.Zero);
        // The loop throws only when the node stops.
        await Parallel.ForEachAsync(
            due, new ParallelOptions { MaxDegreeOfParallelism = atOnce, CancellationToken = stopped }, async (item, cancellation) =>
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
                    // A store can fail in any way, and this loop must outlive it.
                    var pause = _failures.TryGetValue(item, out var last) ? last.Pause * 2 : PauseAfterFailure;
                    _failures[item] = new Failure(time.GetTimestamp(), pause < MaxBackoff ? pause : MaxBackoff);
                    LogFailure(nameOf(item), e);
                }
            }).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (_isReported && !hasFailed && _failures.IsEmpty && !stopped.IsCancellationRequested)
        {
            _isReported = false;
            ReplicationEvents.TierWorks(logger);
        }

        return (hasMore, hasFailed);
    }

    private async Task<bool> WorksAsync(CancellationToken stopped)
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

    private TimeSpan LeftOf(Failure failure) => failure.Pause - time.GetElapsedTime(failure.At);

    private void LogFailure(string what, Exception error)
    {
        if (!_isReported)
        {
            _isReported = true;
            ReplicationEvents.TierFails(logger, what, error);
        }
    }
}
