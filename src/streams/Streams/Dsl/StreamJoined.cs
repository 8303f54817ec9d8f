using Milena.Client;

namespace Milena.Streams;

/// <summary>
/// How a join of two streams stores their records. A string converts implicitly, and is the prefix of the store names.
/// </summary>
public sealed record StreamJoined<TKey, TValue, TOther>
{
    /// <summary>Null for generated names.</summary>
    public string? StoreName { get; init; }

    /// <summary>The key serde; null to use this stream's key serde.</summary>
    public ISerde<TKey>? Keys { get; init; }

    /// <summary>The serde for this stream's values; null to use the serde that the stream already has.</summary>
    public ISerde<TValue>? Values { get; init; }

    /// <summary>The serde for the other stream's values; null to use the serde that it already has.</summary>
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
    /// (<c>single.store.self.join</c>). The results are the same. You can enable this for an existing application, but
    /// not disable it again: the second store would lack the records that were processed while it was enabled.
    /// </summary>
    public bool HasOneStore { get; init; }

    /// <summary>Creates the default settings with the given store name prefix.</summary>
    public static implicit operator StreamJoined<TKey, TValue, TOther>(string storeName) =>
        new() { StoreName = storeName };

    /// <summary>The same as the implicit conversion, for languages that do not support it.</summary>
    public static StreamJoined<TKey, TValue, TOther> FromString(string storeName) => storeName;
}
