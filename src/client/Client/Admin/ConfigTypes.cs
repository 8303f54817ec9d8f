namespace Milena.Client;

/// <summary>The kind of resource that has settings, with Kafka's numeric values.</summary>
public enum ConfigResourceType : sbyte
{
    Topic = 2,
    Broker = 4,
    BrokerLogger = 8,
    ClientMetrics = 16,
    Group = 32,
}

/// <summary>Something that has settings.</summary>
public readonly record struct ConfigResource(ConfigResourceType Type, string Name)
{
    /// <summary>The settings that apply to all brokers unless one has its own.</summary>
    public static ConfigResource AllBrokers { get; } = new(ConfigResourceType.Broker, "");

    public static ConfigResource Topic(string name) => new(ConfigResourceType.Topic, name);

    public static ConfigResource Broker(int id) => new(ConfigResourceType.Broker, $"{id}");

    /// <summary>The levels at which a broker logs, by the names of its loggers.</summary>
    public static ConfigResource BrokerLogger(int id) => new(ConfigResourceType.BrokerLogger, $"{id}");

    public static ConfigResource Group(string id) => new(ConfigResourceType.Group, id);

    /// <summary>A subscription to the metrics of clients (KIP-714).</summary>
    public static ConfigResource ClientMetrics(string subscription) => new(ConfigResourceType.ClientMetrics, subscription);

    /// <summary>The only broker that can answer for this resource; null if any broker can.</summary>
    internal int? BrokerId => Type is ConfigResourceType.Broker or ConfigResourceType.BrokerLogger && int.TryParse(Name, out var id) ? id : null;

    public override string ToString() => Type switch
    {
        ConfigResourceType.Topic => $"the topic '{Name}'",
        ConfigResourceType.Broker when Name.Length == 0 => "all brokers",
        ConfigResourceType.Broker => $"broker {Name}",
        ConfigResourceType.BrokerLogger => $"the loggers of broker {Name}",
        ConfigResourceType.ClientMetrics => $"the metrics subscription '{Name}'",
        ConfigResourceType.Group => $"the group '{Name}'",
        _ => $"{Type} '{Name}'",
    };
}

/// <summary>The layer that a setting's value comes from, with Kafka's numeric values.</summary>
public enum ConfigSource : sbyte
{
    Unknown = -1,
    Topic = 1,
    Broker = 2,
    AllBrokers = 3,
    StartOfBroker = 4,
    Default = 5,
    BrokerLogger = 6,
    ClientMetrics = 7,
    Group = 8,
}

/// <summary>The type of a setting's value, with Kafka's numeric values.</summary>
public enum ConfigType : sbyte
{
    Unknown = 0,
    Boolean = 1,
    String = 2,
    Int = 3,
    Short = 4,
    Long = 5,
    Double = 6,
    List = 7,
    Class = 8,
    Password = 9,
}

/// <param name="Value">Null if the setting has none, or is a secret.</param>
/// <param name="IsReadOnly">Whether it takes effect only when a broker starts.</param>
/// <param name="Synonyms">All layers that have a value, in order of precedence; empty unless requested.</param>
/// <param name="Documentation">Null if it was not requested.</param>
public sealed record ConfigEntry(
    string Name, string? Value, ConfigSource Source, ConfigType Type, bool IsReadOnly, bool IsSensitive, IReadOnlyList<ConfigSynonym> Synonyms,
    string? Documentation)
{
    /// <summary>Whether the value is the default.</summary>
    public bool IsDefault => Source == ConfigSource.Default;
}

public sealed record ConfigSynonym(string Name, string? Value, ConfigSource Source);

/// <summary>A change of one setting. The others of its resource stay as they are.</summary>
public sealed record ConfigChange
{
    private ConfigChange(string name, sbyte operation, string? value) => (Name, Operation, Value) = (name, operation, value);

    public string Name { get; }

    public string? Value { get; }

    internal sbyte Operation { get; }

    public static ConfigChange Set(string name, string value) => new(name, 0, value);

    /// <summary>Removes the value, so that the value of the next layer applies.</summary>
    public static ConfigChange Reset(string name) => new(name, 1, null);

    /// <summary>Adds comma-separated entries to a list, except those that it already has.</summary>
    public static ConfigChange Append(string name, string values) => new(name, 2, values);

    /// <summary>Takes entries out of a list.</summary>
    public static ConfigChange Subtract(string name, string values) => new(name, 3, values);
}
