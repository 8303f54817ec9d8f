using System.Buffers;
using System.Buffers.Binary;
using Milena.Client;
using Milena.Model;

namespace Milena.Streams;

/// <summary>Writes one store's changes to its task's partition of the changelog topic.</summary>
/// <remarks>
/// Changes are buffered as far as there is space, and only the last one per key is written. The task writes them
/// between two records, after their downstream output. If a change were logged first, a crash could lose that output
/// for good, because the restored store would already contain the change.
/// </remarks>
/// <param name="maxWaitingBytes">The size limit of the buffer. With zero, changes bypass the buffer.</param>
/// <param name="defersAll">
/// Whether changes that bypass the buffer are deferred until <see cref="Flush"/>, instead of being written at once.
/// Unlike buffered changes, all deferred changes of a key are written.
/// </param>
/// <param name="canUndo">Whether <see cref="Undo"/> may be called.</param>
internal sealed class Changelog(
    IOutput output, string topic, int partition, long maxWaitingBytes, bool defersAll, bool canUndo)
{
    private const string LimitHeader = "milena.limit";

    /// <summary>The size limit of deferred changes. If the buffer's limit is higher, that applies instead.</summary>
    private const long MinDeferredBytes = 1 << 20;

    private readonly ChangeBuffer _buffer = new();

    /// <summary>
    /// What the changes since <see cref="ClearUndoLog"/> have replaced in the buffer. Their keys are in
    /// <see cref="_undoKeys"/>.
    /// </summary>
    private readonly List<(Range Key, LoggedChange? Before)> _undoLog = [];
    private readonly ArrayBufferWriter<byte> _undoKeys = new();
    private readonly List<(byte[] Key, ReadOnlyMemory<byte>? Value, long TimestampMs, IReadOnlyList<KeyValuePair<string, byte[]?>> Headers)>
        _deferred = [];
    private long _deferredBytes;

    /// <summary>The cached headers for a limit. They are created again only when the limit changes.</summary>
    private (long LimitMs, IReadOnlyList<KeyValuePair<string, byte[]?>> Headers) _cachedLimitHeaders =
        (long.MaxValue, []);

    public string Topic => topic;

    /// <summary>
    /// The value last passed to <see cref="ExpiringStore.SetExpiryLimit"/>. Each written record carries it in a header.
    /// </summary>
    public long LimitMs { get; set; } = long.MaxValue;

    /// <summary>Whether the buffered changes exceed the limit.</summary>
    public bool IsFull
    {
        get
        {
            var isBufferFull = maxWaitingBytes > 0 && _buffer.Bytes > maxWaitingBytes;
            return isBufferFull || _deferredBytes > Math.Max(maxWaitingBytes, MinDeferredBytes);
        }
    }

    /// <summary>How many records it has written.</summary>
    public long WrittenRecordCount { get; private set; }

    /// <summary>Whether any buffered or deferred change is still unwritten.</summary>
    public bool HasChanges => _buffer.Count > 0 || _deferred.Count > 0;

    /// <summary>Applies a changelog record, whose value was read by <see cref="HeadroomBytes"/>, to a store.</summary>
    public static void Restore(IManagedStore store, ConsumedRecord<byte[], byte[]> record)
    {
        if (store is ExpiringStore expiring)
        {
            RestoreLimit(expiring, record.Headers);
        }

        store.RestoreWithHeadroom(record.Key, record.Value, record.Timestamp.ToUnixTimeMilliseconds());
    }

    /// <summary>Applies a changelog record to a store, directly from a fetched batch.</summary>
    public static void Restore(IManagedStore store, in RecordView record, long timestampMs)
    {
        if (store is ExpiringStore expiring)
        {
            RestoreLimit(expiring, RecordHeaders.CopyFrom(record));
        }

        if (record.HasValue)
        {
            store.RestoreBorrowed(record.Key, record.Value, timestampMs);
        }
        else
        {
            store.Restore(record.Key, value: null, timestampMs);
        }
    }

    /// <param name="key">The caller may reuse its bytes after the call.</param>
    /// <param name="value">Null if the entry was deleted.</param>
    /// <param name="headers">Null for none.</param>
    /// <param name="isKept">Whether the value's bytes stay unchanged after the call. If not, they are copied.</param>
    public void Write(
        ReadOnlyMemory<byte> key, ReadOnlyMemory<byte>? value, long timestampMs,
        IReadOnlyList<KeyValuePair<string, byte[]?>>? headers = null, bool isKept = false)
    {
        if (maxWaitingBytes == 0)
        {
            LogOrDefer(key, value, timestampMs, headers ?? []);
            return;
        }

        BufferChange(key.Span, new LoggedChange(value, timestampMs, headers ?? []), isKept);
    }

    /// <summary>Writes a change without buffering, so that a later change of the same key cannot replace it.</summary>
    public void WriteUnbuffered(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte>? value, long timestampMs)
    {
        // Drop a buffered change of this key: it is older, and must not be written after this one.
        _buffer.Remove(key.Span);
        LogOrDefer(key, value, timestampMs, []);
    }

    /// <summary>Buffers a change, so that it is the key's last changelog record at the next commit.</summary>
    /// <param name="value">Not copied, so the caller must not modify its bytes afterwards.</param>
    public void WriteLast(ReadOnlySpan<byte> key, ReadOnlyMemory<byte>? value, long timestampMs) =>
        BufferChange(key, new LoggedChange(value, timestampMs, []), isKept: true);

    /// <summary>Makes the changes so far final: <see cref="Undo"/> does not take them back.</summary>
    public void ClearUndoLog()
    {
        _undoLog.Clear();
        _undoKeys.ResetWrittenCount();
    }

    /// <summary>
    /// Rolls back the changes that were buffered since <see cref="ClearUndoLog"/>. The store itself is not rolled back,
    /// so the caller must discard the store.
    /// </summary>
    public void Undo()
    {
        foreach (var (range, before) in Enumerable.Reverse(_undoLog))
        {
            var key = _undoKeys.WrittenSpan[range];
            if (before is { } earlier)
            {
                _buffer.Put(key, earlier, isKept: true);
            }
            else
            {
                _buffer.Remove(key);
            }
        }

        ClearUndoLog();
    }

    /// <summary>Writes all deferred and buffered changes.</summary>
    public void Flush()
    {
        // Write the deferred changes first, because a buffered change of the same key is always newer.
        foreach (var (key, value, timestampMs, headers) in _deferred)
        {
            SendRecord(key, value, timestampMs, headers);
        }

        foreach (var (key, (value, timestampMs, headers)) in _buffer.EnumerateInOrder())
        {
            SendRecord(key, value, timestampMs, ApplyLimitHeader(headers));
        }

        _deferred.Clear();
        _buffer.Clear();
        _deferredBytes = 0;
    }

    private static void RestoreLimit(ExpiringStore store, IReadOnlyList<KeyValuePair<string, byte[]?>> headers)
    {
        var limit = headers.Count == 0 ? null : headers.FirstOrDefault(header => header.Key == LimitHeader).Value;
        var limitMs = limit is { Length: sizeof(long) } ? BinaryPrimitives.ReadInt64BigEndian(limit) : long.MaxValue;
        store.SetExpiryLimit(limitMs);
    }

    private void BufferChange(ReadOnlySpan<byte> key, in LoggedChange change, bool isKept)
    {
        if (canUndo)
        {
            var start = _undoKeys.WrittenCount;
            _undoKeys.Write(key);
            _undoLog.Add((start.._undoKeys.WrittenCount, _buffer.CopyChange(key)));
        }

        _buffer.Put(key, change, isKept);
    }

    private void LogOrDefer(
        ReadOnlyMemory<byte> key,
        ReadOnlyMemory<byte>? value,
        long timestampMs,
        IReadOnlyList<KeyValuePair<string, byte[]?>> headers)
    {
        if (!defersAll)
        {
            SendRecord(key, value, timestampMs, ApplyLimitHeader(headers));
            return;
        }

        _deferred.Add((key.ToArray(), value?.ToArray().AsMemory(), timestampMs, ApplyLimitHeader(headers)));
        _deferredBytes += StateMemory.EntryBytes + key.Length + (value?.Length ?? 0);
    }

    private void SendRecord(
        ReadOnlyMemory<byte> key,
        ReadOnlyMemory<byte>? value,
        long timestampMs,
        IReadOnlyList<KeyValuePair<string, byte[]?>> headers)
    {
        WrittenRecordCount++;
        output.Log(topic, partition, key, value, timestampMs, headers);
    }

    /// <param name="headers">
    /// Replaced by the limit header if there is a limit. Stores with a limit have no headers of their own.
    /// </param>
    private IReadOnlyList<KeyValuePair<string, byte[]?>> ApplyLimitHeader(
        IReadOnlyList<KeyValuePair<string, byte[]?>> headers)
    {
        if (LimitMs == long.MaxValue)
        {
            return headers;
        }

        if (LimitMs != _cachedLimitHeaders.LimitMs)
        {
            var limit = new byte[sizeof(long)];
            BinaryPrimitives.WriteInt64BigEndian(limit, LimitMs);
            _cachedLimitHeaders = (LimitMs, [new(LimitHeader, limit)]);
        }

        return _cachedLimitHeaders.Headers;
    }
}
