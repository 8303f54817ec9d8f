using Milena.Client;

namespace Milena.Streams;

/// <summary>How a join of two streams keeps their records. A text alone begins the names of its stores.</summary>
public sealed record StreamJoined<TKey, TValue, TOther>
{
    /// <summary>Null for names that are made up.</summary>
    public string? StoreName { get; init; }

    /// <summary>The format of the keys; null for that of the stream.</summary>
    public ISerde<TKey>? Keys { get; init; }

    /// <summary>The format of the values; null for that of the stream.</summary>
    public ISerde<TValue>? Values { get; init; }

    /// <summary>The format of the other stream's values; null for that of the stream.</summary>
    public ISerde<TOther>? OtherValues { get; init; }

    /// <summary>Whether topics keep what the stores hold. Without it, a task that moves forgets the records that wait for partners.</summary>
    public bool IsLogged { get; init; } = true;

    /// <summary>Settings of those topics, such as <c>min.insync.replicas</c>.</summary>
    public IReadOnlyDictionary<string, string> TopicSettings { get; init; } = new Dictionary<string, string>();

    public static implicit operator StreamJoined<TKey, TValue, TOther>(string storeName) => new() { StoreName = storeName };

    public static StreamJoined<TKey, TValue, TOther> FromString(string storeName) => storeName;
}
