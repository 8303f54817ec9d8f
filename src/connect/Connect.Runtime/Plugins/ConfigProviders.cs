using Milena.Connect.Api;
using Milena.Wire;

namespace Milena.Connect.Runtime;

/// <summary>Puts secrets into the settings of connectors, by the <see cref="SecretProviders"/> of the worker.</summary>
/// <remarks>
/// These are not the node's providers. Otherwise any user of the REST interface could read the node's secrets.
/// </remarks>
internal sealed class ConfigProviders
{
    private readonly SecretProviders _providers;

    /// <param name="warn">Receives a sentence about each file that is not in Unicode.</param>
    /// <exception cref="ConfigException">A provider's class is unknown.</exception>
    public ConfigProviders(IReadOnlyDictionary<string, string?> worker, Action<string> warn) =>
        _providers = TranslateFormatErrors(
            () => new SecretProviders(name => worker.GetValueOrDefault(name), warn) { KeepsBackslashes = true });

    /// <summary>
    /// The settings with the secrets that they refer to. References to unknown providers stay as they are.
    /// </summary>
    /// <exception cref="ConfigException">A secret is missing, or cannot be read.</exception>
    public IReadOnlyDictionary<string, string?> Resolve(IReadOnlyDictionary<string, string?> settings) =>
        TranslateFormatErrors(
            () => settings.ToDictionary(setting => setting.Key, setting => ResolveValue(setting.Value)));

    private string? ResolveValue(string? value) => value is null ? null : _providers.Resolve(value);

    private static T TranslateFormatErrors<T>(Func<T> work)
    {
        try
        {
            return work();
        }
        catch (FormatException e)
        {
            throw new ConfigException(e.Message, e);
        }
    }
}
