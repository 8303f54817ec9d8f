namespace Milena.Sql.Limits;

/// <summary>
/// Keeps enough memory reserved for the largest item so far, for a reader that handles one item at a time.
/// </summary>
internal sealed class PeakMemory(MemoryAccount account) : IDisposable
{
    private long _bytes;

    /// <exception cref="SqlException">The budget lacks the bytes.</exception>
    public void EnsureReserved(long bytes)
    {
        if (bytes > _bytes)
        {
            account.Add(bytes - _bytes);
            _bytes = bytes;
        }
    }

    public void Dispose() => account.Add(-Interlocked.Exchange(ref _bytes, 0));
}
