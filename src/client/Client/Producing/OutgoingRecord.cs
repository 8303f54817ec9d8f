namespace Milena.Client;

/// <summary>A record on its way into a batch, whose bytes are the caller's.</summary>
internal readonly ref struct OutgoingRecord
{
    // What a record takes besides its key, value and headers; generous.
    private const int OverheadBytes = 24;

    // UTF-8 needs no more for a character of a string.
    private const long MostBytesOfCharacter = 3;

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
        (HasKey, HasValue) = (hasKey, hasValue);
        (Headers, Partition, TimestampMs, IsPosted) = (headers, partition, timestampMs, isPosted);
        var bytes = OverheadBytes + (long)key.Length + value.Length;
        foreach (var header in headers ?? [])
        {
            bytes += OverheadBytes + (MostBytesOfCharacter * header.Key.Length) + (header.Value?.Length ?? 0);
        }

        Bytes = (int)Math.Min(int.MaxValue / 2, bytes);
    }

    public ReadOnlySpan<byte> Key { get; }

    public bool HasKey { get; }

    public ReadOnlySpan<byte> Value { get; }

    public bool HasValue { get; }

    public IReadOnlyList<KeyValuePair<string, byte[]?>>? Headers { get; }

    /// <summary>Null where the producer chooses.</summary>
    public int? Partition { get; }

    public long TimestampMs { get; }

    /// <summary>Whether the caller does not wait until it is acknowledged.</summary>
    public bool IsPosted { get; }

    /// <summary>What it takes of the producer's buffer.</summary>
    public int Bytes { get; }

    public OutgoingRecord With(IReadOnlyList<KeyValuePair<string, byte[]?>>? headers) =>
        ReferenceEquals(headers, Headers) ? this : new(Key, HasKey, Value, HasValue, headers, Partition, TimestampMs, IsPosted);

    /// <summary>For a record that has to wait before it gets into a batch.</summary>
    public KeptRecord Keep() => new(HasKey ? Key.ToArray() : null, HasValue ? Value.ToArray() : null, Headers, Partition, TimestampMs, IsPosted);
}

/// <summary>A record whose bytes are its own.</summary>
internal sealed record KeptRecord(byte[]? Key, byte[]? Value, IReadOnlyList<KeyValuePair<string, byte[]?>>? Headers, int? Partition, long TimestampMs, bool IsPosted)
{
    public OutgoingRecord Use() => new(Key, Key is not null, Value, Value is not null, Headers, Partition, TimestampMs, IsPosted);
}
