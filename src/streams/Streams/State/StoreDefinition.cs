namespace Milena.Streams;

/// <summary>The definition of a state store. Each task creates its own store from it.</summary>
internal abstract class StoreDefinition(string name)
{
    public string Name => name;

    /// <summary>The key serde, used to find a key's partition; null for a store that cannot be queried.</summary>
    public object? Keys { get; init; }

    /// <summary>Whether the store has a changelog topic.</summary>
    public bool IsLogged { get; init; } = true;

    /// <summary>Whether each instance of the application has a full copy of the store.</summary>
    public bool IsGlobal { get; init; }

    /// <summary>How long entries are kept; null for ever.</summary>
    public TimeSpan? Retention { get; init; }

    /// <summary>For a table with windows: how long after its end a window is closed.</summary>
    public TimeSpan? ClosesAfter { get; init; }

    /// <summary>For a suppression buffer: whether changes are held until their windows close.</summary>
    public bool AwaitsWindows { get; init; }

    /// <summary>Whether the store belongs to the step that generates a relation's watermark.</summary>
    public bool HasWatermark { get; init; }

    /// <summary>Whether its step closes windows or expires entries as stream time advances.</summary>
    public bool DependsOnStreamTime =>
        Retention is not null || ClosesAfter is not null || AwaitsWindows || HasWatermark;

    /// <summary>Settings of the changelog topic, besides those that follow from the kind of store.</summary>
    public IReadOnlyDictionary<string, string> TopicSettings { get; init; } = new Dictionary<string, string>();

    /// <summary>
    /// Whether the application deletes expired entries from the changelog. The topic settings may leave that to the
    /// brokers instead.
    /// </summary>
    public bool IsPurged
    {
        get
        {
            if (!IsLogged || Retention is null || TopicSettings.ContainsKey("retention.ms"))
            {
                return false;
            }

            var cleanupPolicy = TopicSettings.GetValueOrDefault("cleanup.policy", "delete");
            return cleanupPolicy.Contains("delete", StringComparison.Ordinal);
        }
    }

    public abstract IManagedStore Create(TaskContext context, Changelog? changelog);
}

internal sealed class StoreDefinition<TStore>(string name, Func<string, TaskContext, Changelog?, TStore> create)
    : StoreDefinition(name)
    where TStore : IManagedStore
{
    public override IManagedStore Create(TaskContext context, Changelog? changelog) => create(Name, context, changelog);
}
