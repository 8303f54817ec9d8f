using System.Runtime.CompilerServices;
using Milena.Support;

namespace Milena.Streams.Integration.Tests;

internal static class ApplicationEvents
{
    /// <summary>
    /// Waits for a condition on an application's state, stores or processed records. The condition counts as false
    /// while the stores are unavailable because of a rebalance or restore.
    /// </summary>
    /// <param name="other">A second application that the condition reads.</param>
    public static Task WhenAsync(
        this StreamsApplication app,
        Func<bool> condition,
        [CallerArgumentExpression(nameof(condition))] string? expected = null,
        StreamsApplication? other = null) =>
        Wait.WhenAsync(
            () => Task.WhenAny(app.NextChange(), (other ?? app).NextChange()),
            () => Holds(condition),
            () => $"{app.State} {app.Failure}",
            expected);

    private static bool Holds(Func<bool> condition)
    {
        try
        {
            return condition();
        }
        catch (StateNotReadyException e) when (e.State is not StreamsState.Failed)
        {
            return false;
        }
    }
}
