using System.Buffers.Binary;

namespace Milena.Streams;

/// <summary>
/// The versions of one key, the earliest first. A version with a null entry is a tombstone.
/// </summary>
internal sealed class KeyVersions : IDiskFormat<KeyVersions>
{
    /// <summary>The approximate memory of a version, without its entry.</summary>
    private const int VersionBytes = 48;
    private const int HeaderBytes = sizeof(long) + sizeof(int);

    private readonly List<(long FromMs, byte[]? Entry)> _versions = new(1);
    private long _entryBytes;

    /// <summary>Whether the restore has so far seen only records of the key that were older than the history.</summary>
    public bool IsDoubtful { get; set; }

    public int Count => _versions.Count;

    public (long FromMs, byte[]? Entry) this[int index] => _versions[index];

    public static int SizeOf(KeyVersions value) =>
        (int)Math.Min(int.MaxValue, value._entryBytes + ((long)value.Count * VersionBytes));

    /// <remarks>
    /// <code>
    /// byte     1 if IsDoubtful, else 0
    /// for each version:
    ///   int64  time from which it is valid, big-endian
    ///   int32  length of its entry, big-endian; -1 for none
    ///   bytes  entry
    /// </code>
    /// </remarks>
    public static byte[] Write(KeyVersions value)
    {
        var bytes = new byte[1 + ((long)value.Count * HeaderBytes) + value._entryBytes];
        bytes[0] = value.IsDoubtful ? (byte)1 : (byte)0;
        var rest = bytes.AsSpan(1);
        foreach (var (fromMs, entry) in value._versions)
        {
            BinaryPrimitives.WriteInt64BigEndian(rest, fromMs);
            BinaryPrimitives.WriteInt32BigEndian(rest[sizeof(long)..], entry?.Length ?? -1);
            entry.AsSpan().CopyTo(rest[HeaderBytes..]);
            rest = rest[(HeaderBytes + (entry?.Length ?? 0))..];
        }

        return bytes;
    }

    public static KeyVersions Read(byte[] bytes)
    {
        var versions = new KeyVersions { IsDoubtful = bytes[0] == 1 };
        var rest = bytes.AsSpan(1);
        while (!rest.IsEmpty)
        {
            var fromMs = BinaryPrimitives.ReadInt64BigEndian(rest);
            var length = BinaryPrimitives.ReadInt32BigEndian(rest[sizeof(long)..]);
            var entry = length < 0 ? null : rest.Slice(HeaderBytes, length).ToArray();
            versions.Put(fromMs, entry);
            rest = rest[(HeaderBytes + Math.Max(0, length))..];
        }

        return versions;
    }

    /// <summary>Adds a version, or replaces the one of the same time.</summary>
    /// <returns>Whether it is the latest.</returns>
    public bool Put(long fromMs, byte[]? entry)
    {
        var index = FindVersionAt(fromMs);
        _entryBytes += entry?.Length ?? 0;
        if (index >= 0 && _versions[index].FromMs == fromMs)
        {
            _entryBytes -= _versions[index].Entry?.Length ?? 0;
            _versions[index] = (fromMs, entry);
        }
        else
        {
            index++;
            _versions.Insert(index, (fromMs, entry));
        }

        return index == Count - 1;
    }

    /// <returns>The index of the last version that starts at or before the timestamp; -1 if there is none.</returns>
    public int FindVersionAt(long timestampMs)
    {
        // Search from the end, because most records are the newest of their key.
        var index = Count - 1;
        while (index >= 0 && _versions[index].FromMs > timestampMs)
        {
            index--;
        }

        return index;
    }

    /// <summary>Removes the versions that ended before the history begins.</summary>
    /// <returns>Whether there were any.</returns>
    public bool Trim(long firstMs)
    {
        var expiredCount = 0;
        while (expiredCount + 1 < Count && _versions[expiredCount + 1].FromMs <= firstMs)
        {
            _entryBytes -= _versions[expiredCount].Entry?.Length ?? 0;
            expiredCount++;
        }

        _versions.RemoveRange(0, expiredCount);
        return expiredCount > 0;
    }
}
