using System.Globalization;
using Milena.Metadata.Controller;
using Milena.Model;
using Milena.Settings;

namespace Milena.Host.Configuration;

/// <summary>Checks Kafka's broker settings against each other and against the node's own, and completes them.</summary>
internal static class KafkaSettings
{
    private const string TierEnable = "remote.log.storage.system.enable";

    /// <returns>A warning for each value that was replaced.</returns>
    /// <exception cref="StartupException">A key is unknown, or a value is invalid.</exception>
    public static List<string> Check(GivenSettings given)
    {
        var kafka = given.Kafka;
        given.CheckKafkaKeys();
        foreach (var (name, value) in kafka)
        {
            if (StaticSettings.Check(name, value) is { } error)
            {
                throw new StartupException(error);
            }
        }

        DurabilitySettings.CheckDurableAcks(given.Own);
        List<string> corrections = [.. InternalTopicSettings.Correct(kafka), .. AssignorSettings.Correct(kafka)];
        if (kafka.GetValueOrDefault("replica.selector.class") is { Length: > 0 } selector
            && !selector.EndsWith(".RackAwareReplicaSelector", StringComparison.Ordinal))
        {
            throw new StartupException(
                $"'{selector}' is no value for replica.selector.class: "
                    + "the one that is built in is org.apache.kafka.common.replica.RackAwareReplicaSelector.");
        }

        var directories = SettingDefinition.SplitList(given.DataDirectory);
        if (directories.Length == 0)
        {
            throw new StartupException("No data directory is named: --data, or log.dirs, is empty.");
        }

        if (kafka.TryGetValue(CordonedLogDirs.Setting, out var cordoned)
            && CordonedLogDirs.Check(cordoned, directories) is { } cordonError)
        {
            throw new StartupException(cordonError);
        }

        given.Warnings.AddRange(FindWarnings(given));
        return corrections;
    }

    /// <returns><see cref="NodeIdDecision.NoId"/> for <c>auto</c>.</returns>
    public static int ReadNodeId(GivenSettings given)
    {
        var kafkaNodeId = given.Kafka.TryGetValue("node.id", out var id)
            ? int.Parse(id, CultureInfo.InvariantCulture)
            : 1;
        if (given.Own.GetValueOrDefault(NodeKeys.NodeId) == "auto")
        {
            return NodeIdDecision.NoId;
        }

        return (int)given.Own.Number(NodeKeys.NodeId, kafkaNodeId, min: 0, max: int.MaxValue);
    }

    /// <returns>Null where there is no tiered storage.</returns>
    public static TierChoice? ReadTier(GivenSettings given)
    {
        var tier = TierSettings.Read(given.Own);
        var isEnabled = given.Kafka.TryGetValue(TierEnable, out var text) && bool.Parse(text);
        if (tier is null)
        {
            given.Kafka.Remove(TierEnable);
            if (isEnabled)
            {
                given.Warnings.Add($"{TierEnable} has no effect without {NodeKeys.TierUrl}.");
            }
        }

        return isEnabled ? tier : null;
    }

    /// <summary>The seed nodes to join; empty for a standalone node.</summary>
    public static List<HostPort> ReadJoinAddresses(GivenSettings given)
    {
        var addresses = SettingDefinition.SplitList(given.Own.GetValueOrDefault(NodeKeys.Join, ""))
            .Select(address => HostPort.Parse(address, NodeKeys.Join)).Distinct().ToList();
        if (addresses.Find(address => address.Port == 0 || address.IsWildcard) is { } unreachable)
        {
            throw new StartupException(
                $"'{unreachable}' in {NodeKeys.Join} is no address that a node can be reached at.");
        }

        if (addresses.Count == 0)
        {
            RequireSingleNode(given.Kafka);
        }

        return addresses;
    }

    /// <summary>Builds the broker's effective settings, adding the node id, log directories and audit topic.</summary>
    public static StaticSettings Complete(GivenSettings given, int nodeId, AuditSettings? audit)
    {
        var kafka = new Dictionary<string, string>(given.Kafka)
        {
            ["node.id"] = nodeId.ToString(CultureInfo.InvariantCulture),
            ["log.dirs"] = given.DataDirectory,
        };
        // The audit topic is included because explanations of access decisions need to know its name.
        kafka.Remove(NodeKeys.AuditTopic);
        if (audit is not null)
        {
            kafka[NodeKeys.AuditTopic] = audit.Topic;
        }

        return new StaticSettings(kafka);
    }

    private static IEnumerable<string> FindWarnings(GivenSettings given)
    {
        if (given.KafkaLogDirs is { } ignored && ignored != given.DataDirectory)
        {
            yield return $"log.dirs={ignored} has no effect, since {NodeKeys.Data} is set, which is --data. That one takes several directories too, "
                + "with commas in between.";
        }

        if (given.Own.ContainsKey(NodeKeys.Listen) && given.Kafka.TryGetValue("listeners", out var listeners))
        {
            yield return $"listeners={listeners} has no effect, since {NodeKeys.Listen} is set, which is --listen.";
        }

        var superUsers = given.Kafka.GetValueOrDefault("super.users", "").Split(';');
        var commaSeparatedUsers = superUsers.FirstOrDefault(HasUserAfterComma);
        if (commaSeparatedUsers is not null)
        {
            yield return $"super.users has '{commaSeparatedUsers.Trim()}', which is one name with a comma in it: between several users stands a semicolon.";
        }
    }

    private static bool HasUserAfterComma(string entry) =>
        entry.Split(',').Skip(1).Any(part => part.TrimStart().StartsWith("User:", StringComparison.Ordinal));

    /// <summary>
    /// Refuses a file that lists several controllers while <c>--join</c> is missing: each node would start a cluster of
    /// its own.
    /// </summary>
    private static void RequireSingleNode(Dictionary<string, string> kafka)
    {
        foreach (var setting in new[] { "controller.quorum.voters", "controller.quorum.bootstrap.servers" })
        {
            if (SettingDefinition.SplitList(kafka.GetValueOrDefault(setting, "")) is { Length: > 1 } controllers)
            {
                throw new StartupException(
                    $"{setting} names {controllers.Length} nodes, which do not meet there: give each a --cluster-listen, "
                        + "and the same list of these addresses in --join.");
            }
        }
    }
}
