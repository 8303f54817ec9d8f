using Milena.Connect.Common;

namespace Milena.Connectors.Elasticsearch;

/// <summary>Finds invalid combinations of settings.</summary>
internal static class SinkProblems
{
    public static IEnumerable<ConfigProblem> FindAll(ConfigValues config)
    {
        var usesResources = !HasValue(config, SinkKeys.ResourceUsage, SinkKeys.Disabled);
        var isStream = !HasValue(config, SinkKeys.StreamType, SinkKeys.None);
        if (usesResources)
        {
            isStream = config.GetString(SinkKeys.ResourceUsage)
                .EndsWith("DATASTREAM", StringComparison.OrdinalIgnoreCase);
        }

        var hasResourceMap = config.GetList(SinkKeys.ResourceMap).Count > 0;
        var hasTlsSettings = config.Settings.Any(
            setting =>
                setting.Key.StartsWith(SinkKeys.TlsPrefix, StringComparison.Ordinal) && setting.Value?.Length > 0);
        return
        [
            .. RequireBothOrNeither(config, SinkKeys.User, SinkKeys.Secret),
            .. RequireBothOrNeither(config, SinkKeys.ProxyUser, SinkKeys.ProxySecret),
            .. ReportIf(
                IsSet(config, SinkKeys.ProxyUser) && !IsSet(config, SinkKeys.ProxyHost), SinkKeys.ProxyHost,
                $"It must be set to use {SinkKeys.ProxyUser}."),
            .. ReportIf(
                HasValue(config, SinkKeys.StreamType, SinkKeys.None) == IsSet(config, SinkKeys.StreamDataset),
                SinkKeys.StreamDataset,
                $"{SinkKeys.StreamType} and {SinkKeys.StreamDataset} go together: set both or neither."),
            .. ReportIf(
                usesResources != hasResourceMap, SinkKeys.ResourceMap,
                $"{SinkKeys.ResourceUsage} and {SinkKeys.ResourceMap} go together: set both or neither."),
            .. ReportIf(
                usesResources && IsSet(config, SinkKeys.StreamDataset), SinkKeys.StreamDataset,
                $"It has no meaning beside {SinkKeys.ResourceMap}, which names the data streams."),
            .. ReportIf(
                !isStream && config.GetList(SinkKeys.StreamTimestamp).Count > 0, SinkKeys.StreamTimestamp,
                "Only documents of data streams get a time."),
            .. ReportIf(
                isStream && HasValue(config, SinkKeys.WriteMethod, SinkKeys.Upsert), SinkKeys.WriteMethod,
                "Documents of data streams cannot be changed: it must be INSERT."),
            .. ReportIf(
                isStream && HasValue(config, SinkKeys.OnNull, SinkKeys.Delete),
                SinkKeys.OnNull,
                "Documents of data streams cannot be deleted."),
            .. ReportIf(
                config.GetBoolean(SinkKeys.IgnoreKey) && config.GetList(SinkKeys.IgnoreKeyTopics).Count > 0,
                SinkKeys.IgnoreKeyTopics,
                $"It has no meaning beside {SinkKeys.IgnoreKey}=true, which is for all topics."),
            .. ReportIf(
                config.GetBoolean(SinkKeys.IgnoreSchema) && config.GetList(SinkKeys.IgnoreSchemaTopics).Count > 0,
                SinkKeys.IgnoreSchemaTopics,
                $"It has no meaning beside {SinkKeys.IgnoreSchema}=true, which is for all topics."),
            .. ReportIf(
                config.GetLong(SinkKeys.Linger) > config.GetLong(SinkKeys.FlushTimeout), SinkKeys.Linger,
                $"It must not be larger than {SinkKeys.FlushTimeout}."),
            .. ReportIf(
                config.GetLong(SinkKeys.Buffered)
                    < config.GetLong(SinkKeys.BatchSize) * config.GetLong(SinkKeys.InFlight),
                SinkKeys.Buffered,
                $"It must be at least {SinkKeys.BatchSize} times {SinkKeys.InFlight}."),
            .. ReportIf(
                hasTlsSettings && !HasValue(config, SinkKeys.Protocol, SinkKeys.Ssl),
                SinkKeys.Protocol,
                $"It must be {SinkKeys.Ssl} for the settings that begin with {SinkKeys.TlsPrefix}."),
            .. ConfigChecks.CatchProblems(
                SinkKeys.ResourceMap, () => CheckTopics(config, Targets.ParseResourceMap(config))),
            .. ConfigChecks.CatchProblems(SinkKeys.Protocol, () => SearchServer.CreateTlsOptions(config)),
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

    private static bool IsSet(ConfigValues config, string name) => config.Find(name) is { Length: > 0 };

    private static bool HasValue(ConfigValues config, string name, string value) =>
        config.GetString(name).Equals(value, StringComparison.OrdinalIgnoreCase);

    private static ConfigProblem[] ReportIf(bool isWrong, string name, string problem) =>
        isWrong ? [new ConfigProblem(name, problem)] : [];

    private static ConfigProblem[] RequireBothOrNeither(ConfigValues config, string user, string secret)
    {
        var hasUser = IsSet(config, user);
        var missingKey = hasUser ? secret : user;
        return ReportIf(
            hasUser != IsSet(config, secret), missingKey, $"{user} and {secret} go together: set both or neither.");
    }
}
