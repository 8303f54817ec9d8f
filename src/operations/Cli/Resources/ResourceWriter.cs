using System.Globalization;
using System.Text.RegularExpressions;
using Milena.Client;
using Milena.Operations;
using Milena.Operations.Access;
using Milena.Operations.Resources;
using Milena.Operations.Schemas;
using YamlDotNet.Core;
using YamlDotNet.Core.Events;
using Map = System.Collections.Generic.List<(string Key, object? Value)>;

namespace Milena.Cli.Resources;

/// <summary>Writes resources as <see cref="ResourceFile"/> reads them. Each secret becomes the name of a variable.</summary>
internal sealed partial class ResourceWriter
{
    private readonly HashSet<string> _variables = [];
    private readonly Emitter _emitter;

    private ResourceWriter(TextWriter output) =>
        _emitter = new(output, EmitterSettings.Default.WithIndentedSequences().WithBestWidth(int.MaxValue).WithNewLine("\n"));

    public static string TextOf(ResourceSet set)
    {
        using var text = new StringWriter();
        var writer = new ResourceWriter(text);
        writer._emitter.Emit(new StreamStart());
        writer._emitter.Emit(new DocumentStart());
        writer.Emit(writer.MapOf(set));
        writer._emitter.Emit(new DocumentEnd(isImplicit: true));
        writer._emitter.Emit(new StreamEnd());
        return text.ToString();
    }

    private static Map? Named<T>(IEnumerable<T>? items, Func<T, string> name, Func<T, object> value)
    {
        var map = items?.Select(item => (name(item), (object?)value(item))).ToList();
        return map is { Count: > 0 } ? map : null;
    }

    private static List<object>? Listed<T>(IEnumerable<T>? items, Func<T, object> value)
    {
        var list = items?.Select(value).ToList();
        return list is { Count: > 0 } ? list : null;
    }

    private static Map RuleOf(AclRule rule, IEnumerable<AclOperation> operations)
    {
        Map map =
        [
            ("user", RuleText.UserOf(rule.Principal)),
            (RuleText.WordOf(rule.Permission), operations.Select(AccessGrant.WordOf).ToArray()),
        ];
        if (rule.ResourceType == AclResourceType.Cluster)
        {
            map.Add(("cluster", true));
        }
        else
        {
            var resourceKey = ResourceFile.RuleKeys.First(key => key.Value == rule.ResourceType).Key;
            map.Add((resourceKey, new[] { rule.ResourceName }));
        }

        if (rule.Pattern == AclPattern.Prefixed)
        {
            map.Add(("prefixed", true));
        }

        if (rule.Host != "*")
        {
            map.Add(("host", rule.Host));
        }

        return map;
    }

    private static Map QuotaOf(QuotaResource quota) =>
    [
        ("user", quota.Entity.User),
        ("client-id", quota.Entity.ClientId),
        ("ip", quota.Entity.Ip),
        ("limits", Named(quota.Limits, limit => limit.Key, limit => limit.Value)),
    ];

    /// <summary>Quotes what other readers of YAML, such as formatters, would take for something else than this text.</summary>
    private static ScalarStyle StyleOf(string text)
    {
        if (Plain().IsMatch(text))
        {
            return ScalarStyle.Plain;
        }

        if (text.Any(NeedsEscape))
        {
            return ScalarStyle.DoubleQuoted;
        }

        if (!text.Contains('\n'))
        {
            return ScalarStyle.SingleQuoted;
        }

        var hasOuterWhiteSpace = char.IsWhiteSpace(text[0]) || text.EndsWith("\n\n", StringComparison.Ordinal);
        return hasOuterWhiteSpace ? ScalarStyle.DoubleQuoted : ScalarStyle.Literal;
    }

    private static bool NeedsEscape(char character) => character switch
    {
        '\n' => false,
        // The line separator, the paragraph separator and the byte order mark.
        '\u2028' or '\u2029' or '\uFEFF' => true,
        _ => char.IsControl(character),
    };

    [GeneratedRegex(@"^(?!(?i:y|n|yes|no|on|off|null)\z)(?:[A-Za-z_][A-Za-z0-9_./,-]*|-?[1-9][0-9]{0,14}|0)\z")]
    private static partial Regex Plain();

    [GeneratedRegex("[^A-Z0-9]+")]
    private static partial Regex NotInVariable();

