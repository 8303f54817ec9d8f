using System.Globalization;

namespace Milena.Settings;

/// <summary>
/// Validates a group's settings against each other, and against the limits in the broker settings.
/// </summary>
public static class GroupSettingRules
{
    /// <param name="configs">The group's settings, each already valid by itself.</param>
    /// <returns>An error message, or null if the settings are consistent.</returns>
    public static string? Check(IReadOnlyDictionary<string, string> configs, StaticSettings brokers)
    {
        foreach (var (name, value) in configs.OrderBy(config => config.Key, StringComparer.Ordinal))
        {
            var dot = name.IndexOf('.', StringComparison.Ordinal);
            // Derive the names of the broker's limits. For example, streams.num.standby.replicas is limited by
            // group.streams.max.standby.replicas.
            var suffix = name[dot..].Replace(".num.", ".", StringComparison.Ordinal);
            var minSetting = $"group.{name[..dot]}.min{suffix}";
            var maxSetting = $"group.{name[..dot]}.max{suffix}";
            if (SettingTable.Broker.Find(minSetting) is not null && ParseNumber(value) < brokers.GetLong(minSetting))
            {
                return $"{name} must be greater than or equal to {minSetting}";
            }

            if (SettingTable.Broker.Find(maxSetting) is not null && ParseNumber(value) > brokers.GetLong(maxSetting))
            {
                return $"{name} must be less than or equal to {maxSetting}";
            }
        }

        foreach (var kind in (string[])["consumer", "share", "streams"])
        {
            var session = $"{kind}.session.timeout.ms";
            var heartbeat = $"{kind}.heartbeat.interval.ms";
            if (GetEffectiveValue(session) <= GetEffectiveValue(heartbeat))
            {
                return $"{session} must be greater than {heartbeat}";
            }
        }

        return null;

        long GetEffectiveValue(string name) =>
            ParseNumber(configs.GetValueOrDefault(name) ?? brokers.GetString($"group.{name}"));
    }

    private static long ParseNumber(string value) => long.Parse(value, CultureInfo.InvariantCulture);
}
