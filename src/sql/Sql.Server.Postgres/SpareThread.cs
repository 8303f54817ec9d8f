namespace Milena.Sql.Server.Postgres;

/// <summary>Raises the minimum of the thread pool by one while a statement computes.</summary>
/// <remarks>
/// A join of computed rows, a pattern or <c>pg_sleep</c> keeps its thread without a pause, and the pool grows only slowly by itself.
/// Many such statements would keep the broker, timers, and the requests that cancel them waiting for seconds.
/// </remarks>
internal sealed class SpareThread : IDisposable
{
    private static readonly Lock Gate = new();

    private bool _isAdded = Change(1);

    private SpareThread()
    {
    }

    public static SpareThread Add() => new();

    public void Dispose()
    {
        if (_isAdded)
        {
            _isAdded = false;
            Change(-1);
        }
    }

    /// <returns>False if the pool refuses: at its maximum, or where the runtime's configuration fixes the minimum.</returns>
    private static bool Change(int threads)
    {
        lock (Gate)
        {
            ThreadPool.GetMinThreads(out var workers, out var ports);
            return ThreadPool.SetMinThreads(workers + threads, ports);
        }
    }
}
