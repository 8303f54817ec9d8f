namespace Milena.Model;

/// <summary>The hash by which a topic's keys must be partitioned. Metadata responses carry these numbers.</summary>
internal enum KeyPartitioning : sbyte
{
    /// <summary>Producers may choose, or the broker does not report the rule.</summary>
    None = 0,

    /// <summary>The default of Kafka's Java client.</summary>
    Murmur2 = 1,

    /// <summary>The default of librdkafka.</summary>
    Crc32 = 2,
}

/// <summary>The setting by which a schedule topic or a topic with a key index chooses its partitioning.</summary>
internal static class KeyPartitioner
{
    public const string Setting = "milena.key.partitioner";

    /// <param name="value">Null for the default.</param>
    public static KeyPartitioning Parse(string? value) =>
        value?.Trim() == "crc32" ? KeyPartitioning.Crc32 : KeyPartitioning.Murmur2;

    /// <param name="settings">A topic's own settings, whose values are valid.</param>
    public static KeyPartitioning FindRequired(IReadOnlyDictionary<string, string> settings)
    {
        var hasIndex = settings.TryGetValue(KeyIndexes.Setting, out var isOn) && bool.Parse(isOn);
        var placesKeys = hasIndex || settings.ContainsKey(Schedules.TargetSetting);
        return placesKeys ? Parse(settings.GetValueOrDefault(Setting)) : KeyPartitioning.None;
    }
}
