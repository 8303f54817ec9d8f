using Milena.Client;

namespace Milena.Streams;

/// <summary>How a table keeps its entries. A text alone is the name of the store.</summary>
/// <remarks>Names are Kafka's; a store with a name can be queried, and keeps its topic when the topology changes.</remarks>
public sealed record Materialized<TKey, TValue>
{
    /// <summary>Null for a name that is made up.</summary>
    public string? Name { get; init; }

    /// <summary>The format of the keys; null for that of the table.</summary>
    public ISerde<TKey>? Keys { get; init; }

    /// <summary>The format of the values; null for that of the table.</summary>
    public ISerde<TValue>? Values { get; init; }

    /// <summary>Whether a topic keeps what the store holds. Without it, a task that moves begins with an empty store.</summary>
    public bool IsLogged { get; init; } = true;

    /// <summary>Settings of that topic, such as <c>min.insync.replicas</c>.</summary>
    public IReadOnlyDictionary<string, string> TopicSettings { get; init; } = new Dictionary<string, string>();

    /// <summary>How long windows are kept; null for as long as they take records. At least that.</summary>
    public TimeSpan? Retention { get; init; }

    /// <summary>How long values are known that others have replaced, so that joins and queries find what held at a time; null for the latest value alone.</summary>
    /// <remarks>Records that are older than this are left out. It is for tables without windows.</remarks>
    public TimeSpan? History { get; init; }

    public static implicit operator Materialized<TKey, TValue>(string name) => new() { Name = name };

    public static Materialized<TKey, TValue> FromString(string name) => name;
}
