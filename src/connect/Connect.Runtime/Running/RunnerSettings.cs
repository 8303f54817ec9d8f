using System.Text.RegularExpressions;
using Milena.Connect.Api;
using Milena.Model;

namespace Milena.Connect.Runtime;

/// <summary>
/// The settings that every source has, or every sink, besides those of <see cref="ConnectorSettings.Common"/>.
/// </summary>
internal static class RunnerSettings
{
    public const string Topics = "topics";
    public const string TopicPattern = "topics.regex";

    private const string ErrorGroup = "Error Handling";

    private static readonly TimeSpan MatchTimeout = TimeSpan.FromSeconds(1);

    /// <summary>The settings in which sources name the topic that they write to.</summary>
    private static readonly string[] TargetTopicSettings = ["topic", "kafka.topic"];

    public static ConfigDefinition Sink { get; } =
    [
        new(Topics, ConfigType.List, "The topics that are read, with commas in between.")
        {
            Default = "",
            Importance = ConfigImportance.High,
            Group = "Common",
            DisplayName = "Topics",
            Width = ConfigWidth.Long
        },
        new(TopicPattern, ConfigType.String, "In place of names: the topics are read whose whole name matches.")
        {
            Default = "",
            Importance = ConfigImportance.High,
            Group = "Common",
            DisplayName = "Topics regex",
            Width = ConfigWidth.Long,
            FindProblem = value => FindPatternProblem((string)value),
        },
        new(DeadLetters.TopicName, ConfigType.String, "The topic for records that are passed over. None without it.")
        {
            Default = "", Group = ErrorGroup, DisplayName = "Dead letter topic"
        },
        new(DeadLetters.Replicas, ConfigType.Short, "The replicas of that topic when it is created. Without it, 3 or as many as there are brokers.")
        {
            Group = ErrorGroup, DisplayName = "Replicas of the dead letter topic"
        },
        new(DeadLetters.WithContext, ConfigType.Boolean, "Whether headers tell where such a record comes from, and why it was passed over.")
        {
            Default = "false", Group = ErrorGroup, DisplayName = "Enable Error Context Headers"
        },
    ];

    public static ConfigDefinition Source { get; } =
    [
        new(
            $"{TopicCreation.Prefix}groups", ConfigType.List,
            "Groups of topics that are created alike. The settings of each begin with 'topic.creation.GROUP.'.")
        {
            Default = "",
            Importance = ConfigImportance.Low,
            Group = "Topic Creation",
            DisplayName = "Topic Creation Groups"
        },
        .. ExactlyOnce.Keys,
    ];

    public static ConfigDefinition Of(PluginKind kind) => kind == PluginKind.Sink ? Sink : Source;

    /// <summary>
    /// Checks rules that span several settings, and the settings of the connector's converters and clients.
    /// </summary>
    /// <returns>For each problem, the setting at fault and the reason.</returns>
    public static IEnumerable<ConfigProblem> FindProblems(
        PluginKind kind, IReadOnlyDictionary<string, string?> settings, WorkerDependencies dependencies)
    {
        var isSink = kind == PluginKind.Sink;
        var kindChecks = isSink ? CreateSinkChecks(settings, dependencies) : CreateSourceChecks(settings, dependencies);
        List<SettingCheck> checks =
        [
            CreateConverterCheck(ConnectorSettings.KeyConverter, settings, dependencies),
            CreateConverterCheck(ConnectorSettings.ValueConverter, settings, dependencies),
            CreateConverterCheck(ConnectorSettings.HeaderConverter, settings, dependencies),
            new(ConnectorSettings.Transforms, () => CheckAliases(ConnectorSettings.Transforms, settings)),
            new(ConnectorSettings.Predicates, () => CheckAliases(ConnectorSettings.Predicates, settings)),
            .. kindChecks,
            new(ConnectorSettings.Class, () =>
                ClientSettings.ReadProducerOptions(settings, dependencies.WorkerSettings)),
            CreateClientCheck(ClientSettings.ProducerPrefix, settings, dependencies),
        ];
        foreach (var check in checks)
        {
            if (RunCheck(check.Run) is not { } problem)
            {
                continue;
            }

            var setting = check.Setting;
            if (setting == ConnectorSettings.Class)
            {
                // A client check covers all overrides at once, so only its message tells which override is invalid.
                setting = FindOverrideInMessage(problem, settings) ?? setting;
            }

            yield return new ConfigProblem(setting, problem);
        }

        foreach (var problem in OverridePolicy.Of(dependencies.WorkerSettings).FindProblems(settings))
        {
            yield return problem;
        }
    }

    /// <returns>The names of the topics that a sink reads, or a pattern for them.</returns>
    /// <exception cref="ConfigException">Neither or both of the two settings are set.</exception>
    public static (string[] Names, Regex? Pattern) ReadTopics(IReadOnlyDictionary<string, string?> settings)
    {
        var names = settings.ListOf(Topics);
        var pattern = settings.GetValueOrDefault(TopicPattern) ?? "";
        if (names.Length > 0 && pattern.Length > 0)
        {
            throw new ConfigException($"Both {Topics} and {TopicPattern} are set. Remove one of them.");
        }

        if (names.Length == 0 && pattern.Length == 0)
        {
            throw new ConfigException($"A sink needs something to read. Set {Topics} or {TopicPattern}.");
        }

        var deadLetterTopic = settings.GetValueOrDefault(DeadLetters.TopicName);
        if (FindPatternProblem(pattern) is { } problem)
        {
            throw new ConfigException(TopicPattern, pattern, problem);
        }

        var regex = pattern.Length > 0
            ? new Regex($"^(?:{pattern})$", RegexOptions.CultureInvariant, MatchTimeout)
            : null;
        if (string.IsNullOrEmpty(deadLetterTopic))
        {
            return (names, regex);
        }

        const string LoopAdvice =
            $"so the connector would read its own dead letters for ever. Change {DeadLetters.TopicName}.";
        if (names.Contains(deadLetterTopic))
        {
            throw new ConfigException(
                $"The dead letter topic '{deadLetterTopic}' is in {Topics}=[{string.Join(", ", names)}], {LoopAdvice}");
        }

        if (regex is not null && regex.IsMatch(deadLetterTopic))
        {
            throw new ConfigException(
                $"The dead letter topic '{deadLetterTopic}' matches {TopicPattern}={pattern}, {LoopAdvice}");
        }

        return (names, regex);
    }

