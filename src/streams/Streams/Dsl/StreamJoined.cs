using Milena.Client;

namespace Milena.Streams;

/// <summary>
/// How a join of two streams stores their records. A string converts implicitly, and is the prefix of the store names.
/// </summary>
public sealed record StreamJoined<TKey, TValue, TOther>
{
    /// <summary>Null for generated names.</summary>
    public string? StoreName { get; init; }

    /// <summary>The format of the keys; null for that of the stream.</summary>
    public ISerde<TKey>? Keys { get; init; }

    /// <summary>The format of the values; null for that of the stream.</summary>
    public ISerde<TValue>? Values { get; init; }

    /// <summary>The format of the other stream's values; null for that of the stream.</summary>
    public ISerde<TOther>? OtherValues { get; init; }

    /// <summary>
    /// Whether the stores have changelog topics. Without them, a task that moves loses the records that wait for
    /// partners.
    /// </summary>
    public bool IsLogged { get; init; } = true;

    /// <summary>Settings of the changelog topics, such as <c>min.insync.replicas</c>.</summary>
    public IReadOnlyDictionary<string, string> TopicSettings { get; init; } = new Dictionary<string, string>();

    /// <summary>
    /// Whether both sides of a stream's inner join with itself use one store and one changelog
    /// (<c>single.store.self.join</c>). The results are the same. It may be turned on for an application that has run,
    /// but not off again: the second store would lack the records in between.
    /// </summary>
    public bool HasOneStore { get; init; }

    /// <summary>A join whose stores are named after this, with the default settings.</summary>
    public static implicit operator StreamJoined<TKey, TValue, TOther>(string storeName) =>
        new() { StoreName = storeName };

    /// <summary>A join whose stores are named after this, for languages without implicit conversions.</summary>
    public static StreamJoined<TKey, TValue, TOther> FromString(string storeName) => storeName;
}
