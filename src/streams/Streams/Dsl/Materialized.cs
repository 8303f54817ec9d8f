using Milena.Client;

namespace Milena.Streams;

/// <summary>How a table stores its entries. A string converts implicitly, and names the store.</summary>
/// <remarks>
/// The names are those of Kafka Streams. A named store can be queried, and keeps its changelog topic when the topology
/// changes.
/// </remarks>
public sealed record Materialized<TKey, TValue>
{
    /// <summary>Null for a generated name.</summary>
    public string? Name { get; init; }

    /// <summary>The key serde; null to use the table's key serde.</summary>
    public ISerde<TKey>? Keys { get; init; }

    /// <summary>The value serde; null to use the table's value serde.</summary>
    public ISerde<TValue>? Values { get; init; }

    /// <summary>
    /// Whether the store has a changelog topic. Without one, a task that moves starts with an empty store.
    /// </summary>
    public bool IsLogged { get; init; } = true;

    /// <summary>Settings of the changelog topic, such as <c>min.insync.replicas</c>.</summary>
    public IReadOnlyDictionary<string, string> TopicSettings { get; init; } = new Dictionary<string, string>();

    /// <summary>
    /// How long windows are kept. Null for as long as they accept records, which is also the minimum.
    /// </summary>
    public TimeSpan? Retention { get; init; }

    /// <summary>
    /// How long replaced values are kept, so that joins and queries can look up the value at an earlier time; null to
    /// keep only the latest value.
    /// </summary>
    /// <remarks>Records that are older than the history are dropped. Only for tables without windows.</remarks>
    public TimeSpan? History { get; init; }

    /// <summary>
    /// Opens a custom store for each task, in place of the built-in store. The function receives the store's name
    /// combined with the task's id. It must return an empty map, which is then restored from the changelog. Only for
    /// tables without windows and without a history.
    /// </summary>
    /// <remarks>
    /// A value in the map begins with its timestamp: 8 bytes, big-endian, in milliseconds. The map is disposed when its
    /// task ends.
    /// </remarks>
    public Func<string, IDiskMap>? OwnStore { get; init; }

    /// <summary>A store with this name and the default settings.</summary>
    public static implicit operator Materialized<TKey, TValue>(string name) => new() { Name = name };

    /// <summary>A store with this name, for languages without implicit conversions.</summary>
    public static Materialized<TKey, TValue> FromString(string name) => name;
}
