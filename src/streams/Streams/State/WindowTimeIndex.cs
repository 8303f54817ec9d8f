using System.Buffers.Binary;

namespace Milena.Streams;

/// <summary>The windows of a store, sorted by start and then by key bytes.</summary>
/// <remarks>An entry's key is the start (int64, big-endian, sign bit flipped) and the window's key.</remarks>
internal sealed class WindowTimeIndex(SortedMap entries)
{
    public void Update(ReadOnlySpan<byte> key, long startMs, bool isPresent)
    {
        if (isPresent)
        {
            entries.Put(CreateEntryKey(startMs, key), []);
        }
        else
        {
            entries.Remove(CreateEntryKey(startMs, key));
        }
    }

    /// <summary>The windows that start between two times, both included, as they were at the call.</summary>
    public IEnumerable<(long StartMs, byte[] Key)> Scan(long fromMs, long toMs)
    {
        var end = toMs == long.MaxValue ? null : CreateEntryKey(toMs + 1, []);
        return entries.Scan(CreateEntryKey(fromMs, []), end)
            .Select(entry => (StartMs: ReadStartMs(entry.Key), Key: entry.Key[sizeof(long)..]))
            .TakeWhile(window => window.StartMs <= toMs);
    }

    public void RemoveBefore(long startMs)
    {
        foreach (var window in Scan(long.MinValue, startMs - 1))
        {
            Update(window.Key, window.StartMs, isPresent: false);
        }
    }

    public void Close() => entries.Close();

    private static byte[] CreateEntryKey(long startMs, ReadOnlySpan<byte> key)
    {
        var bytes = new byte[sizeof(long) + key.Length];
        BinaryPrimitives.WriteInt64BigEndian(bytes, startMs ^ long.MinValue);
        key.CopyTo(bytes.AsSpan(sizeof(long)));
        return bytes;
    }

    private static long ReadStartMs(byte[] entryKey) => BinaryPrimitives.ReadInt64BigEndian(entryKey) ^ long.MinValue;
}
