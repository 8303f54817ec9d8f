namespace Milena.Client;

/// <summary>A record that is about to be added to a batch. Its bytes still belong to the caller.</summary>
internal readonly ref struct OutgoingRecord
{
    // An upper estimate of a record's size without its key, value and headers.
    private const int OverheadBytes = 24;

    // The maximum number of UTF-8 bytes per UTF-16 character.
    private const long MaxBytesPerCharacter = 3;

    public OutgoingRecord(
        ReadOnlySpan<byte> key,
        bool hasKey,
        ReadOnlySpan<byte> value,
        bool hasValue,
        IReadOnlyList<KeyValuePair<string, byte[]?>>? headers,
        int? partition,
        long timestampMs,
        bool isPosted)
    {
        Key = key;
        Value = value;
        HasKey = hasKey;
        HasValue = hasValue;
        Headers = headers;
        Partition = partition;
        TimestampMs = timestampMs;
        IsPosted = isPosted;
        var bytes = OverheadBytes + (long)key.Length + value.Length;
        for (var i = 0; i < headers?.Count; i++)
        {
            var header = headers[i];
            bytes += OverheadBytes + (MaxBytesPerCharacter * header.Key.Length) + (header.Value?.Length ?? 0);
        }

        Bytes = (int)Math.Min(int.MaxValue / 2, bytes);
    }

    public ReadOnlySpan<byte> Key { get; }

    public bool HasKey { get; }

    public ReadOnlySpan<byte> Value { get; }

    public bool HasValue { get; }

    public IReadOnlyList<KeyValuePair<string, byte[]?>>? Headers { get; }

    /// <summary>Null if the producer chooses.</summary>
    public int? Partition { get; }

    public long TimestampMs { get; }

    /// <summary>Whether the record came from <c>PostAsync</c>, so that no caller awaits its acknowledgement.</summary>
    public bool IsPosted { get; }

    /// <summary>The size that the record reserves in the producer's buffer.</summary>
    public int Bytes { get; }

    public OutgoingRecord WithHeaders(IReadOnlyList<KeyValuePair<string, byte[]?>>? headers)
    {
        if (ReferenceEquals(headers, Headers))
        {
            return this;
        }

        return new OutgoingRecord(Key, HasKey, Value, HasValue, headers, Partition, TimestampMs, IsPosted);
    }

    /// <summary>Copies the key and value, for a record that must wait before it is added to a batch.</summary>
    public OwnedRecord ToOwned()
    {
        var key = HasKey ? Key.ToArray() : null;
        var value = HasValue ? Value.ToArray() : null;
        return new OwnedRecord(key, value, Headers, Partition, TimestampMs, IsPosted);
    }
}

/// <summary>A record that owns its bytes.</summary>
internal sealed record OwnedRecord(
    byte[]? Key,
    byte[]? Value,
    IReadOnlyList<KeyValuePair<string, byte[]?>>? Headers,
    int? Partition,
    long TimestampMs,
    bool IsPosted)
{
    public OutgoingRecord AsOutgoing() =>
        new(Key, Key is not null, Value, Value is not null, Headers, Partition, TimestampMs, IsPosted);
}
