using System.Text;
using Milena.Settings;

namespace Milena.Host.Configuration;

/// <summary>The settings shared by all HTTP services of a node.</summary>
/// <param name="Authentication">
/// The accepted schemes: <c>basic</c>, <c>bearer</c> or both. Empty if no authentication is required.
/// </param>
public sealed record HttpSettings(IReadOnlyList<string> Authentication, bool HasTls)
{
    /// <inheritdoc cref="Http.HttpSecurity.AllowedHosts"/>
    public IReadOnlyList<string> AllowedHosts { get; init; } = [];

    /// <summary>The Kafka listener whose users and certificates the services take; null for the broker's.</summary>
    internal Listener? Listener { get; init; }

    /// <exception cref="StartupException">A setting has an invalid value.</exception>
    public static HttpSettings Read(IReadOnlyDictionary<string, string> own)
    {
        // For compatibility with Confluent's configuration, accept upper-case schemes and the value NONE.
        var schemes = SettingDefinition.SplitList(own.GetValueOrDefault(NodeKeys.HttpAuthentication, ""))
            .Select(scheme => scheme.ToLowerInvariant()).Distinct().ToList();
        if (schemes is ["none"])
        {
            schemes.Clear();
        }

        if (schemes.Find(scheme => scheme is not ("basic" or "bearer")) is { } unknown)
        {
            throw new StartupException(
                $"'{unknown}' is no value for {NodeKeys.HttpAuthentication}: it takes basic, bearer, or both with a comma in between.");
        }

        var hosts = SettingDefinition.SplitList(own.GetValueOrDefault(NodeKeys.HttpAllowedHosts, "")).ToList();
        if (hosts.Find(host => !IsHostPattern(host)) is { } invalid)
        {
            throw new StartupException(
                $"'{invalid}' is no value for {NodeKeys.HttpAllowedHosts}: it takes ASCII host names without a scheme or port, "
                + "such as milena.example.com or *.example.com, or * for all.");
        }

        return new HttpSettings(schemes, own.Flag(NodeKeys.HttpTls, @default: false)) { AllowedHosts = hosts };
    }

    private static bool IsHostPattern(string pattern)
    {
        if (pattern == "*")
        {
            return true;
        }

        var name = pattern.StartsWith("*.", StringComparison.Ordinal) ? pattern[2..] : pattern;
        return Ascii.IsValid(name) && Uri.CheckHostName(name) != UriHostNameType.Unknown;
    }
}
