using Milena.Connect.Common;

namespace Milena.Connectors.Elasticsearch;

/// <summary>Settings that do not go together.</summary>
internal static class SinkProblems
{
    public static IEnumerable<ConfigProblem> Of(ConfigValues config)
    {
        var usesResources = !Is(config, SinkKeys.ResourceUsage, SinkKeys.Disabled);
        var isStream = !Is(config, SinkKeys.StreamType, SinkKeys.None);
        if (usesResources)
        {
            isStream = config.GetString(SinkKeys.ResourceUsage).EndsWith("DATASTREAM", StringComparison.OrdinalIgnoreCase);
        }

        var hasResourceMap = config.GetList(SinkKeys.ResourceMap).Count > 0;
        var hasTlsSettings = config.Settings.Any(
            setting => setting.Key.StartsWith(SinkKeys.TlsPrefix, StringComparison.Ordinal) && setting.Value?.Length > 0);
        return
        [
            .. Both(config, SinkKeys.User, SinkKeys.Secret),
            .. Both(config, SinkKeys.ProxyUser, SinkKeys.ProxySecret),
            .. When(
                Has(config, SinkKeys.ProxyUser) && !Has(config, SinkKeys.ProxyHost), SinkKeys.ProxyHost,
                $"It must be set to use {SinkKeys.ProxyUser}."),
            .. When(
                Is(config, SinkKeys.StreamType, SinkKeys.None) == Has(config, SinkKeys.StreamDataset), SinkKeys.StreamDataset,
                $"{SinkKeys.StreamType} and {SinkKeys.StreamDataset} go together: set both or neither."),
            .. When(
                usesResources != hasResourceMap, SinkKeys.ResourceMap,
                $"{SinkKeys.ResourceUsage} and {SinkKeys.ResourceMap} go together: set both or neither."),
            .. When(
                usesResources && Has(config, SinkKeys.StreamDataset), SinkKeys.StreamDataset,
                $"It has no meaning beside {SinkKeys.ResourceMap}, which names the data streams."),
            .. When(
                !isStream && config.GetList(SinkKeys.StreamTimestamp).Count > 0, SinkKeys.StreamTimestamp,
                "Only documents of data streams get a time."),
            .. When(
                isStream && Is(config, SinkKeys.WriteMethod, SinkKeys.Upsert), SinkKeys.WriteMethod,
                "Documents of data streams cannot be changed: it must be INSERT."),
            .. When(isStream && Is(config, SinkKeys.OnNull, SinkKeys.Delete), SinkKeys.OnNull, "Documents of data streams cannot be deleted."),
            .. When(
                config.GetBoolean(SinkKeys.IgnoreKey) && config.GetList(SinkKeys.IgnoreKeyTopics).Count > 0, SinkKeys.IgnoreKeyTopics,
                $"It has no meaning beside {SinkKeys.IgnoreKey}=true, which is for all topics."),
            .. When(
                config.GetBoolean(SinkKeys.IgnoreSchema) && config.GetList(SinkKeys.IgnoreSchemaTopics).Count > 0, SinkKeys.IgnoreSchemaTopics,
                $"It has no meaning beside {SinkKeys.IgnoreSchema}=true, which is for all topics."),
            .. When(
                config.GetLong(SinkKeys.Linger) > config.GetLong(SinkKeys.FlushTimeout), SinkKeys.Linger,
                $"It must not be larger than {SinkKeys.FlushTimeout}."),
            .. When(
                config.GetLong(SinkKeys.Buffered) < config.GetLong(SinkKeys.BatchSize) * config.GetLong(SinkKeys.InFlight), SinkKeys.Buffered,
                $"It must be at least {SinkKeys.BatchSize} times {SinkKeys.InFlight}."),
            .. When(
                hasTlsSettings && !Is(config, SinkKeys.Protocol, SinkKeys.Ssl),
                SinkKeys.Protocol,
                $"It must be {SinkKeys.Ssl} for the settings that begin with {SinkKeys.TlsPrefix}."),
            .. ConfigChecks.ProblemsOf(SinkKeys.ResourceMap, () => CheckTopics(config, Targets.MapOf(config))),
            .. ConfigChecks.ProblemsOf(SinkKeys.Protocol, () => SearchServer.TlsOf(config)),
        ];
    }

    private static void CheckTopics(ConfigValues config, IReadOnlyDictionary<string, string> targets)
    {
        var topics = (config.Settings.GetValueOrDefault("topics") ?? "")
            .Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
        if (targets.Count > 0 && topics.FirstOrDefault(topic => !targets.ContainsKey(topic)) is { } missing)
        {
            throw new ConfigException($"{SinkKeys.ResourceMap} names nothing for the topic '{missing}'.");
        }
    }

    private static bool Has(ConfigValues config, string name) => config.Find(name) is { Length: > 0 };

    private static bool Is(ConfigValues config, string name, string value) =>
        config.GetString(name).Equals(value, StringComparison.OrdinalIgnoreCase);

    private static ConfigProblem[] When(bool isWrong, string name, string problem) => isWrong ? [new ConfigProblem(name, problem)] : [];

    private static ConfigProblem[] Both(ConfigValues config, string user, string secret)
    {
        var hasUser = Has(config, user);
        var missingKey = hasUser ? secret : user;
        return When(hasUser != Has(config, secret), missingKey, $"{user} and {secret} go together: set both or neither.");
    }
}
