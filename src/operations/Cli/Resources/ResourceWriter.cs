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

/// <summary>
/// Writes resources in the format that <see cref="ResourceFile"/> reads. Secrets become environment variable
/// references.
/// </summary>
internal sealed partial class ResourceWriter
{
    private readonly HashSet<string> _variables = [];
    private readonly Emitter _emitter;

    private ResourceWriter(TextWriter output) =>
        _emitter = new(
            output, EmitterSettings.Default.WithIndentedSequences().WithBestWidth(int.MaxValue).WithNewLine("\n"));

    public static string TextOf(ResourceSet set)
    {
        using var text = new StringWriter();
        var writer = new ResourceWriter(text);
        writer._emitter.Emit(new StreamStart());
        writer._emitter.Emit(new DocumentStart());
        writer.EmitValue(writer.ResourcesToMap(set));
        writer._emitter.Emit(new DocumentEnd(isImplicit: true));
        writer._emitter.Emit(new StreamEnd());
        return text.ToString();
    }

    private static Map? ToMapOrNull<T>(IEnumerable<T>? items, Func<T, string> name, Func<T, object> value)
    {
        var map = items?.Select(item => (name(item), (object?)value(item))).ToList();
        return map is { Count: > 0 } ? map : null;
    }

    private static List<object>? ToListOrNull<T>(IEnumerable<T>? items, Func<T, object> value)
    {
        var list = items?.Select(value).ToList();
        return list is { Count: > 0 } ? list : null;
    }

    private static Map AclToMap(AclRule rule, IEnumerable<AclOperation> operations)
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

    private static Map QuotaToMap(QuotaResource quota) =>
    [
        ("user", quota.Entity.User),
        ("client-id", quota.Entity.ClientId),
        ("ip", quota.Entity.Ip),
        ("limits", ToMapOrNull(quota.Limits, limit => limit.Key, limit => limit.Value)),
    ];

    /// <summary>
    /// Chooses a quoting style, so that other YAML tools, such as formatters, read back exactly the same string.
    /// </summary>
    private static ScalarStyle ChooseScalarStyle(string text)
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

    /// <summary>
    /// Matches text that needs no quotes: a simple name or an integer, but not words like yes, off or null.
    /// </summary>
    [GeneratedRegex(@"^(?!(?i:y|n|yes|no|on|off|null)\z)(?:[A-Za-z_][A-Za-z0-9_./,-]*|-?[1-9][0-9]{0,14}|0)\z")]
    private static partial Regex Plain();

    /// <summary>Matches the characters that become underscores in the name of an environment variable.</summary>
    [GeneratedRegex("[^A-Z0-9]+")]
    private static partial Regex NotInVariable();

    private Map ResourcesToMap(ResourceSet set)
    {
        Map sections = [];
        if (set.Cluster is { Settings.Count: > 0 } cluster)
        {
            sections.Add(("cluster", new Map { CreateSettingsEntry("cluster", cluster.Settings) }));
        }

        sections.Add(("topics", ToMapOrNull(set.Topics, topic => topic.Name, TopicToMap)));
        sections.Add(("groups", ToMapOrNull(set.Groups, group => group.Name, GroupToMap)));
        sections.Add(("users", ToMapOrNull(set.Users, user => user.Name, UserToMap)));

        // ACLs that differ only in their operation share an entry.
        var operationsByAcl = set.Rules?.GroupBy(
            resource => resource.Rule with { Operation = AclOperation.Any }, resource => resource.Rule.Operation);
        sections.Add(("rules", ToListOrNull(operationsByAcl, operations => AclToMap(operations.Key, operations))));
        sections.Add(("quotas", ToListOrNull(set.Quotas, QuotaToMap)));
        if (set.Compatibility is not null)
        {
            sections.Add(("registry", new Map { ("compatibility", set.Compatibility) }));
        }

        sections.Add(("schemas", ToMapOrNull(set.Schemas, subject => subject.Name, SubjectToMap)));
        sections.Add(("connectors", ToMapOrNull(set.Connectors, connector => connector.Name, ConnectorToMap)));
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
        CreateSettingsEntry($"topic {topic.Name}", topic.Settings),
    ];

    private Map GroupToMap(SettingsResource group) => [CreateSettingsEntry($"group {group.Name}", group.Settings)];

    private Map UserToMap(UserResource user) =>
    [
        ("password", AllocateVariable($"user {user.Name} password")),
        ("mechanisms", user.Mechanisms.Select(AccessAdministration.NameOf).ToArray()),
    ];

    private Map SubjectToMap(SubjectResource subject) =>
    [
        ("compatibility", subject.Compatibility),
        ("versions", ToListOrNull(subject.Versions, version => SchemaToMap(subject.Name, version))),
    ];

    private Map ConnectorToMap(ConnectorResource connector) =>
    [
        ("state", connector.State?.ToLowerInvariant()),
        CreateSettingsEntry($"connector {connector.Name}", connector.Settings),
    ];

    private (string Key, object? Value) CreateSettingsEntry(
        string owner, IReadOnlyDictionary<string, Given> settings) =>
        ("settings",
            ToMapOrNull(
                settings,
                pair => pair.Key,
                pair => pair.Value.Text ?? (object)AllocateVariable($"{owner} {pair.Key}")));

    private Map SchemaToMap(string subject, SchemaResource schema) =>
    [
        ("version", schema.Number),
        ("type", schema.Type),
        ("schema", SchemaLayout.Format(schema.Type, schema.Text) + "\n"),
        ("references",
            ToListOrNull(
                schema.References,
                link => new Map { ("name", link.Name), ("subject", link.Subject), ("version", link.Version) })),
        ("metadata", UseVariableIfSecret($"subject {subject} {schema.Number} metadata", schema.Metadata)),
        ("rule-set", UseVariableIfSecret($"subject {subject} {schema.Number} rule set", schema.RuleSet)),
    ];

    private object? UseVariableIfSecret(string description, string? json) =>
        Secrets.InSchemaPart(json).Any() ? AllocateVariable(description) : json;

    private Map AllocateVariable(string description)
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

    private void EmitValue(object value)
    {
        switch (value)
        {
            case Map map:
                var isVariable = map.Count == 1 && map[0].Key == "env";
                var mapStyle = isVariable ? MappingStyle.Flow : MappingStyle.Block;
                _emitter.Emit(new MappingStart(anchor: default, tag: default, isImplicit: true, mapStyle));
                foreach (var (key, item) in map.Where(entry => entry.Value is not null))
                {
                    EmitValue(key);
                    EmitValue(item!);
                }

                _emitter.Emit(new MappingEnd());
                break;
            case IEnumerable<object> list:
                var listStyle = list is Array ? SequenceStyle.Flow : SequenceStyle.Block;
                _emitter.Emit(new SequenceStart(anchor: default, tag: default, isImplicit: true, listStyle));
                list.ToList().ForEach(EmitValue);
                _emitter.Emit(new SequenceEnd());
                break;
            default:
                var text = value is true ? "true" : Convert.ToString(value, CultureInfo.InvariantCulture)!;
                var style = value is string ? ChooseScalarStyle(text) : ScalarStyle.Plain;
                _emitter.Emit(
                    new Scalar(
                        anchor: default, tag: default, text, style, isPlainImplicit: true, isQuotedImplicit: true));
                break;
        }
    }
}
