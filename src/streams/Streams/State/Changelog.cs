using System.Buffers.Binary;
using Milena.Client;

namespace Milena.Streams;

/// <summary>The topic that keeps what one store holds, and the partition of its task.</summary>
/// <remarks>
/// Of the changes of one key between two commits only the last is written, as far as they have room. The task writes them between two records, when all that follows from them is written: a store
/// that knew of a change before the steps behind it would keep it from them for good after a crash.
/// </remarks>
/// <param name="maxWaitingBytes">Zero writes each change at once.</param>
internal sealed class Changelog(IOutput output, string topic, int partition, long maxWaitingBytes)
{
    private const string LimitHeader = "milena.limit";

    private readonly Dictionary<byte[], (ReadOnlyMemory<byte>? Value, long TimestampMs, IReadOnlyList<KeyValuePair<string, byte[]?>> Headers)> _waiting = new(ByteKeys.Instance);
    private long _bytes;

    /// <summary>The headers that tell of a limit. They are made anew only when it has changed.</summary>
    private (long LimitMs, IReadOnlyList<KeyValuePair<string, byte[]?>> Headers) _told = (long.MaxValue, []);

    public string Topic => topic;

    /// <summary>As <see cref="ExpiringStore.Limit"/> was told. Each record that is written carries it.</summary>
    public long LimitMs { get; set; } = long.MaxValue;

    /// <summary>Whether more waits than there is room for.</summary>
    public bool IsFull => maxWaitingBytes > 0 && _bytes > maxWaitingBytes;

    /// <summary>How many records it has written.</summary>
    public long Written { get; private set; }

    /// <summary>Whether anything waits.</summary>
    public bool HasChanges => _waiting.Count > 0;

    /// <summary>Gives a store a record of its changelog, whose value <see cref="RoomyBytes"/> has read.</summary>
    public static void Restore(IManagedStore store, ConsumedRecord<byte[], byte[]> record)
    {
        if (store is ExpiringStore expiring)
        {
            var limit = record.Headers.Count == 0 ? null : record.Headers.FirstOrDefault(header => header.Key == LimitHeader).Value;
            expiring.Limit(limit is { Length: sizeof(long) } ? BinaryPrimitives.ReadInt64BigEndian(limit) : long.MaxValue);
        }

        store.RestoreRoomy(record.Key, record.Value, record.Timestamp.ToUnixTimeMilliseconds());
    }

    /// <param name="key">May change after the call.</param>
    /// <param name="value">Null where the entry is gone.</param>
    /// <param name="headers">Null for none.</param>
    /// <param name="isKept">Whether the value's bytes stay as they are after the call. Others are copied.</param>
    public void Write(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte>? value, long timestampMs, IReadOnlyList<KeyValuePair<string, byte[]?>>? headers = null, bool isKept = false)
    {
        if (maxWaitingBytes == 0)
        {
            Log(key, value, timestampMs, headers ?? []);
            return;
        }

        var waiting = _waiting.GetAlternateLookup<ReadOnlySpan<byte>>();
        _bytes += waiting.TryGetValue(key.Span, out var before) ? -(before.Value?.Length ?? 0) : key.Length;
        _bytes += value?.Length ?? 0;
        waiting[key.Span] = (isKept || value is null ? value : value.Value.ToArray(), timestampMs, headers ?? []);
    }

    /// <summary>Writes a change at once, also where others of its key are to be kept.</summary>
    public void WriteEach(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte>? value, long timestampMs)
    {
        // What waits is older than this, and must not stand behind it.
        if (_waiting.GetAlternateLookup<ReadOnlySpan<byte>>().Remove(key.Span, out _, out var before))
        {
            _bytes -= key.Length + (before.Value?.Length ?? 0);
        }

        Log(key, value, timestampMs, []);
    }

    /// <summary>Has a change be the last of its key at the next commit.</summary>
    /// <param name="value">Its bytes stay as they are after the call.</param>
    public void WriteLast(ReadOnlySpan<byte> key, ReadOnlyMemory<byte>? value, long timestampMs)
    {
        var waiting = _waiting.GetAlternateLookup<ReadOnlySpan<byte>>();
        _bytes += (waiting.TryGetValue(key, out var before) ? -(before.Value?.Length ?? 0) : key.Length) + (value?.Length ?? 0);
        waiting[key] = (value, timestampMs, []);
    }

    /// <summary>Writes what waits.</summary>
    public void Flush()
    {
        foreach (var (key, (value, timestampMs, headers)) in _waiting)
        {
            Log(key, value, timestampMs, headers);
        }

        _waiting.Clear();
        _bytes = 0;
    }

    /// <param name="headers">Stores that have a limit have no headers of their own.</param>
    private void Log(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte>? value, long timestampMs, IReadOnlyList<KeyValuePair<string, byte[]?>> headers)
    {
        if (LimitMs != long.MaxValue && LimitMs != _told.LimitMs)
        {
            var limit = new byte[sizeof(long)];
            BinaryPrimitives.WriteInt64BigEndian(limit, LimitMs);
            _told = (LimitMs, [new(LimitHeader, limit)]);
        }

        Written++;
        output.Log(topic, partition, key, value, timestampMs, LimitMs == long.MaxValue ? headers : _told.Headers);
    }
}
