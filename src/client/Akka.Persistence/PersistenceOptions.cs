using Milena.Akka.Persistence.Storage;
using Milena.Client;

namespace Milena.Akka.Persistence;

/// <summary>
/// Where events and snapshots are kept, and in which format. Names in parentheses are the keys in
/// <c>milena.persistence</c>.
/// </summary>
public sealed class PersistenceOptions
{
    private readonly Dictionary<string, NamedType> _byName = [];
    private readonly Dictionary<Type, NamedType> _byType = [];
    private bool? _akkaSerialization;

    internal PersistenceOptions(StoreWarnings warnings) => Warnings = warnings;

    /// <summary>The partitions of a topic that is created. They cannot be changed later (<c>partitions</c>).</summary>
    public int Partitions { get; set; } = 8;

    /// <summary>
    /// The replicas of a topic that is created; null for three, or as many as there are brokers
    /// (<c>replication-factor</c>).
    /// </summary>
    public int? ReplicationFactor { get; set; }

    /// <summary>
    /// How many snapshots of one persistence id are kept. Saving one more deletes the oldest (<c>max-snapshots</c>).
    /// </summary>
    public int MaxSnapshots { get; set; } = 100;

    /// <summary>How often a live query by persistence id asks for new events (<c>refresh-interval</c>).</summary>
    public TimeSpan RefreshInterval { get; set; } = TimeSpan.FromMilliseconds(250);

    /// <summary>
    /// Whether Akka's serializers write and read the types that were not added here (<c>akka-serialization</c>).
    /// While it is unset, they take only bound types. If it is true, Akka's default serializer creates any type that a
    /// record names.
    /// </summary>
    public bool AkkaSerialization
    {
        get => _akkaSerialization ?? true;
        set => _akkaSerialization = value;
    }

    /// <summary>
    /// Whether an actor without a snapshot recovers after a restore or forced cutover, although its deletion mark
    /// does not say whether a snapshot had replaced the deleted events. Set it if no lost snapshot had
    /// (<c>trust-old-deletions</c>).
    /// </summary>
    public bool TrustOldDeletions { get; set; }

    /// <summary>
    /// Whether it is intended that an actor recovers as new after retention or DeleteRecords has removed all its
    /// events. Otherwise the log and the health check warn of it (<c>accept-removed-events</c>).
    /// </summary>
    public bool AcceptRemovedEvents { get; set; }

    /// <summary>
    /// Whether <c>DeleteMessages</c> may succeed although it only hides events, which stay in the topic. Otherwise it
    /// hides them and reports a failure (<c>soft-delete</c>).
    /// </summary>
    public bool SoftDelete { get; set; }

    /// <summary>Whether the application has left <see cref="AkkaSerialization"/> unset.</summary>
    internal bool IsAkkaSerializationImplicit => _akkaSerialization is null;

    internal StoreWarnings Warnings { get; }

    internal string Topic { get; set; } = "";

    /// <summary>Stores events or snapshots of a type as plain JSON (<c>json-types</c>).</summary>
    /// <typeparam name="T">
    /// An interface or abstract class stands for all its implementations in its assembly, each under its own name.
    /// </typeparam>
    /// <param name="name">Identifies the type in the topic. Null for the type's name without its namespace.</param>
    /// <exception cref="ArgumentException">The name or the type was added already.</exception>
    public PersistenceOptions AddJson<T>(string? name = null)
        where T : notnull
    {
        if (!typeof(T).IsAbstract || name is not null)
        {
            return AddJson(typeof(T), name ?? typeof(T).Name);
        }

        var types = typeof(T).Assembly.GetTypes()
            .Where(
                type => type is { IsAbstract: false, ContainsGenericParameters: false }
                    && type.IsAssignableTo(typeof(T)))
            .ToList();
        if (types.Count == 0)
        {
            throw new ArgumentException($"The assembly of {typeof(T)} has no implementation of it.");
        }

        types.ForEach(type => AddJson(type, type.Name));
        return this;
    }

    /// <summary>
    /// Stores events or snapshots of exactly this type with a serde, such as one of a schema registry.
    /// </summary>
    /// <param name="name">Identifies the type in the topic. Null for the type's name without its namespace.</param>
    /// <exception cref="ArgumentException">The name or the type was added already, or the type is abstract.</exception>
    public PersistenceOptions Add<T>(ISerde<T> serde, string? name = null)
        where T : notnull
    {
        var typeName = name ?? typeof(T).Name;
        return Add(typeof(T), typeName, () => new NamedType<T>(typeName, serde));
    }

    internal PersistenceOptions AddJson(Type type, string name) =>
        Add(type, name, () => NamedType.Json(type, name, Warnings));

    internal NamedType? Find(string name) => _byName.GetValueOrDefault(name);

    internal NamedType? Find(Type type) => _byType.GetValueOrDefault(type);

    private PersistenceOptions Add(Type type, string name, Func<NamedType> create)
    {
        if (type.IsAbstract)
        {
            throw new ArgumentException($"The name '{name}' needs a concrete type, and {type} is abstract.");
        }

        if (_byName.ContainsKey(name) || _byType.ContainsKey(type))
        {
            throw new ArgumentException($"{type} cannot be added as '{name}': the type or the name was added already.");
        }

        var namedType = create();
        _byType[type] = namedType;
        _byName[name] = namedType;
        return this;
    }
}