    private static IEnumerable<SettingCheck> CreateSinkChecks(
        IReadOnlyDictionary<string, string?> settings, WorkerDependencies dependencies)
    {
        // As Kafka's worker does, report the problem on the setting that is set, and on both if both or neither are.
        var hasNames = settings.ListOf(Topics).Length > 0;
        var hasPattern = !string.IsNullOrEmpty(settings.GetValueOrDefault(TopicPattern));
        var hasNeither = !hasNames && !hasPattern;
        if (hasNames || hasNeither)
        {
            yield return new(Topics, () => ReadTopics(settings));
        }

        if (hasPattern || hasNeither)
        {
            yield return new(TopicPattern, () => ReadTopics(settings));
        }

        if (settings.GetValueOrDefault(DeadLetters.TopicName)?.Trim() is { Length: > 0 } deadLetterTopic)
        {
            yield return new(DeadLetters.TopicName, () => CheckTopics(DeadLetters.TopicName, deadLetterTopic));
        }

        yield return new(Topics, () => CheckTopics(Topics, settings.ListOf(Topics)));
        yield return new(
            ConnectorSettings.Class, () => ClientSettings.ReadConsumerOptions(settings, dependencies.WorkerSettings));
        yield return CreateClientCheck(ClientSettings.ConsumerPrefix, settings, dependencies);
    }

    private static IEnumerable<SettingCheck> CreateSourceChecks(
        IReadOnlyDictionary<string, string?> settings, WorkerDependencies dependencies)
    {
        foreach (var name in TargetTopicSettings)
        {
            // Skip topic names with ${…}: some connectors replace that with parts of the record.
            if (settings.GetValueOrDefault(name) is { Length: > 0 } topic
                && !topic.Contains("${", StringComparison.Ordinal))
            {
                yield return new(name, () => CheckTopics(name, topic.Trim()));
            }
        }

        yield return new(
            $"{TopicCreation.Prefix}groups",
            () => _ = new TopicCreation(dependencies.Client.Admin, settings, dependencies.WorkerSettings));
    }

    private static SettingCheck CreateClientCheck(
        string prefix, IReadOnlyDictionary<string, string?> settings, WorkerDependencies dependencies) =>
        new(ConnectorSettings.Class, () =>
            ClientSettings.ReadClientOptions(
                prefix, settings, dependencies.WorkerSettings, dependencies.Client.Options));

    private static SettingCheck CreateConverterCheck(
        string name, IReadOnlyDictionary<string, string?> settings, WorkerDependencies dependencies)
    {
        // Pass only this converter's settings, so that the other converters use the worker's defaults. Any error then
        // belongs to this converter.
        var converterSettings = settings
            .Where(setting => setting.Key == name || setting.Key.StartsWith($"{name}.", StringComparison.Ordinal))
            .ToDictionary();
        return new SettingCheck(name, () =>
        {
            RegistrySettings.CheckInheritedCredentials(name, converterSettings, dependencies.WorkerSettings);
            using var _ = new RecordConverters(
                dependencies.Plugins, dependencies.Schemas, converterSettings, dependencies.WorkerSettings);
        });
    }

    private static string? FindOverrideInMessage(string message, IReadOnlyDictionary<string, string?> settings) =>
        settings.Keys
            .Where(name => name.Contains(".override.", StringComparison.Ordinal))
            .Where(name => message.Contains(name, StringComparison.Ordinal))
            .MaxBy(name => name.Length);

    /// <exception cref="ConfigException">A transform or predicate is named twice.</exception>
    private static void CheckAliases(string setting, IReadOnlyDictionary<string, string?> settings)
    {
        var aliases = settings.ListOf(setting);
        if (aliases.Distinct().Count() < aliases.Length)
        {
            throw new ConfigException(setting, $"[{string.Join(", ", aliases)}]", "List each alias only once.");
        }
    }

    /// <exception cref="ConfigException">
    /// A name is not a valid topic name. The connector would wait for that topic, or fail on its first record.
    /// </exception>
    private static void CheckTopics(string setting, params string[] names)
    {
        foreach (var name in names)
        {
            if (!TopicNames.TryValidate(name, out var reason))
            {
                throw new ConfigException(setting, name, reason);
            }
        }
    }

    private static string? RunCheck(Action check)
    {
        try
        {
            check();
            return null;
        }
        catch (ConfigException e)
        {
            return e.Message;
        }
    }

    private static string? FindPatternProblem(string pattern)
    {
        try
        {
            _ = new Regex(pattern);
            return null;
        }
        catch (ArgumentException e)
        {
            return e.Message;
        }
    }

    /// <param name="Setting">The setting on which a failure is reported.</param>
    /// <param name="Run">Throws a <see cref="ConfigException"/> if the check fails.</param>
    private sealed record SettingCheck(string Setting, Action Run);
}
