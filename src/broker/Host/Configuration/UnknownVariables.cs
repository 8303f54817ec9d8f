using System.Text.RegularExpressions;
using Milena.Platform;
using Milena.Settings;

namespace Milena.Host.Configuration;

/// <summary>
/// Tells a mistyped variable of a node from the variables that other programs have in the same environment.
/// </summary>
internal static partial class UnknownVariables
{
    /// <summary>Commands, builds and compose files read these.</summary>
    private static readonly string[] VariablesOfOtherPrograms =
        ["MILENA_SERVER", "MILENA_SCHEMA_REGISTRY", "MILENA_REGISTRY_LOGIN", "MILENA_REGISTRY_TOKEN", "MILENA_IMAGE"];

    /// <summary>
    /// Whether Kubernetes has set a variable for a service, whose name may be <c>milena</c>, <c>kafka</c> or
    /// <c>connect</c>.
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

        // Clients and Kafka's scripts have many variables with this prefix. Bitnami's image has CFG_ behind it.
        var name = key.StartsWith("cfg.", StringComparison.Ordinal) ? key["cfg.".Length..] : key;
        if (Spelling.FindMistyped(name, names.OfKafka) is not { } nearest)
        {
            return null;
        }

        return FormatWarning(variable, ToKafkaVariableName(nearest));
    }

    /// <summary>Kafka's settings count too, because their prefix is easily mistaken.</summary>
    private static string? FindNearestVariable(string name, SettingNames names)
    {
        var variables = names.OfKafka.ToDictionary(key => key, ToKafkaVariableName);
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
