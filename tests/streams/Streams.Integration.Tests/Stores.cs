using System.Runtime.CompilerServices;
using Milena.Support;

namespace Milena.Streams.Integration.Tests;

internal static class Stores
{
    /// <summary>Waits for a condition that reads state stores. It does not hold while a rebalance or a restore keeps them from answering.</summary>
    public static Task UntilAsync(Func<bool> condition, [CallerArgumentExpression(nameof(condition))] string? expected = null) =>
        Wait.UntilAsync(() => Holds(condition), expected: expected);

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
