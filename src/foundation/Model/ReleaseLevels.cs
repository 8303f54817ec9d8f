using System.Globalization;
using Milena.Platform;

namespace Milena.Model;

/// <summary>
/// The levels of the feature <see cref="Feature"/>. Level N stands for release 0.N.0: a cluster at that level admits no
/// broker of an earlier release.
/// </summary>
internal static class ReleaseLevels
{
    /// <summary>Also the read-only broker setting that has the cluster's level.</summary>
    public const string Feature = "milena.version";

    /// <summary>The read-only broker setting with each registered broker's level, such as <c>1=6,2=5</c>.</summary>
    public const string BrokersSetting = "milena.version.brokers";

    /// <summary>The level of a cluster that has agreed on none, and of a broker that registers none.</summary>
    public const short None = 0;

    /// <summary>The lowest level of a broker that may register.</summary>
    public const short Release05 = 5;

    /// <summary>From this level on, the metadata log has Milena's own record types.</summary>
    public const short Release06 = 6;

    /// <summary>Formats the value of <see cref="BrokersSetting"/>.</summary>
    public static string FormatBrokerLevels(IEnumerable<(int BrokerId, short Level)> brokers) =>
        string.Join(',', brokers.Select(broker => FormattableString.Invariant($"{broker.BrokerId}={broker.Level}")));

    /// <summary>Parses the value of <see cref="BrokersSetting"/>.</summary>
    /// <exception cref="FormatException">The text is no such value.</exception>
    public static IReadOnlyList<(int BrokerId, short Level)> ParseBrokerLevels(string text) =>
        [.. text.Split(',', StringSplitOptions.RemoveEmptyEntries).Select(ParseBrokerLevel)];

    private static (int BrokerId, short Level) ParseBrokerLevel(string entry)
    {
        var parts = entry.Split('=');
        var brokerId = int.Parse(parts[0], CultureInfo.InvariantCulture);
        return (brokerId, short.Parse(parts[^1], CultureInfo.InvariantCulture));
    }
}
