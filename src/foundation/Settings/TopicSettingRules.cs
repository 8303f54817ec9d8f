using System.Globalization;
using Milena.Model;

namespace Milena.Settings;

/// <summary>
/// Validates topic settings. It rejects unknown names, invalid values, and features that Milena does not support.
/// </summary>
public static class TopicSettingRules
{
    /// <summary>
    /// A free-text note about a topic. Brokers return it only when it is requested by name, so that tools which copy
    /// all settings never see it.
    /// </summary>
    public const string Note = "milena.note";

    /// <summary>The length is limited because every broker keeps all notes in memory.</summary>
    private const int MaxNoteLength = 2000;

    private const long UnlimitedRetention = -1;
    private const long SameAsTotalRetention = -2;

    /// <summary>
    /// Settings whose feature does not exist here yet, each with the only accepted value, which turns the feature off.
    /// </summary>
    private static readonly Dictionary<string, string> UnsupportedSettings = new()
    {
        ["remote.log.delete.on.disable"] = "false",
    };

    /// <summary>For how long an acknowledged record may be in memory only. Also a broker setting.</summary>
    public const string AcceptableLoss = "milena.acceptable.loss.ms";

    /// <summary>Marks a topic with a service's state, which gains replicas as brokers join.</summary>
    public const string ServiceTopic = "milena.service.topic";

    /// <summary>The number of replicas that the topic's partitions grow to as brokers join; 0 for no growth.</summary>
    public const string TargetReplicationFactor = "milena.target.replication.factor";

    /// <summary>
    /// The settings that brokers return only when requested by name, and preserve when a client replaces all settings.
    /// </summary>
    public static IReadOnlyList<string> Unlisted { get; } =
    [
        Note, TopicForks.Setting, LogHistory.IdSetting, LogHistory.IncompleteSetting, Standby.Setting, ServiceTopic,
        TargetReplicationFactor,
    ];

    /// <returns>An error message, or null if the setting is valid.</returns>
    public static string? Check(string name, string? value)
    {
        if (SettingTable.Topic.Find(name) is not { } definition)
        {
            return $"Unknown topic config name: {name}{SettingTable.Topic.Suggest(name)}";
        }

        if (definition.Check(value) is { } problem)
        {
            return problem;
        }

        if (name == Note && value!.Length > MaxNoteLength)
        {
            return $"A note may have {MaxNoteLength} characters, and this one has {value.Length}.";
        }

        if (name == Standby.Setting && !Standby.CanStore(value!))
        {
            return $"{name} must be empty, {Standby.Restoring}, {Standby.Superseded} or followed:EPOCH.";
        }

        if (name == TopicForks.Setting && !TopicForks.TryParse(value!, out _))
        {
            return $"{name} lists forced cutovers as SECONDS:OFFSET,OFFSET;SECONDS:OFFSET,OFFSET. Each has its time since 1970, later than the one "
                + "before, and an offset for each partition.";
        }

        if (name == LogHistory.IdSetting && value!.Length > 0 && !Uuid.TryParse(value, out _))
        {
            return $"{name} must be a topic id of 22 characters.";
        }

        if (UnsupportedSettings.TryGetValue(name, out var requiredValue)
            && !value!.Trim().Equals(requiredValue, StringComparison.OrdinalIgnoreCase))
        {
            return $"{name} is not supported by this version of Milena: it must stay '{requiredValue}'.";
        }

        return null;
    }

    private const string RemoteStorageEnable = "remote.storage.enable";
    private const string CopyDisable = "remote.log.copy.disable";

    /// <summary>Rules for tiered storage, with Kafka's error messages.</summary>
    /// <param name="before">The settings that the topic has; none for a new one.</param>
    /// <param name="configs">The topic's new settings. Values have passed <see cref="Check"/>.</param>
    public static string? CheckTier(
        IReadOnlyDictionary<string, string> before, IReadOnlyDictionary<string, string> configs, StaticSettings brokers)
    {
        if (!IsTrue(configs, RemoteStorageEnable))
        {
            if (IsTrue(before, RemoteStorageEnable))
            {
                return $"A topic with remote storage cannot simply turn it off. Set {CopyDisable}=true to stop copying.";
            }

            return null;
        }

        if (!brokers.GetBool("remote.log.storage.system.enable"))
        {
            return "The topic asks for remote storage, and the brokers have none. Start them with remote.log.storage.system.enable=true.";
        }

        if (configs.TryGetValue("cleanup.policy", out var policy)
            && SettingDefinition.SplitList(policy).Contains("compact"))
        {
            return "A compacted topic cannot use remote storage. Set cleanup.policy=delete, or leave remote storage off.";
        }

        return CheckLocalRetention(configs, "local.retention.ms", "retention.ms")
            ?? CheckLocalRetention(configs, "local.retention.bytes", "retention.bytes");
    }

    private static string? CheckLocalRetention(
        IReadOnlyDictionary<string, string> configs, string localName, string totalName)
    {
        var local = FindLong(configs, localName) ?? SameAsTotalRetention;
        var total = FindLong(configs, totalName);
        if (local == SameAsTotalRetention || local == total)
        {
            return null;
        }

        if (IsTrue(configs, CopyDisable))
        {
            return $"With {CopyDisable}=true, {localName} must be -2 or the same as the topic's {totalName}.";
        }

        if (total is null or < 0)
        {
            return null;
        }

        if (local == UnlimitedRetention)
        {
            return $"{localName}=-1 would keep local data for ever, beyond {totalName}={total}. Give at most {total}, or -2.";
        }

        if (local > total)
        {
            return $"{localName}={local} exceeds {totalName}={total}, which covers local and remote data. Give at most {total}, or -2.";
        }

        return null;
    }

    private static long? FindLong(IReadOnlyDictionary<string, string> configs, string name) =>
        configs.TryGetValue(name, out var text) ? long.Parse(text, CultureInfo.InvariantCulture) : null;

    internal static bool IsTrue(IReadOnlyDictionary<string, string> configs, string name) =>
        configs.TryGetValue(name, out var value) && bool.Parse(value);

    /// <summary>Checks a topic's settings against each other. Each value has passed <see cref="Check"/>.</summary>
    public static string? CheckTogether(IReadOnlyDictionary<string, string> configs)
    {
        long GetLong(string name) => long.Parse(
            configs.GetValueOrDefault(name) ?? SettingTable.Topic.Find(name)!.Default!, CultureInfo.InvariantCulture);
        if (configs.GetValueOrDefault("milena.schema.validation") == "full"
            && !IsTrue(configs, "confluent.key.schema.validation")
            && !IsTrue(configs, "confluent.value.schema.validation"))
        {
            return "milena.schema.validation=full has no effect alone: "
                + "set confluent.value.schema.validation or confluent.key.schema.validation to true as well";
        }

        var problem = KeyIndexRules.CheckTogether(configs) ?? ScheduleSettingRules.Check(configs);
        if (problem is not null)
        {
            return problem;
        }

        var minLagMs = GetLong("min.compaction.lag.ms");
        var maxLagMs = GetLong("max.compaction.lag.ms");
        if (minLagMs > maxLagMs)
        {
            return $"min.compaction.lag.ms ({minLagMs}) exceeds max.compaction.lag.ms ({maxLagMs}). Lower the "
                + "first, or raise the second.";
        }

        return null;
    }
}
