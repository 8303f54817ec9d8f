namespace Milena.Streams;

/// <summary>Tracks the memory that one store has reserved. Only the store's writer may use it.</summary>
/// <param name="reserve">As <see cref="StreamsOptions.ReserveMemory"/>.</param>
internal sealed class StoreSize(Action<long> reserve)
{
    public long Bytes { get; private set; }

    /// <param name="value">Null for an entry that does not exist.</param>
    public static long EstimateEntryBytes(ReadOnlySpan<byte> key, byte[]? value) =>
        value is null ? 0 : StateMemory.EntryBytes + key.Length + value.LongLength;

    /// <summary>Call it before the store changes, so that a rejection leaves the store as it was.</summary>
    public void Add(long bytes)
    {
        if (bytes != 0)
        {
            reserve(bytes);
            Bytes += bytes;
        }
    }

    public void Set(long bytes) => Add(bytes - Bytes);
}
