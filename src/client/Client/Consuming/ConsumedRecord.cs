using System.Text;
using Milena.Model;

namespace Milena.Client;

/// <summary>One record as it was read.</summary>
public sealed record ConsumedRecord<TKey, TValue>(
    string Topic, int Partition, long Offset, DateTimeOffset Timestamp, TKey? Key, TValue? Value,
    IReadOnlyList<KeyValuePair<string, byte[]?>> Headers)
{
    // These override the null checks of Key and Value, and are set only where they differ from them. So a consumed
    // record equals one that is constructed from the same parts.
    private readonly bool? _hasKey;
    private readonly bool? _hasValue;

    /// <summary>The type's default where <see cref="HasKey"/> is false.</summary>
    public TKey? Key
    {
        get;
        init
        {
            field = value;
            _hasKey = null;
        }
    } = Key;

    /// <summary>The type's default where <see cref="HasValue"/> is false.</summary>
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
    /// False for a record without a key, also where the type has no null. Unless it is set, whether the key is not
    /// null.
    /// </summary>
    public bool HasKey
    {
        get => _hasKey ?? Key is not null;
        init => _hasKey = GetOverride(value, implied: Key is not null);
    }

    /// <summary>
    /// False for a tombstone, also where the type has no null. Unless it is set, whether the value is not null.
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

    private static bool? GetOverride(bool value, bool implied) => value == implied ? null : value;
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
