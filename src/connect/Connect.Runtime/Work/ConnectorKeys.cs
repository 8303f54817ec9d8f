using System.Text.Json;
using Milena.Connect.Api;
using Milena.Connect.Runtime.Rest;
using Milena.Platform;
using Milena.Settings;

namespace Milena.Connect.Runtime;

/// <summary>
/// Finds the keys of a connector that nothing reads: neither the worker, nor the connector, its converters, transforms
/// or clients.
/// </summary>
/// <remarks>Unknown keys are only warnings, because Kafka's worker accepts them.</remarks>
public static class ConnectorKeys
{
    /// <summary>The subject of the note in a connector's status.</summary>
    internal const string Subject = "ignored settings";

    /// <summary>Limits the size of the status, and the time spent on spelling suggestions.</summary>
    private const int MaxWarnings = 50;

    /// <summary>
    /// The properties allowed in a create request. <c>tasks</c>, <c>type</c> and <c>warnings</c> come from responses,
    /// which users save and send back.
    /// </summary>
    private static readonly string[] RequestMembers = ["name", "config", "initial_state", "tasks", "type", "warnings"];

    /// <summary>
    /// Keys in the configurations of Java connectors that are safe to ignore: they concern licences and Java classes.
    /// </summary>
    private static readonly string[] JavaOnlyKeys = ["confluent.license", "confluent.topic.*", "task.class"];

    private static readonly (string Name, PluginKind Kind, string Default)[] Converters =
    [
        (ConnectorSettings.KeyConverter, PluginKind.Converter, RecordConverters.DefaultConverterClass),
        (ConnectorSettings.ValueConverter, PluginKind.Converter, RecordConverters.DefaultConverterClass),
        (ConnectorSettings.HeaderConverter, PluginKind.HeaderConverter, RecordConverters.DefaultHeaderConverterClass),
    ];

    private static readonly (string List, PluginKind Kind, string[] Keys)[] Steps =
    [
        (ConnectorSettings.Transforms, PluginKind.Transformation,
            [TransformChain.Type, TransformChain.PredicateName, TransformChain.Negate]),
        (ConnectorSettings.Predicates, PluginKind.Predicate, [TransformChain.Type]),
    ];

    /// <summary>
    /// Returns a warning for each unknown top-level property in a request to create a connector.
    /// </summary>
    public static IEnumerable<ConfigProblem> CheckRequest(JsonElement request)
    {
        var unknownMembers = request.EnumerateObject().Select(member => member.Name).Except(RequestMembers);
        return unknownMembers.Take(MaxWarnings).Select(CreateMemberWarning);
    }

    /// <summary>
    /// Returns a warning for each unknown key. If the connector inherits a converter from the worker, the worker's keys
    /// for that converter are checked too.
    /// </summary>
    internal static IReadOnlyList<ConfigProblem> Check(
        Connector connector,
        IReadOnlyDictionary<string, string?> settings,
        PluginCatalog plugins,
        IReadOnlyDictionary<string, string?> worker)
    {
        var known = CollectKnownKeys(connector, settings, plugins, worker);
        var inheritedConverters = Converters.Where(converter => settings.GetValueOrDefault(converter.Name) is null);
        var inheritedKeys = worker.Keys.Where(
            key => inheritedConverters.Any(
                converter => key.StartsWith($"{converter.Name}.", StringComparison.Ordinal)));
        var unknown = settings.Keys.Union(inheritedKeys)
            .Where(key => !known.Has(key))
            .Order(StringComparer.Ordinal)
            .ToList();
        var warnings = unknown
            .Take(MaxWarnings)
            .Select(
                key => new ConfigProblem(KnownKeys.FormatKeyForDisplay(key), DescribeUnknownKey(key, known, settings)))
            .ToList();
        if (unknown.Count > MaxWarnings)
        {
            warnings.Add(new ConfigProblem("", $"{unknown.Count - MaxWarnings} more settings have no effect."));
        }

        return warnings;
    }

    private static ConfigProblem CreateMemberWarning(string name)
    {
        var description = KnownKeys.Describe(name, Spelling.FindMistyped(name, RequestMembers), "member");
        return new ConfigProblem(
            KnownKeys.FormatKeyForDisplay(name), $"{description} A connector's settings stand within 'config'.");
    }

