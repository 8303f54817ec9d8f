namespace Milena.Client;

/// <summary>The kind of resource that has settings, with Kafka's numeric values.</summary>
public enum ConfigResourceType : sbyte
{
    /// <summary>A topic, by its name.</summary>
    Topic = 2,

    /// <summary>A broker by its id, or all brokers by an empty name.</summary>
    Broker = 4,

    /// <summary>The log levels of a broker, by its id.</summary>
    BrokerLogger = 8,

    /// <summary>A subscription to the metrics of clients, by its name.</summary>
    ClientMetrics = 16,

    /// <summary>A group, by its id.</summary>
    Group = 32,
}

/// <summary>Something that has settings.</summary>
public readonly record struct ConfigResource(ConfigResourceType Type, string Name)
{
    /// <summary>The settings that apply to all brokers unless one has its own.</summary>
    public static ConfigResource AllBrokers { get; } = new(ConfigResourceType.Broker, "");

    /// <summary>The settings of a topic.</summary>
    public static ConfigResource Topic(string name) => new(ConfigResourceType.Topic, name);

    /// <summary>The settings of one broker.</summary>
    public static ConfigResource Broker(int id) => new(ConfigResourceType.Broker, $"{id}");

    /// <summary>The levels at which a broker logs, by the names of its loggers.</summary>
    public static ConfigResource BrokerLogger(int id) => new(ConfigResourceType.BrokerLogger, $"{id}");

    /// <summary>The settings of a group.</summary>
    public static ConfigResource Group(string id) => new(ConfigResourceType.Group, id);

    /// <summary>A subscription to the metrics of clients (KIP-714).</summary>
    public static ConfigResource ClientMetrics(string subscription) =>
        new(ConfigResourceType.ClientMetrics, subscription);

    /// <summary>The only broker that can respond for this resource; null if any broker can.</summary>
    internal int? BrokerId
    {
        get
        {
            if (Type is not (ConfigResourceType.Broker or ConfigResourceType.BrokerLogger))
            {
                return null;
            }

            return int.TryParse(Name, out var id) ? id : null;
        }
    }

    /// <summary>Names the resource for messages.</summary>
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
    /// <summary>The broker did not report the source.</summary>
    Unknown = -1,

    /// <summary>Set for the topic.</summary>
    Topic = 1,

    /// <summary>Set for one broker while it runs.</summary>
    Broker = 2,

    /// <summary>Set for all brokers while they run.</summary>
    AllBrokers = 3,

    /// <summary>From the configuration that the broker has started with.</summary>
    StartOfBroker = 4,

    /// <summary>Not set anywhere.</summary>
    Default = 5,

    /// <summary>A log level that was set while the broker runs.</summary>
    BrokerLogger = 6,

    /// <summary>Set for a subscription to the metrics of clients.</summary>
    ClientMetrics = 7,

    /// <summary>Set for the group.</summary>
    Group = 8,
}

/// <summary>The type of a setting's value, with Kafka's numeric values.</summary>
public enum ConfigType : sbyte
{
    /// <summary>The broker did not report the type.</summary>
    Unknown = 0,

    /// <summary><c>true</c> or <c>false</c>.</summary>
    Boolean = 1,

    /// <summary>Any text.</summary>
    String = 2,

    /// <summary>A whole number of 32 bits.</summary>
    Int = 3,

    /// <summary>A whole number of 16 bits.</summary>
    Short = 4,

    /// <summary>A whole number of 64 bits.</summary>
    Long = 5,

    /// <summary>A floating-point number.</summary>
    Double = 6,

    /// <summary>Values that are separated by commas.</summary>
    List = 7,

    /// <summary>The name of a Java class.</summary>
    Class = 8,

    /// <summary>A secret, which brokers do not give back.</summary>
    Password = 9,
}

/// <summary>A setting, the value in force, and its source.</summary>
/// <param name="Value">Null if the setting has none, or is a secret.</param>
/// <param name="IsReadOnly">Whether it takes effect only when a broker starts.</param>
/// <param name="Synonyms">All layers that have a value, in order of precedence; empty unless requested.</param>
/// <param name="Documentation">Null if it was not requested.</param>
public sealed record ConfigEntry(
    string Name,
    string? Value,
    ConfigSource Source,
    ConfigType Type,
    bool IsReadOnly,
    bool IsSensitive,
    IReadOnlyList<ConfigSynonym> Synonyms,
    string? Documentation)
{
    /// <summary>Whether the value is the default.</summary>
    public bool IsDefault => Source == ConfigSource.Default;
}

/// <summary>The value that one layer has for a setting, under the name that the setting has there.</summary>
public sealed record ConfigSynonym(string Name, string? Value, ConfigSource Source);

/// <summary>A change of one setting. The others of its resource stay as they are.</summary>
public sealed record ConfigChange
{
    // The operation codes of IncrementalAlterConfigs.
    private const sbyte SetOperation = 0;
    private const sbyte DeleteOperation = 1;
    private const sbyte AppendOperation = 2;
    private const sbyte SubtractOperation = 3;

    private ConfigChange(string name, sbyte operation, string? value)
    {
        Name = name;
        Operation = operation;
        Value = value;
    }

    /// <summary>The setting's name.</summary>
    public string Name { get; }

    /// <summary>The value to set, add or remove; null if the setting is deleted.</summary>
    public string? Value { get; }

    internal sbyte Operation { get; }

    /// <summary>Gives a setting a value.</summary>
    public static ConfigChange Set(string name, string value) => new(name, SetOperation, value);

    /// <summary>Removes the value, so that the value of the next layer applies.</summary>
    public static ConfigChange Reset(string name) => new(name, DeleteOperation, null);

    /// <summary>Adds comma-separated entries to a list, except those that it already has.</summary>
    public static ConfigChange Append(string name, string values) => new(name, AppendOperation, values);

    /// <summary>Takes entries out of a list.</summary>
    public static ConfigChange Subtract(string name, string values) => new(name, SubtractOperation, values);
}
