namespace Milena.Support;

/// <summary>Measures what a call allocates on its thread.</summary>
public static class Allocation
{
    /// <summary>
    /// What one measurement can be too high by: the rest of the thread's allocation buffer, which a collection gives
    /// up.
    /// </summary>
    public const int Buffer = 8 * 1024;

    private const int Attempts = 5;

    /// <summary>
    /// Repeats the call until it allocates no more than <paramref name="enough"/>, and returns the least that it
    /// allocated: a collection during one of the calls does not count.
    /// </summary>
    public static long Of(Action call, long enough = 0) => Of(() => 0, _ => call(), enough);

    /// <summary>
    /// As <see cref="Of(Action, long)"/>, for a call that changes what it works on: each time it gets what
    /// <paramref name="prepare"/> makes.
    /// </summary>
    public static long Of<T>(Func<T> prepare, Action<T> call, long enough)
    {
        var least = long.MaxValue;
        for (var attempt = 0; attempt < Attempts && least > enough; attempt++)
        {
            var prepared = prepare();
            var before = GC.GetAllocatedBytesForCurrentThread();
            call(prepared);
            least = Math.Min(least, GC.GetAllocatedBytesForCurrentThread() - before);
        }

        return least;
    }
}
