using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Milena.Model;
using Milena.Tier;

namespace Milena.Replication;

/// <summary>Does one kind of work with the tiered storage, for a few partitions or topics at a time, again and again, whatever fails.</summary>
/// <param name="nameOf">For the log.</param>
internal sealed class TierLoop<T>(WatchedTierStore store, int atOnce, Func<T, string> nameOf, TimeProvider time, ILogger logger)
    where T : notnull
{
    private static readonly TimeSpan PauseAfterFailure = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan LongestPause = TimeSpan.FromMinutes(1);

    /// <summary>What failed although the store answers, such as a copy that cannot be read back: it is tried less and less often, and the others go on.</summary>
    private readonly ConcurrentDictionary<T, Failure> _failures = new();
    private readonly SemaphoreSlim _hurry = new(0, 1);

    /// <summary>Whether the log tells of a failure that is not over.</summary>
    private volatile bool _isTold;

    private readonly record struct Failure(long At, TimeSpan Pause);

    /// <summary>Has the next round begin now.</summary>
    public void Hurry()
    {
        try
        {
            _hurry.Release();
        }
        catch (SemaphoreFullException)
        {
            // The next round is to begin now already.
        }
    }

    /// <param name="all">What there is to look after in a round.</param>
    /// <param name="work">Gives true where there may be more to do at once.</param>
    /// <param name="interval">Between rounds, where nothing hurries them.</param>
    public Task RunAsync(Func<IEnumerable<T>> all, Func<T, CancellationToken, Task<bool>> work, Func<TimeSpan> interval, CancellationToken stopped) =>
        SupervisedLoop.GoesOn((error, _) => Tell("anything", error)).Pausing(PauseAfterFailure, PauseAfterFailure, time)
            .RunAsync(() => RepeatAsync(all, work, interval, stopped), stopped);

    private async Task RepeatAsync(
        Func<IEnumerable<T>> all, Func<T, CancellationToken, Task<bool>> work, Func<TimeSpan> interval, CancellationToken stopped)
    {
        // The first question comes when the node starts, and not when a segment is to be copied: a wrong setting is told at once.
        var asks = true;
        while (!stopped.IsCancellationRequested)
        {
            // Once for all partitions, which would otherwise all wait in vain.
            if (asks && !await WorksAsync(stopped).ConfigureAwait(false))
            {
                await PauseAsync(PauseAfterFailure, stopped).ConfigureAwait(false);
                continue;
            }

            var (hasMore, hasFailed) = await WorkAsync([.. all()], work, stopped).ConfigureAwait(false);
            if (hasFailed || store.Trouble is not null)
            {
                await PauseAsync(PauseAfterFailure, stopped).ConfigureAwait(false);
            }
            else if (!hasMore)
            {
                var pause = _failures.Values.Select(LeftOf).Append(interval()).Min();
                await ((Task)_hurry.WaitAsync(pause > TimeSpan.Zero ? pause : TimeSpan.Zero, stopped)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }

            asks = store.Trouble is not null;
        }
    }

    /// <returns>Whether there may be more to do at once, and whether the store has failed.</returns>
    private async Task<(bool HasMore, bool HasFailed)> WorkAsync(List<T> all, Func<T, CancellationToken, Task<bool>> work, CancellationToken stopped)
    {
        foreach (var gone in _failures.Keys.Except(all))
        {
            _failures.TryRemove(gone, out _);
        }

        var (hasMore, hasFailed) = (false, false);
        var due = all.Where(one => !_failures.TryGetValue(one, out var failure) || LeftOf(failure) <= TimeSpan.Zero);
        // It throws when the node ends, and only then.
        await Parallel.ForEachAsync(due, new ParallelOptions { MaxDegreeOfParallelism = atOnce, CancellationToken = stopped }, async (one, cancellation) =>
        {
            try
            {
                if (await work(one, cancellation).ConfigureAwait(false))
                {
                    Volatile.Write(ref hasMore, true);
                }

                _failures.TryRemove(one, out _);
            }
            catch (TierStoreException)
            {
                // The store tells of it, and all of this waits for it.
                Volatile.Write(ref hasFailed, true);
            }
            catch (Exception e) when (!stopped.IsCancellationRequested)
            {
                // A store can fail in any way, and this loop must outlive it.
                var pause = _failures.TryGetValue(one, out var last) ? last.Pause * 2 : PauseAfterFailure;
                _failures[one] = new Failure(time.GetTimestamp(), pause < LongestPause ? pause : LongestPause);
                Tell(nameOf(one), e);
            }
        }).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (_isTold && !hasFailed && _failures.IsEmpty && !stopped.IsCancellationRequested)
        {
            _isTold = false;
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
            // The store tells of its own trouble.
            return false;
        }
    }

    private async Task PauseAsync(TimeSpan pause, CancellationToken stopped) =>
        await Task.Delay(pause, time, stopped).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    private TimeSpan LeftOf(Failure failure) => failure.Pause - time.GetElapsedTime(failure.At);

    private void Tell(string what, Exception error)
    {
        if (!_isTold)
        {
            _isTold = true;
            ReplicationEvents.TierFails(logger, what, error);
        }
    }
}
