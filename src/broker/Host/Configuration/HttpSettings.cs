using Milena.Settings;

namespace Milena.Host.Configuration;

/// <summary>What all HTTP services of a node share.</summary>
/// <param name="Authentication">How clients may log in: <c>basic</c>, <c>bearer</c> or both. Empty where they need not.</param>
public sealed record HttpSettings(IReadOnlyList<string> Authentication, bool HasTls)
{
    /// <exception cref="StartupException">A value does not fit.</exception>
    public static HttpSettings Read(IReadOnlyDictionary<string, string> own)
    {
        // Confluent's services write the schemes in upper case, and have NONE.
        var schemes = SettingDefinition.SplitList(own.GetValueOrDefault(NodeKeys.HttpAuthentication, ""))
            .Select(scheme => scheme.ToLowerInvariant()).Distinct().ToList();
        if (schemes is ["none"])
        {
            schemes.Clear();
        }

        return schemes.Find(scheme => scheme is not ("basic" or "bearer")) is { } unknown
            ? throw new StartupException(
                $"'{unknown}' is no value for {NodeKeys.HttpAuthentication}: it takes basic, bearer, or both with a comma in between.")
            : new HttpSettings(schemes, own.Flag(NodeKeys.HttpTls, false));
    }
}
