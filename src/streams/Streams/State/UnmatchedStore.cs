using System.Buffers.Binary;
using Milena.Client;

namespace Milena.Streams;

/// <summary>Holds the records of a stream join that have no partner yet, until their window closes.</summary>
/// <remarks>
/// The format is that of Kafka Streams. The key: the time as a 64-bit number, 1 for the side on which the join was called and 0 for the other, the
/// record's key. The value is a list: 1, how many there are, and for each its length with the byte that follows, the side again, the record's value.
/// </remarks>
internal sealed class UnmatchedStore<TKey>(string name, ISerde<TKey> keys, Changelog? changelog) : IManagedStore
{
    private const int KeyOffset = sizeof(long) + sizeof(byte);
    private const int ListOffset = sizeof(byte) + sizeof(int);

    private readonly SerdeBytes<TKey> _keys = new(keys, changelog?.Topic ?? name, isKey: true);
    private readonly OrderedMap _entries = new();

    public string Name => name;

    /// <summary>The latest time of both sides.</summary>
    public long LatestMs { get; set; } = -1;

    /// <summary>No search for closed records is needed while records with this timestamp can still find a partner.</summary>
    public long NextMs { get; private set; } = long.MaxValue;

    public void Add(TKey key, long timestampMs, bool isThis, ReadOnlySpan<byte> value, long recordTimeMs)
    {
        NextMs = Math.Min(NextMs, timestampMs);
        var entry = KeyOf(key, timestampMs, isThis);
        var before = _entries.Get(entry) ?? [1, 0, 0, 0, 0];
        var list = new byte[before.Length + sizeof(int) + sizeof(byte) + value.Length];
        before.CopyTo(list, 0);
        BinaryPrimitives.WriteInt32BigEndian(list.AsSpan(1), BinaryPrimitives.ReadInt32BigEndian(before.AsSpan(1)) + 1);
        BinaryPrimitives.WriteInt32BigEndian(list.AsSpan(before.Length), sizeof(byte) + value.Length);
        list[before.Length + sizeof(int)] = entry[sizeof(long)];
        value.CopyTo(list.AsSpan(before.Length + sizeof(int) + sizeof(byte)));
        _entries.Put(entry, list);
        changelog?.Write(entry, list, recordTimeMs);
    }

    /// <summary>Takes records away that have found a partner.</summary>
    public void Remove(TKey key, long timestampMs, bool isThis, long recordTimeMs)
    {
        var entry = KeyOf(key, timestampMs, isThis);
        if (_entries.Get(entry) is not null)
        {
            Remove(entry, recordTimeMs);
        }
    }

    public void Remove(byte[] entry, long recordTimeMs)
    {
        _entries.Remove(entry);
        changelog?.Write(entry, null, recordTimeMs);
    }

    /// <summary>The records that can no longer get a partner.</summary>
    /// <param name="thisMs">How long after a record's time one may come, for the side on which the join was called.</param>
    /// <param name="otherMs">As <paramref name="thisMs"/>, for the other side.</param>
    /// <remarks>
    /// As in Kafka Streams, the next search happens when the window of the last examined record has closed. So results have the same order as there,
    /// and each record is examined about twice, however many wait.
    /// </remarks>
    public IReadOnlyList<Unmatched<TKey>> FindClosed(long nowMs, long thisMs, long otherMs)
    {
        NextMs = long.MaxValue;
        var closed = new List<Unmatched<TKey>>();
        var (isThisOpen, isOtherOpen) = (false, false);
        foreach (var (entry, list) in _entries.Walk())
        {
            var timestampMs = NextMs = BinaryPrimitives.ReadInt64BigEndian(entry);
            var isThis = entry[sizeof(long)] == 1;
            if (isThisOpen && isOtherOpen)
            {
                break;
            }

            if (timestampMs + (isThis ? thisMs : otherMs) >= nowMs)
            {
                isThisOpen |= isThis;
                isOtherOpen |= !isThis;
                if (isThisOpen && isOtherOpen && BinaryPrimitives.ReadInt32BigEndian(list.AsSpan(1)) > 1)
                {
                    // Stop here as Kafka Streams does: it iterates over single values, and stops at the second value of this list.
                    break;
                }

                continue;
            }

            closed.Add(new Unmatched<TKey>(entry, _keys.Read(entry.AsSpan(KeyOffset)), timestampMs, isThis, ValuesOf(list)));
        }

        return closed;
    }

    public void Restore(ReadOnlySpan<byte> key, byte[]? value, long timestampMs)
    {
        if (value is null)
        {
            _entries.Remove(key);
        }
        else
        {
            _entries.Put(key, value);
            NextMs = Math.Min(NextMs, BinaryPrimitives.ReadInt64BigEndian(key));
        }
    }

    public void Close() => _entries.Close();

    private static List<byte[]> ValuesOf(byte[] list)
    {
        var values = new List<byte[]>();
        for (var rest = list.AsSpan(ListOffset); rest.Length > 0;)
        {
            var length = BinaryPrimitives.ReadInt32BigEndian(rest);
            values.Add(rest.Slice(sizeof(int) + sizeof(byte), length - sizeof(byte)).ToArray());
            rest = rest[(sizeof(int) + length)..];
        }

        return values;
    }

    private byte[] KeyOf(TKey key, long timestampMs, bool isThis)
    {
        using var bytes = _keys.Write(key);
        var entry = new byte[KeyOffset + bytes.Span.Length];
        BinaryPrimitives.WriteInt64BigEndian(entry, timestampMs);
        entry[sizeof(long)] = isThis ? (byte)1 : (byte)0;
        bytes.Span.CopyTo(entry.AsSpan(KeyOffset));
        return entry;
    }
}

/// <summary>Records of one key, time and side that stay without a partner.</summary>
/// <param name="Entry">The key by which they are removed from the store.</param>
internal sealed record Unmatched<TKey>(byte[] Entry, TKey Key, long TimestampMs, bool IsThis, IReadOnlyList<byte[]> Values);
