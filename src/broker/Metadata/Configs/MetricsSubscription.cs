using System.Globalization;
using System.Text.RegularExpressions;
using Milena.Patterns;
using Milena.Settings;

namespace Milena.Metadata.Configs;

/// <summary>The attributes of a client that a metrics subscription can match.</summary>
/// <param name="Port">Null for a client without a socket of its own.</param>
public sealed record MetricsClient(
    string InstanceId, string? ClientId, string SoftwareName, string SoftwareVersion, string Address, int? Port);

/// <summary>Selects the clients that push metrics to brokers, their metrics, and the interval (KIP-714).</summary>
public sealed class MetricsSubscription
{
    /// <summary>The member of <see cref="Metrics"/> that asks for all metrics.</summary>
    public const string All = "*";

    private static readonly Dictionary<string, Func<MetricsClient, string?>> Selectors = new()
    {
        ["client_instance_id"] = client => client.InstanceId,
        ["client_id"] = client => client.ClientId,
        ["client_software_name"] = client => client.SoftwareName,
        ["client_software_version"] = client => client.SoftwareVersion,
        ["client_source_address"] = client => client.Address,
        ["client_source_port"] = client => client.Port?.ToString(CultureInfo.InvariantCulture),
    };

    private readonly List<(Func<MetricsClient, string?> Of, RegularExpression Pattern)> _match = [];

    /// <param name="settings">The subscription's settings, already validated individually.</param>
    /// <exception cref="FormatException">An entry of <c>match</c> is invalid.</exception>
    public MetricsSubscription(IReadOnlyDictionary<string, string> settings)
    {
        Metrics = SettingDefinition.SplitList(ValueOf("metrics"));
        IntervalMs = int.Parse(ValueOf("interval.ms"), CultureInfo.InvariantCulture);
        foreach (var member in SettingDefinition.SplitList(ValueOf("match")))
        {
            var parts = member.Split('=', 2, StringSplitOptions.TrimEntries);
            if (parts is not [var name, { Length: > 0 } pattern] || !Selectors.TryGetValue(name, out var selector))
            {
                throw new FormatException(
                    $"'{member}' is not SELECTOR=PATTERN with one of the selectors {string.Join(", ", Selectors.Keys)}.");
            }

            _match.Add((selector, new RegularExpression(pattern, RegexDialect.Java, isWhole: true)));
        }

        string ValueOf(string name) =>
            settings.GetValueOrDefault(name) ?? SettingTable.ClientMetrics.Find(name)!.Default!;
    }

    /// <summary>The fallback for clients that match no subscription. They ask again after its interval.</summary>
    public static MetricsSubscription None { get; } = new(new Dictionary<string, string>());

    /// <summary>Prefixes of the names of metrics.</summary>
    public IReadOnlyList<string> Metrics { get; }

    public int IntervalMs { get; }

    /// <returns>An error message, or null if the settings are valid.</returns>
    public static string? Check(IReadOnlyDictionary<string, string> settings)
    {
        try
        {
            _ = new MetricsSubscription(settings);
            return null;
        }
        catch (FormatException e)
        {
            return $"Illegal client matching pattern: {e.Message}";
        }
    }

    /// <exception cref="RegexMatchTimeoutException">A pattern takes too long for this client's names.</exception>
    public bool Selects(MetricsClient client) =>
        _match.TrueForAll(entry => entry.Of(client) is { } text && entry.Pattern.IsMatch(text));
}
