using Milena.Connect.Api;
using Milena.Wire;

namespace Milena.Connect.Runtime;

/// <summary>Resolves secret references in connector settings with the worker's <see cref="SecretProviders"/>.</summary>
/// <remarks>
/// The worker's providers are separate from the node's, so that users of the REST API cannot read the node's secrets.
/// </remarks>
internal sealed class ConfigProviders
{
    private readonly SecretProviders _providers;

    /// <exception cref="ConfigException">A provider's class is unknown.</exception>
    public ConfigProviders(IReadOnlyDictionary<string, string?> workerSettings) =>
        _providers = TranslateFormatErrors(
            () => new SecretProviders(name => workerSettings.GetValueOrDefault(name))
            {
                KeepsBackslashes = true,
                ConfinesLinks = true,
            });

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
