using System.Globalization;

namespace Milena.Settings;

/// <summary>
/// Kafka's rules for a change of a running broker's settings that depend on the current values, or on other settings.
/// </summary>
public static class BrokerSettingRules
{
    private const string MaxConnectionsPerIp = "max.connections.per.ip";
    private const string MaxConnectionsPerIpOverrides = "max.connections.per.ip.overrides";

    /// <summary>The sizes of Kafka's thread pools. One change may halve or double them at most.</summary>
    internal static IReadOnlyList<string> ThreadCounts { get; } =
    [
        "background.threads",
        "num.io.threads",
        "num.network.threads",
        "num.replica.fetchers",
        "remote.log.reader.threads",
        "remote.log.manager.copier.thread.pool.size",
        "remote.log.manager.expiration.thread.pool.size",
        "remote.log.manager.follower.thread.pool.size",
    ];

    /// <param name="name">
    /// The setting that is set or deleted. Its value has already been validated in isolation.
    /// </param>
    /// <param name="before">Returns the value of a broker setting before the change.</param>
    /// <param name="after">Returns the value of a broker setting after all changes of the request.</param>
    /// <param name="afterForTopics">Returns the default of a topic setting after all changes of the request.</param>
    /// <returns>An error message, or null if the change is allowed.</returns>
    public static string? Check(
        string name, Func<string, string?> before, Func<string, string?> after, Func<string, string?> afterForTopics)
    {
        var value = after(name);
        return name switch
        {
            _ when ThreadCounts.Contains(name) => CheckThreads(name, ParseNumber(before(name)), ParseNumber(value)),
            "group.consumer.assignment.interval.ms" or "group.share.assignment.interval.ms"
                or "group.streams.assignment.interval.ms" =>
                CheckAssignmentInterval(name, after),
            "log.retention.ms" when ParseNumber(value) == 0 =>
                $"{name}=0 would delete all records at once. Use -1 for no limit, or at least 1.",
            "log.retention.ms" or "log.local.retention.ms" => CheckLocalRetention("ms", afterForTopics),
            "log.retention.bytes" or "log.local.retention.bytes" => CheckLocalRetention("bytes", afterForTopics),
            "log.roll.ms" when ParseNumber(value) < 1 => $"{name} must be at least 1.",
            "log.roll.jitter.ms" when ParseNumber(value) < 0 => $"{name} must not be negative.",
            "log.cleaner.dedupe.buffer.size"
                when ParseNumber(value) <= ParseNumber(after("log.cleaner.threads")) << 20 =>
                $"{name} must be more than 1 MiB for each of log.cleaner.threads.",
            MaxConnectionsPerIp or MaxConnectionsPerIpOverrides => CheckConnectionLimits(
                ParseNumber(after(MaxConnectionsPerIp)),
                SettingDefinition.SplitList(after(MaxConnectionsPerIpOverrides) ?? "")),
            _ => null,
        };
    }

    private static string? CheckThreads(string name, long? before, long? after)
    {
        if (before is null || after is null)
        {
            return null;
        }

        if (after < before / 2 || after > before * 2)
        {
            return $"{name} is {before}. One change can halve or double it at most, not make it {after}.";
        }

        return null;
    }

    private static string? CheckAssignmentInterval(string name, Func<string, string?> after)
    {
        var minSetting = name.Replace(".assignment.", ".min.assignment.", StringComparison.Ordinal);
        var maxSetting = name.Replace(".assignment.", ".max.assignment.", StringComparison.Ordinal);
        var value = ParseNumber(after(name));
        var isOutOfRange = value < ParseNumber(after(minSetting)) || value > ParseNumber(after(maxSetting));
        return isOutOfRange ? $"{name} must be from {minSetting} to {maxSetting}." : null;
    }

    private static string? CheckLocalRetention(string unit, Func<string, string?> afterForTopics)
    {
        var local = ParseNumber(afterForTopics($"local.retention.{unit}"));
        var total = ParseNumber(afterForTopics($"retention.{unit}"));
        // A retention of -1 means unlimited.
        var keepsMoreLocally = local == -1 || local > total;
        if (total is >= 0 && keepsMoreLocally)
        {
            return $"log.local.retention.{unit} must not keep more than log.retention.{unit}, which is {total}.";
        }

        return null;
    }

    private static string? CheckConnectionLimits(long? perAddress, string[] overrides)
    {
        if (perAddress == 0 && overrides.Length == 0)
        {
            return $"{MaxConnectionsPerIp}=0 would keep all clients out. Name those that may connect in {MaxConnectionsPerIpOverrides}.";
        }

        foreach (var pair in overrides)
        {
            if (pair.Split(':') is not [_, .., var count] || !int.TryParse(count, out _))
            {
                return $"'{pair}' in {MaxConnectionsPerIpOverrides} is not HOST:COUNT.";
            }
        }

        return null;
    }

    /// <summary>Returns null for an unset value. Comparisons with null are false, so the range checks pass.</summary>
    private static long? ParseNumber(string? text) =>
        text is null ? null : long.Parse(text, CultureInfo.InvariantCulture);
}
