using System.Diagnostics;

namespace Milena.Faults;

/// <summary>Polls for as long as a campaign allows the cluster. Its limits are part of what it checks.</summary>
internal static class Deadline
{
    /// <returns>False if the condition did not hold within <paramref name="limit"/>.</returns>
    public static bool TryUntil(Func<bool> condition, TimeSpan limit)
    {
        for (var waited = Stopwatch.StartNew(); !condition(); Thread.Sleep(Pause(waited.Elapsed)))
        {
            if (waited.Elapsed > limit)
            {
                return false;
            }
        }

        return true;
    }

    /// <exception cref="TimeoutException">The condition did not hold within <paramref name="limit"/>.</exception>
    public static void Until(Func<bool> condition, TimeSpan limit, Func<string> expected)
    {
        if (!TryUntil(condition, limit))
        {
            throw new TimeoutException($"Not within {limit}: {expected()}");
        }
    }

    /// <inheritdoc cref="Until"/>
    public static async Task UntilAsync(Func<Task<bool>> condition, TimeSpan limit, Func<string> expected)
    {
        for (var waited = Stopwatch.StartNew(); !await condition(); await Task.Delay(Pause(waited.Elapsed)))
        {
            if (waited.Elapsed > limit)
            {
                throw new TimeoutException($"Not within {limit}: {expected()}");
            }
        }
    }

    /// <summary>A long wait polls less often, and leaves the CPU to the nodes.</summary>
    private static TimeSpan Pause(TimeSpan waited) => TimeSpan.FromMilliseconds(Math.Clamp(waited.TotalMilliseconds / 20, 20, 100));
}
