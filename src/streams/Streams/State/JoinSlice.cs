using System.Buffers;

namespace Milena.Streams;

/// <summary>
/// The newest records of a join within a span of time, packed by key. Most expire with their slice, and never reach a
/// disk.
/// </summary>
/// <remarks>
/// Each entry holds one key's records in arrival order, in the format of <see cref="WindowPage"/>. The entry's tag is
/// the number of records.
/// </remarks>
/// <param name="lastMs">The inclusive end of the time span.</param>
internal sealed class JoinSlice(long firstMs, long lastMs)
{
    /// <summary>
    /// Adding a record copies all other records of its key, and a lookup reads them all. Keys with more records than
    /// this are therefore stored in a sorted page instead.
    /// </summary>
    private const int MaxRecordsPerKey = 4;
    private const int MaxBytesPerKey = 16 << 10;

    private readonly PackedEntries _entries = new();

    public long FirstMs => firstMs;

    public long LastMs => lastMs;

    public long Bytes => _entries.Bytes;

    /// <summary>The keys with their records, in the order of the keys' bytes.</summary>
    public IEnumerable<KeyValuePair<byte[], byte[]?>> GetSortedEntries() => _entries.Sort(entry => entry.HasValue);

    public ReadOnlySpan<byte> GetRecords(ReadOnlySpan<byte> key) =>
        _entries.TryGet(key, out var entry) ? entry.Value : default;

    /// <returns>False if the key is excluded, or has reached its record or size limit.</returns>
    public bool TryAdd(ReadOnlySpan<byte> key, long timestampMs, ReadOnlySpan<byte> value)
    {
        var exists = _entries.TryGet(key, out var existing);
        var oldBytes = exists ? existing.Value.Length : 0;
        var bytes = oldBytes + WindowPage.HeaderBytes + value.Length;
        var isExcluded = exists && !existing.HasValue;
        var hasMaxRecords = exists && existing.Tag == MaxRecordsPerKey;
        if (bytes > MaxBytesPerKey || isExcluded || hasMaxRecords)
        {
            return false;
        }

        var entry = exists ? GrowEntry(key, existing.Value, bytes) : _entries.Reserve(key, bytes);
        WindowPage.WriteWindow(entry.Value[oldBytes..], timestampMs, value);
        entry.Tag++;
        return true;
    }

    /// <summary>Removes a key's records, and makes <see cref="TryAdd"/> reject the key from now on.</summary>
    public void ExcludeKey(ReadOnlySpan<byte> key) => _entries.Put(key, null);

    public void Clear() => _entries.Clear();

    private PackedEntry GrowEntry(ReadOnlySpan<byte> key, ReadOnlySpan<byte> records, int bytes)
    {
        var copy = ArrayPool<byte>.Shared.Rent(records.Length);
        records.CopyTo(copy);
        var entry = _entries.Reserve(key, bytes);
        copy.AsSpan(0, records.Length).CopyTo(entry.Value);
        ArrayPool<byte>.Shared.Return(copy);
        return entry;
    }
}
