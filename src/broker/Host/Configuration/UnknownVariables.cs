using System.Text.RegularExpressions;
using Milena.Platform;
using Milena.Settings;

namespace Milena.Host.Configuration;

/// <summary>
/// Distinguishes mistyped environment variables of a node from variables that belong to other programs.
/// </summary>
internal static partial class UnknownVariables
{
    /// <summary>Variables that CLI commands, builds, tests and Docker Compose files read, but the node does not.</summary>
    private static readonly string[] VariablesOfOtherPrograms =
    [
        "MILENA_SERVER", "MILENA_SCHEMA_REGISTRY", "MILENA_REGISTRY_LOGIN", "MILENA_REGISTRY_TOKEN", "MILENA_IMAGE",
        "MILENA_RELEASES",
    ];

    /// <summary>
    /// Whether a variable is a Kubernetes service link, such as <c>KAFKA_SERVICE_HOST</c>. Those variables look like
    /// settings if the service is named <c>milena</c>, <c>kafka</c> or <c>connect</c>.
    /// </summary>
    public static bool IsServiceLink(string variable, string value)
    {
        var isPortUrl = variable.EndsWith("_PORT", StringComparison.Ordinal)
            && value.Contains("://", StringComparison.Ordinal);
        return ServiceLink().IsMatch(variable) || isPortUrl;
    }

    /// <param name="variable">A variable that names no setting.</param>
    /// <returns>A warning; null if the variable is probably not meant for the node.</returns>
    public static string? Check(string variable, SettingNames names)
    {
        if (variable.StartsWith("MILENA_", StringComparison.OrdinalIgnoreCase))
        {
            if (VariablesOfOtherPrograms.Contains(variable))
            {
                return null;
            }

            return FormatWarning(variable, FindNearestVariable(variable["MILENA_".Length..], names));
        }

        if (SettingNames.ToKafkaSettingName(variable) is not { } key)
        {
            return null;
        }

        // Clients and Kafka's scripts also use many KAFKA_ variables, so warn only of near misses. Bitnami's image
        // uses the prefix KAFKA_CFG_, so remove that part before comparing.
        var name = key.StartsWith("cfg.", StringComparison.Ordinal) ? key["cfg.".Length..] : key;
        if (Spelling.FindMistyped(name, names.KafkaKeys) is not { } nearest)
        {
            return null;
        }

        return FormatWarning(variable, ToKafkaVariableName(nearest));
    }

    /// <summary>Also considers Kafka's settings, because users easily write MILENA_ instead of KAFKA_.</summary>
    private static string? FindNearestVariable(string name, SettingNames names)
    {
        var variables = names.KafkaKeys.ToDictionary(key => key, ToKafkaVariableName);
        foreach (var key in names.Keys)
        {
            variables[key["milena.".Length..]] = SettingNames.ToVariableName(key);
        }

        return Spelling.Nearest(name, variables.Keys) is { } nearest ? variables[nearest] : null;
    }

    private static string ToKafkaVariableName(string key) => "KAFKA_" + key
        .Replace("_", "__", StringComparison.Ordinal)
        .Replace("-", "___", StringComparison.Ordinal)
        .Replace('.', '_')
        .ToUpperInvariant();

    private static string FormatWarning(string variable, string? nearest) =>
        KnownKeys.Describe(variable, nearest, "variable");

    [GeneratedRegex(@"_(SERVICE_(HOST|PORT(_\w+)?)|PORT_\d+_(TCP|UDP|SCTP)(_\w+)?)$")]
    private static partial Regex ServiceLink();
}
