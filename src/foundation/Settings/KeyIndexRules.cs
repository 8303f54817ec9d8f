using Milena.Model;

namespace Milena.Settings;

/// <summary>
/// Validates the key index settings of a topic. Every key must remain in the partition where lookups expect it.
/// </summary>
public static class KeyIndexRules
{
    /// <summary>
    /// The key index settings. They are preserved when a client replaces all settings of a topic. Otherwise a tool that
    /// does not know them would permanently disable the index.
    /// </summary>
    public static IReadOnlyList<string> Settings { get; } =
        [KeyIndexes.Setting, KeyIndexes.ConditionalOnlySetting, KeyPartitioner.Setting];

    /// <summary>
    /// What a topic with a key index gets in place of the brokers' defaults, so that a key's history stays whole. The
    /// controller also stores these with a new topic, so that they hold on brokers that are not upgraded yet, and if
    /// the index is turned off.
    /// </summary>
    public static IReadOnlyDictionary<string, string> Defaults { get; } = new Dictionary<string, string>
    {
        ["cleanup.policy"] = "delete",
        ["retention.bytes"] = "-1",
        ["retention.ms"] = "-1",
    };

    public static bool IsOn(IReadOnlyDictionary<string, string> configs) => IsTrue(configs, KeyIndexes.Setting);

    /// <param name="configs">A topic's settings, whose values are valid.</param>
    /// <returns>An error message, or null if the settings are consistent.</returns>
    public static string? CheckTogether(IReadOnlyDictionary<string, string> configs)
    {
        if (IsTrue(configs, KeyIndexes.ConditionalOnlySetting) && !IsOn(configs))
        {
            return $"{KeyIndexes.ConditionalOnlySetting}=true needs {KeyIndexes.Setting}=true: the topic could not be written otherwise.";
        }

        var wanted = KeyPartitioner.Parse(configs.GetValueOrDefault(KeyPartitioner.Setting));
        if (wanted == KeyPartitioning.Crc32 && KeyPartitioner.FindRequired(configs) == KeyPartitioning.None)
        {
            return $"{KeyPartitioner.Setting}=crc32 has no effect without {KeyIndexes.Setting}=true or "
                + $"{Schedules.TargetSetting}. Leave it at murmur2.";
        }

        return null;
    }

    /// <returns>Null, or why an existing topic cannot get these settings.</returns>
    public static string? CheckChange(
        IReadOnlyDictionary<string, string> before, IReadOnlyDictionary<string, string> after, int partitions)
    {
        if (partitions > 1 && IsOn(after) && !IsOn(before))
        {
            return $"A topic with several partitions can get {KeyIndexes.Setting}=true only when it is created, because its keys may be in any of them. "
                + "Create a new topic, and copy the records.";
        }

        var required = KeyPartitioner.FindRequired(after);
        if (partitions > 1 && required != KeyPartitioning.None && required != KeyPartitioner.FindRequired(before))
        {
            return $"{KeyPartitioner.Setting} is set when a topic is created, because its keys would move. "
                + "Create a new topic, and copy the records.";
        }

        return null;
    }

    private static bool IsTrue(IReadOnlyDictionary<string, string> configs, string name) =>
        configs.TryGetValue(name, out var value) && bool.Parse(value);
}
