using System.Globalization;

namespace Milena.Settings;

/// <summary>
/// Rules that bind the settings of one group to each other, and to the bounds that the brokers' settings give.
/// </summary>
public static class GroupSettingRules
{
    /// <param name="configs">The group's settings, each already valid by itself.</param>
    /// <returns>Null when the settings go together, else what is wrong.</returns>
    public static string? Check(IReadOnlyDictionary<string, string> configs, StaticSettings brokers)
    {
        foreach (var (name, value) in configs.OrderBy(config => config.Key, StringComparer.Ordinal))
        {
            var dot = name.IndexOf('.', StringComparison.Ordinal);
            // The bound of streams.num.standby.replicas is group.streams.max.standby.replicas.
            var rest = name[dot..].Replace(".num.", ".", StringComparison.Ordinal);
            var min = $"group.{name[..dot]}.min{rest}";
            var max = $"group.{name[..dot]}.max{rest}";
            if (SettingTable.Broker.Find(min) is not null && ParseNumber(value) < brokers.GetLong(min))
            {
                return $"{name} must be greater than or equal to {min}";
            }

            if (SettingTable.Broker.Find(max) is not null && ParseNumber(value) > brokers.GetLong(max))
            {
                return $"{name} must be less than or equal to {max}";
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