    private Map MapOf(ResourceSet set)
    {
        Map sections = [];
        if (set.Cluster is { Settings.Count: > 0 } cluster)
        {
            sections.Add(("cluster", new Map { SettingsOf("cluster", cluster.Settings) }));
        }

        sections.Add(("topics", Named(set.Topics, topic => topic.Name, TopicToMap)));
        sections.Add(("groups", Named(set.Groups, group => group.Name, GroupToMap)));
        sections.Add(("users", Named(set.Users, user => user.Name, UserToMap)));

        // ACLs that differ only in their operation share an entry.
        var operationsByAcl = set.Rules?.GroupBy(
            resource => resource.Rule with { Operation = AclOperation.Any }, resource => resource.Rule.Operation);
        sections.Add(("rules", Listed(operationsByAcl, operations => RuleOf(operations.Key, operations))));
        sections.Add(("quotas", Listed(set.Quotas, QuotaOf)));
        if (set.Compatibility is not null)
        {
            sections.Add(("registry", new Map { ("compatibility", set.Compatibility) }));
        }

        sections.Add(("schemas", Named(set.Schemas, subject => subject.Name, SubjectToMap)));
        sections.Add(("connectors", Named(set.Connectors, connector => connector.Name, ConnectorToMap)));
        if (set.Sql is { Count: > 0 } sql)
        {
            sections.Add(("sql", string.Concat(sql.Select(resource => $"{resource.Statement}\n"))));
        }

        return sections;
    }

    private Map TopicToMap(TopicResource topic) =>
    [
        ("partitions", topic.Partitions),
        ("replicas", topic.Replicas),
        SettingsOf($"topic {topic.Name}", topic.Settings),
    ];

    private Map GroupToMap(SettingsResource group) => [SettingsOf($"group {group.Name}", group.Settings)];

    private Map UserToMap(UserResource user) =>
    [
        ("password", Variable($"user {user.Name} password")),
        ("mechanisms", user.Mechanisms.Select(AccessAdministration.NameOf).ToArray()),
    ];

    private Map SubjectToMap(SubjectResource subject) =>
    [
        ("compatibility", subject.Compatibility),
        ("versions", Listed(subject.Versions, version => SchemaOf(subject.Name, version))),
    ];

    private Map ConnectorToMap(ConnectorResource connector) =>
    [
        ("state", connector.State?.ToLowerInvariant()),
        SettingsOf($"connector {connector.Name}", connector.Settings),
    ];

    private (string Key, object? Value) SettingsOf(string owner, IReadOnlyDictionary<string, Given> settings) =>
        ("settings", Named(settings, pair => pair.Key, pair => pair.Value.Text ?? (object)Variable($"{owner} {pair.Key}")));

    private Map SchemaOf(string subject, SchemaResource schema) =>
    [
        ("version", schema.Number),
        ("type", schema.Type),
        ("schema", SchemaLayout.Format(schema.Type, schema.Text) + "\n"),
        ("references", Listed(schema.References, link => new Map { ("name", link.Name), ("subject", link.Subject), ("version", link.Version) })),
        ("metadata", PartOf($"subject {subject} {schema.Number} metadata", schema.Metadata)),
        ("rule-set", PartOf($"subject {subject} {schema.Number} rule set", schema.RuleSet)),
    ];

    private object? PartOf(string description, string? json) => Secrets.InSchemaPart(json).Any() ? Variable(description) : json;

    private Map Variable(string description)
    {
        var baseName = NotInVariable().Replace(description.ToUpperInvariant(), "_");
        var name = baseName;
        for (var number = 2; _variables.Contains(name); number++)
        {
            name = $"{baseName}_{number}";
        }

        _variables.Add(name);
        return [("env", name)];
    }

    private void Emit(object value)
    {
        switch (value)
        {
            case Map map:
                var isVariable = map.Count == 1 && map[0].Key == "env";
                var mapStyle = isVariable ? MappingStyle.Flow : MappingStyle.Block;
                _emitter.Emit(new MappingStart(anchor: default, tag: default, isImplicit: true, mapStyle));
                foreach (var (key, item) in map.Where(entry => entry.Value is not null))
                {
                    Emit(key);
                    Emit(item!);
                }

                _emitter.Emit(new MappingEnd());
                break;
            case IEnumerable<object> list:
                var listStyle = list is Array ? SequenceStyle.Flow : SequenceStyle.Block;
                _emitter.Emit(new SequenceStart(anchor: default, tag: default, isImplicit: true, listStyle));
                list.ToList().ForEach(Emit);
                _emitter.Emit(new SequenceEnd());
                break;
            default:
                var text = value is true ? "true" : Convert.ToString(value, CultureInfo.InvariantCulture)!;
                var style = value is string ? StyleOf(text) : ScalarStyle.Plain;
                _emitter.Emit(new Scalar(anchor: default, tag: default, text, style, isPlainImplicit: true, isQuotedImplicit: true));
                break;
        }
    }
}
