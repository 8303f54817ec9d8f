using Milena.Client;
using Milena.Platform;

namespace Milena.Operations.Mirrors;

/// <summary>Runs one copier repeatedly, and keeps the outcome of its last pass (round).</summary>
internal sealed class CopierRun(IMirrorCopier copier, MirrorLink link) : IDisposable
{
    private readonly SemaphoreSlim _mutex = new(1);
    private readonly ChangeSignal _requested = new();
    private readonly ChangeSignal _completed = new();
    private readonly TaskCompletionSource _attempted = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private long _roundsStarted;
    private long _lastCompletedRound;
    private volatile Outcome _lastOutcome = new(At: null, Error: null, Notes: [], Topics: []);
    private volatile TaskCompletionSource _interrupted = new();
    private volatile bool _isInterrupting;

    /// <param name="At">The timestamp of the last round that succeeded.</param>
    /// <param name="Topics">The state of the topics during the last successful round.</param>
    private sealed record Outcome(
        long? At, string? Error, IReadOnlyList<MirrorNote> Notes, IReadOnlyList<MirrorTopic> Topics);

    public IMirrorCopier Copier => copier;

    /// <summary>Completes when the first round has ended, with any outcome.</summary>
    public Task FirstAttempt => _attempted.Task;

    public MirrorRound Round
    {
        get
        {
            var last = _lastOutcome;
            var round = new MirrorRound(
                copier.Kind, last.At is { } at ? link.Time.GetElapsedTime(at) : null, last.Error, last.Notes);
            return round with { Notes = RoundNotes.Update(round, last.Topics, link.FindContext()?.Topics ?? []) };
        }
    }

    public async Task RunAsync(CancellationToken stopping)
    {
        while (true)
        {
            var changed = link.Host.Changed;
            await _mutex.WaitAsync(stopping);
            var requested = _requested.Next();
            var roundNumber = Interlocked.Increment(ref _roundsStarted);
            var before = _lastOutcome;
            MirrorContext? context;
            TimeSpan? duration;
            try
            {
                // Read the context under the mutex, so that a round that starts after a cutover sees the new state.
                context = link.FindContext();
                duration = context is { Stored.IsPaused: false } ? await RunRoundAsync(context, stopping) : null;
            }
            finally
            {
                _mutex.Release();
                _attempted.TrySetResult();
            }

            if (context is { Stored.IsPaused: true } || _lastOutcome.At != before.At)
            {
                Volatile.Write(ref _lastCompletedRound, roundNumber);
                _completed.Notify();
            }

            var interval = copier.Interval;
            Task nextRound;
            if (duration is { } elapsed)
            {
                // To limit the load on a large source, the pause is at least as long as the round.
                var pause = elapsed > interval && interval > TimeSpan.Zero ? elapsed : interval;
                nextRound = requested.WaitAsync(pause, link.Time, stopping);
            }
            else
            {
                nextRound = Task.WhenAny(changed, requested).WaitAsync(stopping);
            }

            await nextRound.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            stopping.ThrowIfCancellationRequested();
        }
    }

    /// <summary>
    /// Completes when a round that began after this call has succeeded, or has found the mirror paused.
    /// </summary>
    /// <param name="skipPause">Ends the pause before that round.</param>
    public async Task WhenRoundCompletesAsync(bool skipPause)
    {
        var roundsStartedBefore = Volatile.Read(ref _roundsStarted);
        if (skipPause)
        {
            _requested.Notify();
        }

        var completed = _completed.Next();
        while (Volatile.Read(ref _lastCompletedRound) <= roundsStartedBefore)
        {
            await completed;
            completed = _completed.Next();
        }
    }

    /// <summary>Waits for the current round to end, and blocks new rounds until <see cref="Release"/>.</summary>
    /// <param name="interrupt">Cancels the round that runs.</param>
    public async Task HoldAsync(bool interrupt, CancellationToken cancellation)
    {
        var acquired = _mutex.WaitAsync(cancellation);
        if (interrupt)
        {
            Interlocked.Exchange(ref _isInterrupting, true);
            _interrupted.TrySetResult();
        }

        try
        {
            await acquired;
        }
        finally
        {
            _isInterrupting = false;
        }
    }

    public void Release() => _mutex.Release();

    public void Dispose() => _mutex.Dispose();

    /// <returns>How long the round took; zero if it failed.</returns>
    private async Task<TimeSpan> RunRoundAsync(MirrorContext context, CancellationToken stopping)
    {
        using var roundCancellation = CancellationTokenSource.CreateLinkedTokenSource(stopping);
        var began = link.Time.GetTimestamp();
        var interrupted = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Interlocked.Exchange(ref _interrupted, interrupted);
        if (_isInterrupting)
        {
            // The interruption came after this round got the mutex, and has reached only the previous round.
            return TimeSpan.Zero;
        }

        var copying = CheckAndCopyAsync(context, roundCancellation.Token);
        if (await Task.WhenAny(copying, interrupted.Task) != copying)
        {
            await roundCancellation.CancelAsync();
        }

        try
        {
            var notes = (await copying).Select(note => note with { Text = link.Settings.Hide(note.Text) });
            if (_lastOutcome.Error is not null)
            {
                MirrorLog.RoundRecovered(link.Log, link.Name, copier.Kind);
            }

            _lastOutcome = new Outcome(link.Time.GetTimestamp(), null, [.. notes], context.Topics);
            return link.Time.GetElapsedTime(began);
        }
        catch (Exception e) when (!stopping.IsCancellationRequested)
        {
            if (!roundCancellation.IsCancellationRequested)
            {
                var reason = link.Settings.Hide(e.Message);
                if (_lastOutcome.Error is null)
                {
                    MirrorLog.RoundFailed(link.Log, link.Name, copier.Kind, reason);
                }

                _lastOutcome = _lastOutcome with { Error = reason };
            }

            return TimeSpan.Zero;
        }
    }

    private async Task<IReadOnlyList<MirrorNote>> CheckAndCopyAsync(
        MirrorContext context, CancellationToken cancellation)
    {
        try
        {
            await context.CheckSourceAsync(cancellation);
        }
        catch (Exception e) when (e is ClientException or MirrorRejectedException)
        {
            await copier.CopyAloneAsync(context, cancellation);
            throw;
        }

        return await copier.CopyAsync(context, cancellation);
    }
}
