using Milena.Client;
using Milena.Streams;

namespace Milena.Sql.Server.Running;

/// <summary>Lets queries read the copy of a view only at a <see cref="ResultCut"/>. Thread-safe.</summary>
/// <remarks>
/// Queries run in rounds. A round moves the copy's <see cref="Limit"/> to the latest cut, and the next round begins
/// when all its queries have taken their rows. So no query sees the copy between two cuts, and nothing is buffered.
/// </remarks>
internal sealed class CutReads(CutFinder finder, string topic)
{
    private readonly Lock _lock = new();

    /// <summary>The round that queries may still join, because it has not looked for its cut yet.</summary>
    private Round? _waiting;
    private Task _lastRoundEnded = Task.CompletedTask;

    /// <summary>The follower of the copy must stop here, and a query must wait until it has.</summary>
    public FollowLimit Limit { get; } = new();

    /// <exception cref="ClientException">The cluster does not respond, or the topic is missing.</exception>
    public async Task<T> RunAsync<T>(Func<Task<T>> query, CancellationToken cancellation)
    {
        var finished = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        try
        {
            await JoinRound(finished.Task).WaitAsync(cancellation);
            return await query();
        }
        finally
        {
            finished.SetResult();
        }
    }

    /// <returns>Completes when the limit is at the round's cut.</returns>
    private Task JoinRound(Task queryFinished)
    {
        lock (_lock)
        {
            if (_waiting is null)
            {
                var previous = _lastRoundEnded;
                _waiting = new Round(Task.Run(() => BeginRoundAsync(previous)), []);
                _lastRoundEnded = EndRoundAsync(_waiting);
            }

            _waiting.Queries.Add(queryFinished);
            return _waiting.Begun;
        }
    }

    private async Task BeginRoundAsync(Task previousRoundEnded)
    {
        await previousRoundEnded;
        lock (_lock)
        {
            _waiting = null;
        }

        Limit.MoveTo(await finder.FindEndsAsync(topic, CancellationToken.None));
    }

    private static async Task EndRoundAsync(Round round)
    {
        // The round's queries get its error.
        await round.Begun.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await Task.WhenAll(round.Queries);
    }

    private sealed record Round(Task Begun, List<Task> Queries);
}
