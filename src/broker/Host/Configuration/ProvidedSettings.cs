using Milena.Platform;
using Milena.Settings;
using Milena.Wire;

namespace Milena.Host.Configuration;

/// <summary>
/// Resolves references to <c>config.providers</c> in a node's settings, and redacts the values from messages.
/// </summary>
internal sealed class ProvidedSettings
{
    private readonly Redactor _redactor = new();

    /// <summary>Replaces the references in Kafka's settings and in Milena's own.</summary>
    /// <exception cref="StartupException">
    /// A provider is unknown, or a secret is missing or does not fit its setting.
    /// </exception>
    public static ProvidedSettings Substitute(
        Dictionary<string, string> kafka,
        Dictionary<string, string> nodeSettings,
        IEnumerable<KeyValuePair<string, string>> environment)
    {
        var provided = new ProvidedSettings();
        if (kafka.ContainsKey(SecretProviders.Setting))
        {
            provided.ResolveReferences(kafka, nodeSettings, environment);
        }

        return provided;
    }

    /// <summary>Redacts the values that providers have supplied from a message.</summary>
    public string Redact(string message) => _redactor.HideKnown(message);

    private void ResolveReferences(
        Dictionary<string, string> kafka,
        Dictionary<string, string> nodeSettings,
        IEnumerable<KeyValuePair<string, string>> environment)
    {
        var currentKey = SecretProviders.Setting;
        try
        {
            var providers = new SecretProviders(name => kafka.GetValueOrDefault(name))
            {
                Variable = name => environment.FirstOrDefault(pair => pair.Key == name).Value,
            };
            foreach (var settings in new[] { kafka, nodeSettings })
            {
                foreach (var key in settings.Keys.ToList())
                {
                    currentKey = key;
                    ResolveSetting(providers, settings, key);
                }
            }
        }
        catch (FormatException e)
        {
            throw new StartupException($"The setting {currentKey} cannot be used: {e.Message}");
        }
    }

    private void ResolveSetting(SecretProviders providers, Dictionary<string, string> settings, string key)
    {
        if (key.StartsWith(SecretProviders.Setting, StringComparison.Ordinal))
        {
            return;
        }

        var original = settings[key];
        var resolved = providers.Resolve(original);
        if (resolved == original)
        {
            return;
        }

        // Kafka trims values too, and a file with one secret mostly ends with a line break.
        var value = resolved.Trim();
        settings[key] = value;
        if (SettingTable.Broker.Find(key)?.Check(value) is not null)
        {
            throw new FormatException("what its provider gives is no value for it.");
        }

        _redactor.Add(value);
    }
}
