namespace Milena.Connectors.Elasticsearch;

/// <summary>The settings of Aiven's connector for OpenSearch, and their translation to Confluent's names.</summary>
internal static class OpenSearchKeys
{
    public const string OnConflict = "behavior.on.version.conflict";
    public const string TlsPrefix = "connection.";
    private const string WriteMethod = "index.write.method";
    private const string IdStrategy = "key.ignore.id.strategy";
    private const string ByKey = "record.key";
    private const string Generated = "none";
    private const string ByOrigin = "topic.partition.offset";
    private const string Report = "report";
    private const string HasStreams = "data.stream.enabled";
    private const string StreamPrefix = "data.stream.prefix";
    private const string ResourceType = "existing.resource.type";
    private const string ResourceMap = "topic.to.existing.resource.mapping";
    private const string Timestamp = "@timestamp";
    private const string NoTemplate =
        "It is not supported: create the template yourself, or leave it out for one that is made";

    /// <summary>The settings that mean the same in both connectors.</summary>
    private static readonly string[] SharedKeys =
    [
        SinkKeys.Urls, SinkKeys.User, SinkKeys.Secret, SinkKeys.BatchSize, SinkKeys.InFlight, SinkKeys.Buffered,
        SinkKeys.Linger,
        SinkKeys.FlushTimeout, SinkKeys.Retries, SinkKeys.Backoff, SinkKeys.ConnectTimeout, SinkKeys.ReadTimeout,
        SinkKeys.IgnoreKey, SinkKeys.IgnoreKeyTopics, SinkKeys.IgnoreSchema, SinkKeys.IgnoreSchemaTopics,
        SinkKeys.CompactMaps, SinkKeys.DropInvalid,
        SinkKeys.OnNull,
    ];

    private static readonly Dictionary<string, string> DefaultOverrides =
        new() { [SinkKeys.FlushTimeout] = "10000", [SinkKeys.OnNull] = SinkKeys.Ignore };

    private static readonly Dictionary<string, string> ResourceTypes = new(StringComparer.OrdinalIgnoreCase)
    {
        ["index"] = "INDEX",
        ["data_stream"] = "DATASTREAM",
        ["index_alias"] = "ALIAS_INDEX",
        ["data_stream_alias"] = "ALIAS_DATASTREAM",
        ["none"] = SinkKeys.Disabled,
    };

    public static ConfigDefinition Definition { get; } =
    [
        .. SharedKeys.Select(GetSharedKey),
        .. SinkKeys.Definition.Where(key => key.Name.StartsWith(SinkKeys.TlsPrefix, StringComparison.Ordinal))
            .Select(key => key with { Name = TlsPrefix + key.Name[SinkKeys.TlsPrefix.Length..] }),
        new(WriteMethod, ConfigType.String, "insert replaces documents, upsert changes the fields that a record has.")
        {
            Default = "insert", Importance = ConfigImportance.Low, AllowedValues = ["insert", "upsert"]
        },
        new(IdStrategy, ConfigType.String, "Where ids come from when the key is ignored; none lets the server choose them.")
        {
            Default = ByOrigin, Importance = ConfigImportance.Low, AllowedValues = [Generated, ByKey, ByOrigin]
        },
        new(SinkKeys.OnMalformed, ConfigType.String, "What becomes of records whose document the server refuses.")
        {
            Default = SinkKeys.Fail,
            Importance = ConfigImportance.Low,
            AllowedValues = [SinkKeys.Ignore, SinkKeys.Warn, SinkKeys.Fail, Report]
        },
        new(OnConflict, ConfigType.String, "Records that come again or late change nothing, whatever this says.")
        {
            Default = SinkKeys.Fail,
            Importance = ConfigImportance.Low,
            AllowedValues = [SinkKeys.Ignore, SinkKeys.Warn, SinkKeys.Fail]
        },
        new(HasStreams, ConfigType.Boolean, "Write to data streams, and not to indices.") { Default = "false" },
        new(StreamPrefix, ConfigType.String, "What stands before the topic in a data stream's name."),
        new(SinkKeys.StreamTimestamp, ConfigType.String, "The field with a document's time. Documents without it get the record's.")
        {
            Default = Timestamp, AllowedValues = [Timestamp]
        },
        new(ResourceType, ConfigType.String, "What the names in topic.to.existing.resource.mapping stand for.")
        {
            Default = "none", Importance = ConfigImportance.Low, AllowedValues = [.. ResourceTypes.Keys]
        },
        new(ResourceMap, ConfigType.List, "Existing indices, data streams or aliases that topics go to: topic:name,topic:name.")
        {
            Default = "", Importance = ConfigImportance.Low
        },
        new("routing.type", ConfigType.String, "Documents are always routed by their id.")
        {
            Default = "none", Importance = ConfigImportance.Low, AllowedValues = ["none"]
        },
        new("connection.trust.all.certificates", ConfigType.Boolean, "Name the trusted ones in connection.ssl.truststore.location.")
        {
            Default = "false", Importance = ConfigImportance.Low,
            FindProblem = value =>
                (bool)value ? "It is not supported: name the trusted ones in connection.ssl.truststore.location" : null
        },
        new("data.streams.existing.index.template.name", ConfigType.String, NoTemplate)
        {
            Importance = ConfigImportance.Low, FindProblem = _ => NoTemplate
        },
        new("aws.region", ConfigType.String, "Signatures for AWS are not supported.")
        {
            Importance = ConfigImportance.Low,
            FindProblem = _ => "Signatures for AWS are not supported: authenticate with a name and a password"
        },
    ];

