namespace Milena.Sql.Limits;

/// <summary>Keeps the memory for the largest item reserved, for one reader that handles items one at a time.</summary>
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
