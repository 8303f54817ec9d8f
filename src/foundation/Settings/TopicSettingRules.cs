using System.Globalization;
using Milena.Model;

namespace Milena.Settings;

/// <summary>What may be set on a topic: a known name, a value of its type, and nothing that Milena would have to ignore.</summary>
public static class TopicSettingRules
{
    /// <summary>What people have written about a topic. Brokers report it only by name, so that tools which copy settings never see it.</summary>
    public const string Note = "milena.note";

    /// <summary>Every broker keeps all notes in memory.</summary>
    private const int MaxNoteLength = 2000;

    /// <summary>Settings whose feature does not exist here yet, each with the only accepted value, which turns the feature off.</summary>
    private static readonly Dictionary<string, string> Rejected = new()
    {
        ["remote.log.delete.on.disable"] = "false",
    };

    /// <summary>The settings that brokers report only by name, and keep when a client replaces all settings of a topic.</summary>
    public static IReadOnlyList<string> Unlisted { get; } = [Note, TopicForks.Setting];

    /// <returns>Null when the setting may be made, else what is wrong with it.</returns>
    public static string? Check(string name, string? value)
    {
        if (SettingTable.Topic.Find(name) is not { } definition)
        {
            return $"Unknown topic config name: {name}{SettingTable.Topic.Suggest(name)}";
        }

        if (definition.Check(value) is { } wrong)
        {
            return wrong;
        }

        if (name == Note && value!.Length > MaxNoteLength)
        {
            return $"A note may have {MaxNoteLength} characters, and this one has {value.Length}.";
        }

        if (name == TopicForks.Setting && !TopicForks.TryParse(value!, out _))
        {
            return $"{name} lists forced cutovers as SECONDS:OFFSET,OFFSET;SECONDS:OFFSET,OFFSET. Each has its time since 1970, later than the one "
                + $"before, and an offset for each partition. The list may have {TopicForks.MaxLength} characters.";
        }

        return Rejected.TryGetValue(name, out var only) && !value!.Trim().Equals(only, StringComparison.OrdinalIgnoreCase)
            ? $"{name} is not supported by this version of Milena: it must stay '{only}'."
            : null;
    }

    private const string Tiered = "remote.storage.enable";
    private const string CopyDisable = "remote.log.copy.disable";

    /// <summary>Rules for tiered storage, with Kafka's error messages.</summary>
    /// <param name="before">The settings that the topic has; none for a new one.</param>
    /// <param name="configs">The topic's new settings. Values have passed <see cref="Check"/>.</param>
    public static string? CheckTier(IReadOnlyDictionary<string, string> before, IReadOnlyDictionary<string, string> configs, StaticSettings brokers)
    {
        if (!IsTrue(configs, Tiered))
        {
            return IsTrue(before, Tiered)
                ? $"A topic with remote storage cannot simply turn it off. Set {CopyDisable}=true to stop copying."
                : null;
        }

        if (!brokers.GetBool("remote.log.storage.system.enable"))
        {
            return "The topic asks for remote storage, and the brokers have none. Start them with remote.log.storage.system.enable=true.";
        }

        if (configs.TryGetValue("cleanup.policy", out var policy) && SettingDefinition.SplitList(policy).Contains("compact"))
        {
            return "A compacted topic cannot use remote storage. Set cleanup.policy=delete, or leave remote storage off.";
        }

        return CheckLocal("local.retention.ms", "retention.ms") ?? CheckLocal("local.retention.bytes", "retention.bytes");

        string? CheckLocal(string localName, string totalName)
        {
            var local = Number(localName) ?? -2;
            var total = Number(totalName);
            return local == -2 || local == total ? null
                : IsTrue(configs, CopyDisable) ? $"With {CopyDisable}=true, {localName} must be -2 or the same as the topic's {totalName}."
                : total is null or < 0 ? null
                : local == -1 ? $"{localName}=-1 would keep local data for ever, beyond {totalName}={total}. Give at most {total}, or -2."
                : local > total
                    ? $"{localName}={local} exceeds {totalName}={total}, which covers local and remote data. Give at most {total}, or -2."
                : null;
        }

        long? Number(string name) => configs.TryGetValue(name, out var text) ? long.Parse(text, CultureInfo.InvariantCulture) : null;
    }

    internal static bool IsTrue(IReadOnlyDictionary<string, string> configs, string name) =>
        configs.TryGetValue(name, out var value) && bool.Parse(value);

    /// <summary>Rules that bind several settings of one topic. Values have passed <see cref="Check"/>.</summary>
    public static string? CheckTogether(IReadOnlyDictionary<string, string> configs)
    {
        long Get(string name) => long.Parse(
            configs.GetValueOrDefault(name) ?? SettingTable.Topic.Find(name)!.Default!, CultureInfo.InvariantCulture);
        if (configs.GetValueOrDefault("milena.schema.validation") == "full"
            && !IsTrue(configs, "confluent.key.schema.validation")
            && !IsTrue(configs, "confluent.value.schema.validation"))
        {
            return "milena.schema.validation=full has no effect alone: "
                + "set confluent.value.schema.validation or confluent.key.schema.validation to true as well";
        }

        if ((KeyIndexRules.CheckTogether(configs) ?? ScheduleSettingRules.Check(configs)) is { } wrong)
        {
            return wrong;
        }

        return Get("min.compaction.lag.ms") > Get("max.compaction.lag.ms")
            ? $"min.compaction.lag.ms ({Get("min.compaction.lag.ms")}) exceeds max.compaction.lag.ms ({Get("max.compaction.lag.ms")}). Lower the "
                + "first, or raise the second."
            : null;
    }
}
