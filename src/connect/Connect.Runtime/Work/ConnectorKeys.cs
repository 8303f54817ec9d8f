using System.Text.Json;
using Milena.Connect.Api;
using Milena.Connect.Runtime.Rest;
using Milena.Model;

namespace Milena.Connect.Runtime;

/// <summary>Finds the keys of a connector that nothing reads: neither the worker, nor the connector, its converters, transforms or clients.</summary>
/// <remarks>They are warnings, and not errors: Kafka's worker accepts them, and so do released versions.</remarks>
public static class ConnectorKeys
{
    /// <summary>Of the note in a connector's status.</summary>
    internal const string Subject = "ignored settings";

    /// <summary>Bounds the status, and the time to find the nearest keys.</summary>
    private const int MaxWarnings = 50;

    /// <summary>The last three are in responses, which users save and send again.</summary>
    private static readonly string[] OfRequest = ["name", "config", "initial_state", "tasks", "type", "warnings"];

    /// <summary>Configurations from Java's connectors have these. They are about licences and classes, so nothing is lost without them.</summary>
    private static readonly string[] OfJava = ["confluent.license", "confluent.topic.*", "task.class"];

    private static readonly (string Name, PluginKind Kind, string Default)[] Converters =
    [
        (ConnectorSettings.KeyConverter, PluginKind.Converter, RecordConverters.Json),
        (ConnectorSettings.ValueConverter, PluginKind.Converter, RecordConverters.Json),
        (ConnectorSettings.HeaderConverter, PluginKind.HeaderConverter, RecordConverters.Simple),
    ];

    private static readonly (string List, PluginKind Kind, string[] Keys)[] Steps =
    [
        (ConnectorSettings.Transforms, PluginKind.Transformation, [TransformChain.Type, TransformChain.PredicateName, TransformChain.Negate]),
        (ConnectorSettings.Predicates, PluginKind.Predicate, [TransformChain.Type]),
    ];

    /// <summary>A warning for each member beside <c>config</c> that a request to create a connector does not have.</summary>
    public static IEnumerable<ConfigProblem> CheckRequest(JsonElement request) =>
        request.EnumerateObject().Select(member => member.Name).Except(OfRequest).Take(MaxWarnings).Select(name => new ConfigProblem(
            KnownKeys.Shown(name),
            $"{KnownKeys.Describe(name, Spelling.FindMistyped(name, OfRequest), "member")} A connector's settings stand within 'config'."));

    /// <summary>The warnings, each with its key. They include the worker's keys for a converter that the connector takes from it.</summary>
    internal static IReadOnlyList<ConfigProblem> Check(
        Connector connector, IReadOnlyDictionary<string, string?> settings, PluginCatalog plugins, IReadOnlyDictionary<string, string?> worker)
    {
        var known = KeysOf(connector, settings, plugins, worker);
        var inherited = worker.Keys.Where(key => Converters.Any(
            converter => settings.GetValueOrDefault(converter.Name) is null && key.StartsWith($"{converter.Name}.", StringComparison.Ordinal)));
        var unknown = settings.Keys.Union(inherited).Where(key => !known.Has(key)).Order(StringComparer.Ordinal).ToList();
        List<ConfigProblem> warnings = [.. unknown.Take(MaxWarnings).Select(key => new ConfigProblem(KnownKeys.Shown(key), Describe(key)))];
        if (unknown.Count > MaxWarnings)
        {
            warnings.Add(new ConfigProblem("", $"{unknown.Count - MaxWarnings} more settings have no effect."));
        }

        return warnings;

        string Describe(string key) => !settings.ContainsKey(key) ? $"In the worker's settings: {known.Check(key)}"
            : key.Split('.') is [ConnectorSettings.Transforms or ConnectorSettings.Predicates, _, _, ..] path
                && !settings.ListOf(path[0]).Any(alias => key.StartsWith($"{path[0]}.{alias}.", StringComparison.Ordinal))
                ? $"{known.Check(key)} '{path[0]}' does not list '{KnownKeys.Shown(path[1])}'."
            : known.Check(key)!;
    }

    private static KnownKeys KeysOf(
        Connector connector, IReadOnlyDictionary<string, string?> settings, PluginCatalog plugins, IReadOnlyDictionary<string, string?> worker)
    {
        var isSink = connector is SinkConnector;
        List<string> names =
        [
            .. connector.Config.Concat(ConnectorSettings.Common).Concat(isSink ? RunnerSettings.Sink : RunnerSettings.Source).Select(key => key.Name),
            .. connector.OtherKeys,
            .. OfJava,
            MirroredConnectors.Token,
            .. ClientKeys.Under(ClientSettings.ProducerPrefix, ClientSettings.ProducerKeys),
            .. isSink ? ClientKeys.Under(ClientSettings.ConsumerPrefix, ClientSettings.ConsumerKeys) : TopicCreation.KeysOf(settings),
        ];
        foreach (var (name, kind, otherwise) in Converters)
        {
            var (type, own) = RecordConverters.Find(name, otherwise, settings, worker);
            names.AddRange(ClientKeys.Under($"{name}.", KeysOfPlugin(plugins, kind, type, own)));
        }

        foreach (var (list, kind, keys) in Steps)
        {
            foreach (var prefix in settings.ListOf(list).Select(alias => $"{list}.{alias}."))
            {
                var own = settings.Under(prefix);
                var type = own.GetValueOrDefault(TransformChain.Type);
                names.AddRange(ClientKeys.Under(prefix, [.. keys, .. type is null ? [] : KeysOfPlugin(plugins, kind, type, own)]));
            }
        }

        string[] clients = [ClientSettings.ProducerPrefix, ClientSettings.ConsumerPrefix, ClientSettings.AdminPrefix];
        return new KnownKeys(names)
        {
            WithoutEffect = new(
            [
                .. (isSink ? RunnerSettings.Source : RunnerSettings.Sink).Select(key => key.Name),
                .. clients.SelectMany(client => ClientKeys.Under(client, ClientKeys.All)),
                .. Converters.SelectMany(converter => ClientKeys.Under($"{converter.Name}.", ["schemas.enable", "schema.registry.url"])),
            ]),
        };
    }

    /// <summary>Any key counts as known for a plug-in that is missing or broken. That is an error already.</summary>
    private static IEnumerable<string> KeysOfPlugin(PluginCatalog plugins, PluginKind kind, string type, IReadOnlyDictionary<string, string?> own)
    {
        try
        {
            return plugins.Find(kind, type, own.GetValueOrDefault(ConnectorSettings.VersionOfPlugin)) is { } plugin
                ? Validation.ConfigOf(plugin).Select(key => key.Name).Append(ConnectorSettings.VersionOfPlugin)
                : ["*"];
        }
        catch (ConfigException)
        {
            return ["*"];
        }
    }
}
