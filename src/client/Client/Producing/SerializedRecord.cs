using System.Buffers;

namespace Milena.Client;

/// <summary>
/// The bytes of a key and a value, in a thread-local buffer. Use them before the thread does anything else.
/// </summary>
internal readonly ref struct SerializedRecord
{
    // Larger buffers are not reused: they are rarely needed, and every thread would keep one.
    private const int MaxReusedBytes = 1 << 20;

    [ThreadStatic]
    private static ArrayBufferWriter<byte>? _cachedBuffer;

    private readonly ArrayBufferWriter<byte> _bytes;
    private readonly int _keyBytes;
    private readonly bool _hasKey;
    private readonly bool _hasValue;

    private SerializedRecord(ArrayBufferWriter<byte> bytes, int keyBytes, bool hasKey, bool hasValue)
    {
        _bytes = bytes;
        _keyBytes = keyBytes;
        _hasKey = hasKey;
        _hasValue = hasValue;
    }

    /// <param name="headers">Serdes may change them.</param>
    public static SerializedRecord Serialize<TKey, TValue>(
        string topic,
        TKey? key,
        TValue? value,
        ISerde<TKey> keys,
        ISerde<TValue> values,
        ref IReadOnlyList<KeyValuePair<string, byte[]?>>? headers)
    {
        // Take the buffer out of its slot while it is in use, because a serializer may itself send a record.
        var bytes = _cachedBuffer ?? new ArrayBufferWriter<byte>();
        _cachedBuffer = null;
        bytes.ResetWrittenCount();
        if (key is not null)
        {
            WriteKeyOrValue(topic, isKey: true, key, keys, bytes, ref headers);
        }

        var keyBytes = bytes.WrittenCount;
        if (value is not null)
        {
            WriteKeyOrValue(topic, isKey: false, value, values, bytes, ref headers);
        }

        return new SerializedRecord(bytes, keyBytes, key is not null, value is not null);
    }

    public OutgoingRecord AsOutgoing(
        IReadOnlyList<KeyValuePair<string, byte[]?>>? headers, int? partition, long timestampMs, bool isPosted) =>
        new(_bytes.WrittenSpan[.._keyBytes], _hasKey, _bytes.WrittenSpan[_keyBytes..], _hasValue, headers, partition, timestampMs, isPosted);

    public void Dispose() => _cachedBuffer = _bytes.Capacity <= MaxReusedBytes ? _bytes : null;

    private static void WriteKeyOrValue<T>(
        string topic,
        bool isKey,
        T value,
        ISerde<T> serde,
        ArrayBufferWriter<byte> bytes,
        ref IReadOnlyList<KeyValuePair<string, byte[]?>>? headers)
    {
        if (serde is IRecordSerde<T> recordSerde)
        {
            var part = new RecordPart(topic, isKey, headers);
            recordSerde.Write(value, bytes, ref part);
            headers = part.Headers;
        }
        else
        {
            serde.Write(value, bytes);
        }
    }
}
