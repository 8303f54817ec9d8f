using System.Text;
using Milena.Model;

namespace Milena.Client;

/// <summary>One record as it was read.</summary>
public sealed record ConsumedRecord<TKey, TValue>(
    string Topic, int Partition, long Offset, DateTimeOffset Timestamp, TKey? Key, TValue? Value,
    IReadOnlyList<KeyValuePair<string, byte[]?>> Headers)
{
    // Explicit values of HasKey and HasValue. Each stays null unless it differs from the null check of Key or Value.
    // This keeps record equality: a consumed record equals one that is constructed from the same arguments.
    private readonly bool? _hasKey;
    private readonly bool? _hasValue;

    private readonly UncomparedFlag _mayBeAborted;

    /// <summary>The key, or the type's default value if <see cref="HasKey"/> is false.</summary>
    public TKey? Key
    {
        get;
        init
        {
            field = value;
            _hasKey = null;
        }
    } = Key;

    /// <summary>The value, or the type's default value if <see cref="HasValue"/> is false.</summary>
    public TValue? Value
    {
        get;
        init
        {
            field = value;
            _hasValue = null;
        }
    } = Value;

    /// <summary>
    /// Whether the record has a key. This also works for non-nullable key types. Defaults to <c>Key is not null</c>.
    /// </summary>
    public bool HasKey
    {
        get => _hasKey ?? Key is not null;
        init => _hasKey = GetOverride(value, implied: Key is not null);
    }

    /// <summary>
    /// False for a tombstone. This also works for non-nullable value types. Defaults to <c>Value is not null</c>.
    /// </summary>
    public bool HasValue
    {
        get => _hasValue ?? Value is not null;
        init => _hasValue = GetOverride(value, implied: Value is not null);
    }

    /// <summary>The topic and the partition as one value.</summary>
    public TopicPartition TopicPartition => new(Topic, Partition);

    /// <summary>The epoch of the leader that wrote it; -1 where unknown.</summary>
    public int LeaderEpoch { get; init; } = -1;

    /// <summary>How often a share group has delivered it, this time included; 0 outside of share groups.</summary>
    public int DeliveryCount { get; init; }

    /// <summary>Whether it is part of a transaction, and its consumer may read those that are aborted.</summary>
    internal bool MayBeAborted
    {
        get => _mayBeAborted.IsSet;
        init => _mayBeAborted = new UncomparedFlag(value);
    }

    private static bool? GetOverride(bool value, bool implied) => value == implied ? null : value;

    /// <summary>Keeps a record equal to itself as another consumer has read it.</summary>
    private readonly record struct UncomparedFlag(bool IsSet)
    {
        public bool Equals(UncomparedFlag other) => true;

        public override int GetHashCode() => 0;
    }
}

internal static class RecordHeaders
{
    public static IReadOnlyList<KeyValuePair<string, byte[]?>> CopyFrom(in RecordView record)
    {
        if (record.HeaderCount == 0)
        {
            return [];
        }

        var headers = new List<KeyValuePair<string, byte[]?>>(record.HeaderCount);
        var reader = record.Headers;
        while (reader.TryRead(out var key, out var hasValue, out var value))
        {
            headers.Add(new(Encoding.UTF8.GetString(key), hasValue ? value.ToArray() : null));
        }

        return headers;
    }
}
