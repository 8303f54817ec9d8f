using Milena.Client;

namespace Milena.Operations.Mirrors;

/// <summary>Decides which settings of a source topic are copied to the mirrored topic.</summary>
internal static class TopicSettings
{
    /// <summary>
    /// Retention and size limits. They decide which records are kept, so even the source's default values are copied.
    /// </summary>
    private static readonly string[] AlwaysCopied =
        ["cleanup.policy", "retention.ms", "retention.bytes", "delete.retention.ms", "max.message.bytes"];

    /// <summary>Settings that depend on a cluster's own brokers and storage, and are never copied.</summary>
    private static readonly string[] ClusterSpecific =
    [
        "min.insync.replicas",
        "unclean.leader.election.enable",
        "leader.replication.throttled.replicas",
        "follower.replication.throttled.replicas",
        "remote.storage.enable",
        "remote.log.copy.disable",
        "remote.log.delete.on.disable",
        "local.retention.ms",
        "local.retention.bytes",
    ];

    public static Dictionary<string, string> SelectCopied(IReadOnlyDictionary<string, ConfigEntry> source) =>
        source.Values
            .Where(setting => setting.Value is not null && !ClusterSpecific.Contains(setting.Name))
            .Where(setting => !setting.IsDefault || AlwaysCopied.Contains(setting.Name))
            .ToDictionary(setting => setting.Name, setting => setting.Value!);

    /// <summary>The changes that give a topic here the settings of its source.</summary>
    public static List<ConfigChange> ComputeChanges(
        IReadOnlyDictionary<string, ConfigEntry> source, IReadOnlyDictionary<string, ConfigEntry> here)
    {
        var wanted = SelectCopied(source);
        return
        [
            .. wanted.Where(
                setting =>
                    here.TryGetValue(setting.Key, out var local) && !EqualsIgnoringSpaces(local.Value, setting.Value))
                .Select(setting => ConfigChange.Set(setting.Key, setting.Value)),
            .. here.Values.Where(
                local => local.Source == ConfigSource.Topic
                    && !ClusterSpecific.Contains(local.Name)
                    && !wanted.ContainsKey(local.Name))
                .Where(local => source.ContainsKey(local.Name))
                .Select(local => ConfigChange.Reset(local.Name)),
        ];
    }

    /// <summary>Describes the source topic's settings that are not copied, each with the reason.</summary>
    public static IEnumerable<string> DescribeUncopied(
        IReadOnlyDictionary<string, ConfigEntry> source, IReadOnlyDictionary<string, ConfigEntry> here)
    {
        var relevantSettings = source.Values
            .Where(setting => setting is { Source: ConfigSource.Topic }
                or { Name: "min.insync.replicas", Value: not "1", Source: not ConfigSource.Default })
            .OrderBy(setting => setting.Name);
        foreach (var setting in relevantSettings)
        {
            var local = here.GetValueOrDefault(setting.Name);
            if (local is null)
            {
                yield return $"The setting {setting.Name} is not copied: Milena does not have it.";
            }
            else if (ClusterSpecific.Contains(setting.Name) && local.Value != setting.Value)
            {
                yield return $"The setting {setting.Name}={setting.Value} is not copied: it is about the source's brokers. Set it here if it is needed.";
            }
        }
    }

    private static bool EqualsIgnoringSpaces(string? first, string second) =>
        string.Equals(
            first?.Replace(" ", "", StringComparison.Ordinal),
            second.Replace(" ", "", StringComparison.Ordinal),
            StringComparison.Ordinal);
}