    private static string DescribeUnknownKey(string key, KnownKeys known, IReadOnlyDictionary<string, string?> settings)
    {
        var warning = known.Check(key)!;
        if (!settings.ContainsKey(key))
        {
            return $"In the worker's settings: {warning}";
        }

        // The key of a transform or predicate has the form LIST.ALIAS.SETTING.
        if (key.Split('.') is [var list, var alias, _, ..]
            && list is ConnectorSettings.Transforms or ConnectorSettings.Predicates)
        {
            var isListed = settings.ListOf(list)
                .Any(listed => key.StartsWith($"{list}.{listed}.", StringComparison.Ordinal));
            if (!isListed)
            {
                return $"{warning} '{list}' does not list '{KnownKeys.FormatKeyForDisplay(alias)}'.";
            }
        }

        return warning;
    }

    private static KnownKeys CollectKnownKeys(
        Connector connector,
        IReadOnlyDictionary<string, string?> settings,
        PluginCatalog plugins,
        IReadOnlyDictionary<string, string?> worker)
    {
        var isSink = connector is SinkConnector;
        var runnerKeys = isSink ? RunnerSettings.Sink : RunnerSettings.Source;
        var otherRunnerKeys = isSink ? RunnerSettings.Source : RunnerSettings.Sink;
        List<string> names =
        [
            .. connector.Config.Concat(ConnectorSettings.Common).Concat(runnerKeys).Select(key => key.Name),
            .. connector.OtherKeys,
            .. JavaOnlyKeys,
            MirroredConnectors.Token,
            .. ClientKeys.WithPrefix(ClientSettings.ProducerPrefix, ClientSettings.ProducerKeys),
        ];
        if (isSink)
        {
            names.AddRange(ClientKeys.WithPrefix(ClientSettings.ConsumerPrefix, ClientSettings.ConsumerKeys));
        }
        else
        {
            names.AddRange(TopicCreation.ListKnownKeys(settings));
        }

        foreach (var (name, kind, defaultClass) in Converters)
        {
            var (type, converterSettings) = RecordConverters.Find(name, defaultClass, settings, worker);
            names.AddRange(ClientKeys.WithPrefix($"{name}.", ListPluginKeys(plugins, kind, type, converterSettings)));
        }

        foreach (var (list, kind, keys) in Steps)
        {
            foreach (var prefix in settings.ListOf(list).Select(alias => $"{list}.{alias}."))
            {
                var stepSettings = settings.Under(prefix);
                var type = stepSettings.GetValueOrDefault(TransformChain.Type);
                var pluginKeys = type is null ? [] : ListPluginKeys(plugins, kind, type, stepSettings);
                names.AddRange(ClientKeys.WithPrefix(prefix, [.. keys, .. pluginKeys]));
            }
        }

        string[] clients = [ClientSettings.ProducerPrefix, ClientSettings.ConsumerPrefix, ClientSettings.AdminPrefix];
        return new KnownKeys(names)
        {
            WithoutEffect = new(
            [
                .. otherRunnerKeys.Select(key => key.Name),
                .. clients.SelectMany(client => ClientKeys.WithPrefix(client, ClientKeys.All)),
                .. Converters.SelectMany(
                    converter =>
                        ClientKeys.WithPrefix($"{converter.Name}.", ["schemas.enable", "schema.registry.url"])),
            ]),
        };
    }

    /// <summary>
    /// Lists a plug-in's keys. Returns a wildcard for a missing or broken plug-in, which is already reported as an
    /// error.
    /// </summary>
    private static IEnumerable<string> ListPluginKeys(
        PluginCatalog plugins, PluginKind kind, string type, IReadOnlyDictionary<string, string?> pluginSettings)
    {
        try
        {
            var version = pluginSettings.GetValueOrDefault(ConnectorSettings.PluginVersionSuffix);
            if (plugins.Find(kind, type, version) is not { } plugin)
            {
                return ["*"];
            }

            return Validation.GetConfigDefinition(plugin)
                .Select(key => key.Name)
                .Append(ConnectorSettings.PluginVersionSuffix);
        }
        catch (ConfigException)
        {
            return ["*"];
        }
    }
}
