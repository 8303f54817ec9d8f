using Milena.Connect.Api;
using Milena.Schemas.Serdes;

namespace Milena.Connect.Runtime;

/// <summary>The settings common to all schema registry converters. They have the same names as Confluent's.</summary>
internal sealed class RegistrySettings
{
    private const string Url = "schema.registry.url";
    private const string AutoRegisterName = "auto.register.schemas";
    private const string UseLatestName = "use.latest.version";
    private const string NormalizeName = "normalize.schemas";
    private const string KeyStrategy = "key.subject.name.strategy";
    private const string ValueStrategy = "value.subject.name.strategy";
    private const string Credentials = "basic.auth.credentials.source";
    private const string User = "basic.auth.user.info";
    private const string Token = "bearer.auth.token";
    private const string CacheName = "schemas.cache.config";

    private const string TopicNameStrategy = "TopicNameStrategy";
    private const string RecordNameStrategy = "RecordNameStrategy";
    private const string TopicRecordNameStrategy = "TopicRecordNameStrategy";

    private readonly string _strategy;
    private readonly bool _isKey;

    public RegistrySettings(ConfigValues config, bool isKey)
    {
        _isKey = isKey;
        var strategy = config.GetString(isKey ? KeyStrategy : ValueStrategy);
        _strategy = strategy[(strategy.LastIndexOf('.') + 1)..];
        AutoRegister = config.GetBoolean(AutoRegisterName);
        UseLatest = config.GetBoolean(UseLatestName);
        Normalize = config.GetBoolean(NormalizeName);
        CacheSize = Math.Max(JsonConverter.MinCacheSize, config.GetInt(CacheName));
        if (config.Find(Url) is { Length: > 0 } urls)
        {
            try
            {
                var options = new SchemaRegistryOptions
                {
                    BasicAuth = NullIfEmpty(config.Find(User)),
                    BearerToken = NullIfEmpty(config.Find(Token)),
                };
                ConfiguredClient = new SchemaRegistryClient(urls, options);
            }
            catch (Exception e) when (e is ArgumentException or UriFormatException)
            {
                throw new ConfigException(Url, urls, e.Message);
            }
        }
    }

    public bool AutoRegister { get; }

    public bool UseLatest { get; }

    public bool Normalize { get; }

    public int CacheSize { get; }

    /// <summary>A client for <c>schema.registry.url</c>; null if that setting is empty.</summary>
    public SchemaRegistryClient? ConfiguredClient { get; }

    public static IEnumerable<ConfigKey> Keys =>
    [
        new(Url, ConfigType.String, "Comma-separated URLs of the schema registry. Without it, the worker's own is used.")
        {
            Default = "", Importance = ConfigImportance.High
        },
        new(AutoRegisterName, ConfigType.Boolean, "Whether schemas that the registry does not have are registered.")
        {
            Default = "true",
        },
        new(UseLatestName, ConfigType.Boolean, "Whether data is written with the newest schema of its subject.")
        {
            Default = "false", Importance = ConfigImportance.Low
        },
        new(NormalizeName, ConfigType.Boolean, "Whether the registry ignores differences in the order of what has none.") { Default = "false" },
        DefineStrategySetting(KeyStrategy, "keys"),
        DefineStrategySetting(ValueStrategy, "values"),
        new(Credentials, ConfigType.String, "Where the user and the password for the registry stand: URL, or USER_INFO for the next setting.")
        {
            Default = "URL", AllowedValues = ["URL", "USER_INFO"]
        },
        new(User, ConfigType.Password, "The user and the password for the registry, as user:password.")
        {
            Default = "",
        },
        new(Token, ConfigType.Password, "The token that the registry is sent.") { Default = "" },
        new(CacheName, ConfigType.Int, "How many schemas are remembered.")
        {
            Default = "1000",
            Importance = ConfigImportance.Low,
            FindProblem = value => (int)value < 1 ? "Write a number of at least 1" : null
        },
    ];

    /// <summary>Keeps a connector from sending its worker's credentials to a registry of its own choice.</summary>
    /// <param name="converter">Such as <c>value.converter</c>.</param>
    /// <exception cref="ConfigException">The connector has another URL, and inherits the credentials.</exception>
    public static void CheckInheritedCredentials(
        string converter, IReadOnlyDictionary<string, string?> connector, IReadOnlyDictionary<string, string?> worker)
    {
        var urlSetting = $"{converter}.{Url}";
        var url = connector.GetValueOrDefault(urlSetting);
        var inheritsSettings = connector.GetValueOrDefault(converter) is null;
        if (!inheritsSettings || string.IsNullOrEmpty(url) || url == worker.GetValueOrDefault(urlSetting))
        {
            return;
        }

        foreach (var secret in new[] { $"{converter}.{User}", $"{converter}.{Token}" })
        {
            if (!string.IsNullOrEmpty(worker.GetValueOrDefault(secret)) && !connector.ContainsKey(secret))
            {
                throw new ConfigException(
                    $"{urlSetting} would get the worker's {secret}. Set that too, to an empty text if none is needed.");
            }
        }
    }

    /// <param name="name">The name of the record or message; null if the schema has none.</param>
    /// <exception cref="DataException">The strategy needs a name.</exception>
    public string GetSubject(string topic, string? name) => _strategy switch
    {
        TopicNameStrategy when _isKey => $"{topic}-key",
        TopicNameStrategy => $"{topic}-value",
        _ when name is null =>
            throw new DataException($"The subject of a schema without a name cannot be found by {_strategy}."),
        RecordNameStrategy => name,
        _ => $"{topic}-{name}",
    };

    private static string? NullIfEmpty(string? text) => string.IsNullOrEmpty(text) ? null : text;

    private static ConfigKey DefineStrategySetting(string name, string recordPart) =>
        new(name, ConfigType.Class, $"How the subject of {recordPart} is called: after the topic, the record, or both.")
        {
            Default = $"io.confluent.kafka.serializers.subject.{TopicNameStrategy}",
            FindProblem = FindStrategyProblem,
        };

    private static string? FindStrategyProblem(object className)
    {
        var simpleName = ((string)className).Split('.')[^1];
        if (simpleName is TopicNameStrategy or RecordNameStrategy or TopicRecordNameStrategy)
        {
            return null;
        }

        return $"It must be one of: {TopicNameStrategy}, {RecordNameStrategy}, {TopicRecordNameStrategy}";
    }
}
