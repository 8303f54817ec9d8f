namespace Milena.Streams;

/// <summary>A record in a topology. Its headers are passed on to all records that are derived from it.</summary>
public readonly struct Record<TKey, TValue>
{
    internal readonly Maybe<TKey> MaybeKey;
    internal readonly Maybe<TValue> MaybeValue;

    /// <summary>
    /// Creates a record. A null key or value means that it has none. The timestamp is cut to whole milliseconds.
    /// </summary>
    public Record(
        TKey? key,
        TValue? value,
        DateTimeOffset timestamp,
        IReadOnlyList<KeyValuePair<string, byte[]?>>? headers = null)
        : this(Maybe.Of(key), Maybe.Of(value), timestamp.ToUnixTimeMilliseconds(), headers ?? [])
    {
    }

    internal Record(
        Maybe<TKey> key, Maybe<TValue> value, long timestampMs, IReadOnlyList<KeyValuePair<string, byte[]?>> headers)
    {
        MaybeKey = key;
        MaybeValue = value;
        TimestampMs = timestampMs;
        Headers = headers;
    }

    /// <summary>The type's default where <see cref="HasKey"/> is false.</summary>
    public TKey Key => MaybeKey.Value;

    /// <summary>The type's default where <see cref="HasValue"/> is false.</summary>
    public TValue Value => MaybeValue.Value;

    /// <summary>False for a record without a key.</summary>
    public bool HasKey => MaybeKey.Has;

    /// <summary>False for a tombstone.</summary>
    public bool HasValue => MaybeValue.Has;

    /// <summary>The event time that windows and joins go by, in UTC and whole milliseconds.</summary>
    public DateTimeOffset Timestamp => DateTimeOffset.FromUnixTimeMilliseconds(TimestampMs);

    /// <summary>The headers in their order; empty for none. A name may occur several times.</summary>
    public IReadOnlyList<KeyValuePair<string, byte[]?>> Headers { get; }

    internal long TimestampMs { get; }

    /// <summary>A copy with another key; null for none.</summary>
    public Record<TNewKey, TValue> WithKey<TNewKey>(TNewKey? key) =>
        new(Maybe.Of(key), MaybeValue, TimestampMs, Headers);

    /// <summary>A copy with another value; null for a tombstone.</summary>
    public Record<TKey, TNewValue> WithValue<TNewValue>(TNewValue? value) =>
        new(MaybeKey, Maybe.Of(value), TimestampMs, Headers);

    /// <summary>A copy with another timestamp, cut to whole milliseconds.</summary>
    public Record<TKey, TValue> WithTimestamp(DateTimeOffset timestamp) =>
        new(MaybeKey, MaybeValue, timestamp.ToUnixTimeMilliseconds(), Headers);

    /// <summary>A copy with these headers in place of its own.</summary>
    public Record<TKey, TValue> WithHeaders(IReadOnlyList<KeyValuePair<string, byte[]?>> headers) =>
        new(MaybeKey, MaybeValue, TimestampMs, headers);

    internal Record<TKey, TNewValue> With<TNewValue>(Maybe<TNewValue> value) =>
        new(MaybeKey, value, TimestampMs, Headers);

    internal Record<TKey, TNewValue> With<TNewValue>(Maybe<TNewValue> value, long timestampMs) =>
        new(MaybeKey, value, timestampMs, Headers);
}

/// <summary>An optional value. It represents a null key or value of Kafka, even for value types.</summary>
internal readonly struct Maybe<T>(T value)
{
    public readonly T Value = value;
    public readonly bool Has = true;
}

internal static class Maybe
{
    public static Maybe<T> Of<T>(T? value) => value is null ? default : new Maybe<T>(value);
}

/// <summary>A value with its timestamp, or none.</summary>
internal readonly struct Stamped<T>(Maybe<T> maybe, long timestampMs)
{
    public readonly Maybe<T> Maybe = maybe;
    public readonly long TimestampMs = timestampMs;

    public bool Has => Maybe.Has;

    public T Value => Maybe.Value;
}

/// <summary>A change of one key in a table.</summary>
/// <param name="old">The old value. Also none if no downstream step needs it.</param>
/// <param name="isLatest">False if a versioned table already has a later value for the key.</param>
internal readonly struct Change<T>(Maybe<T> @new, Maybe<T> old, bool isLatest = true)
{
    public readonly Maybe<T> New = @new;
    public readonly Maybe<T> Old = old;
    public readonly bool IsLatest = isLatest;
}