    /// <exception cref="ConfigException">Settings do not go together.</exception>
    public static (ConfigValues Config, Targets Targets) Read(ConfigValues config)
    {
        var settings = config.Settings.Where(setting => SinkKeys.Definition.Find(setting.Key) is null).ToDictionary();
        foreach (var name in SharedKeys)
        {
            settings[name] = config.Find(name);
        }

        var tls = config.Settings.Where(setting => setting.Key.StartsWith($"{TlsPrefix}ssl.", StringComparison.Ordinal))
            .ToList();
        foreach (var (name, value) in tls)
        {
            settings[SinkKeys.TlsPrefix + name[TlsPrefix.Length..]] = value;
        }

        settings[SinkKeys.Protocol] = tls.Count > 0 ? SinkKeys.Ssl : "PLAINTEXT";
        settings[SinkKeys.WriteMethod] = config.GetString(WriteMethod);
        var behavior = config.GetString(SinkKeys.OnMalformed);
        var isReport = behavior.Equals(Report, StringComparison.OrdinalIgnoreCase);
        settings[SinkKeys.OnMalformed] = isReport ? SinkKeys.Ignore : behavior;
        switch (config.GetString(IdStrategy).ToLowerInvariant())
        {
            case ByKey:
                settings[SinkKeys.IgnoreKey] = "false";
                settings[SinkKeys.IgnoreKeyTopics] = "";
                break;
            case Generated when config.GetList(SinkKeys.IgnoreKeyTopics).Count > 0:
                throw new ConfigException(
                    IdStrategy, Generated,
                    $"It is supported for all topics together: set {SinkKeys.IgnoreKey}=true, and not {SinkKeys.IgnoreKeyTopics}");
            case Generated:
                settings[SinkKeys.GeneratedIds] = config.Find(SinkKeys.IgnoreKey);
                break;
        }

        settings[SinkKeys.ResourceUsage] = ResourceTypes[config.GetString(ResourceType)];
        settings[SinkKeys.ResourceMap] = config.Find(ResourceMap);
        // The empty second entry falls back to the record's timestamp if the field is missing.
        settings[SinkKeys.StreamTimestamp] = $"{Timestamp},";
        var translated = SinkKeys.Definition.Parse(settings);
        if (!config.GetBoolean(HasStreams))
        {
            return (translated, new Targets(translated));
        }

        var streamPrefix = config.Find(StreamPrefix) is { Length: > 0 } prefix ? $"{prefix}-" : "";
        return (translated, new Targets(streamPrefix));
    }

    private static ConfigKey GetSharedKey(string name)
    {
        var key = SinkKeys.Definition.Find(name)!;
        return DefaultOverrides.TryGetValue(key.Name, out var value) ? key with { Default = value } : key;
    }
}
