using Milena.Client;

namespace Milena.Operations.Mirrors;

/// <summary>Runs the rounds of one copier, and remembers how the last one went.</summary>
internal sealed class CopierRun(IMirrorCopier copier, MirrorLink link) : IDisposable
{
    private readonly SemaphoreSlim _turn = new(1);
    private volatile Outcome _last = new(null, null, []);
    private volatile TaskCompletionSource _interrupted = new();

    /// <param name="At">The timestamp of the last round that succeeded.</param>
    private sealed record Outcome(long? At, string? Error, IReadOnlyList<MirrorNote> Notes);

    public IMirrorCopier Copier => copier;

    public MirrorRound Round
    {
        get
        {
            var last = _last;
            return new MirrorRound(copier.Kind, last.At is { } at ? link.Time.GetElapsedTime(at) : null, last.Error, last.Notes);
        }
    }

    public async Task RunAsync(CancellationToken stopping)
    {
        while (true)
        {
            var changed = link.Host.Changed;
            await _turn.WaitAsync(stopping);
            TimeSpan? took;
            try
            {
                // Read within the turn: a round that began after a switch must not see the state before it.
                took = link.FindContext() is { Stored.IsPaused: false } context ? await CopyAsync(context, stopping) : null;
            }
            finally
            {
                _turn.Release();
            }

            // A large source gets at least as much rest as work.
            var pause = copier.Interval;
            await (took is { } time
                ? Task.Delay(time > pause && pause > TimeSpan.Zero ? time : pause, link.Time, stopping)
                : changed.WaitAsync(stopping));
        }
    }

    /// <summary>Waits for the end of the round that runs, and lets none begin until <see cref="Release"/>.</summary>
    /// <param name="interrupt">Cancels the round that runs.</param>
    public Task HoldAsync(bool interrupt, CancellationToken cancellation)
    {
        var turn = _turn.WaitAsync(cancellation);
        if (interrupt)
        {
            _interrupted.TrySetResult();
        }

        return turn;
    }

    public void Release() => _turn.Release();

    public void Dispose() => _turn.Dispose();

    /// <returns>How long the round took; zero if it failed.</returns>
    private async Task<TimeSpan> CopyAsync(MirrorContext context, CancellationToken stopping)
    {
        using var round = CancellationTokenSource.CreateLinkedTokenSource(stopping);
        var (began, interrupted) = (link.Time.GetTimestamp(), _interrupted = new(TaskCreationOptions.RunContinuationsAsynchronously));
        var copying = CheckAndCopyAsync(context, round.Token);
        if (await Task.WhenAny(copying, interrupted.Task) != copying)
        {
            await round.CancelAsync();
        }

        try
        {
            var notes = (await copying).Select(note => note with { Text = link.Settings.Hide(note.Text) });
            if (_last.Error is not null)
            {
                MirrorLog.RoundRecovered(link.Log, link.Name, copier.Kind);
            }

            _last = new Outcome(link.Time.GetTimestamp(), null, [.. notes]);
            return link.Time.GetElapsedTime(began);
        }
        catch (Exception e) when (!stopping.IsCancellationRequested)
        {
            if (!round.IsCancellationRequested)
            {
                var reason = link.Settings.Hide(e.Message);
                if (_last.Error is null)
                {
                    MirrorLog.RoundFailed(link.Log, link.Name, copier.Kind, reason);
                }

                _last = _last with { Error = reason };
            }

            return TimeSpan.Zero;
        }
    }

    private async Task<IReadOnlyList<MirrorNote>> CheckAndCopyAsync(MirrorContext context, CancellationToken cancellation)
    {
        await context.CheckSourceAsync(cancellation);
        return await copier.CopyAsync(context, cancellation);
    }
}
