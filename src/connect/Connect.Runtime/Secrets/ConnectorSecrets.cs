using System.Text.RegularExpressions;
using Milena.Connect.Api;
using Milena.Connect.Runtime.Rest;
using Milena.Platform;
using Milena.Settings;

namespace Milena.Connect.Runtime;

/// <summary>
/// The secrets among one connector's settings: what <see cref="Redactor"/> recognizes, and what its plug-ins define as
/// passwords.
/// </summary>
/// <param name="settings">The connector's settings, with secret references still unresolved.</param>
internal sealed partial class ConnectorSecrets(IReadOnlyDictionary<string, string?> settings, WorkerDependencies parts)
{
    private readonly HashSet<string> _passwordSettings =
        [.. settings.Keys.SelectMany(name => FindPasswordSettings(name, settings, parts.Plugins))];

    public bool IsSecret(string name, string? value) =>
        Redactor.IsSecret(name, value, _passwordSettings.Contains(name));

    /// <summary>
    /// Creates a redactor for the connector's secrets, the worker's secrets, and all values from config providers.
    /// </summary>
    /// <exception cref="ConfigException">A provider's secret is missing.</exception>
    public Redactor CreateRedactor()
    {
        var references = settings.Values.SelectMany(value => Reference().Matches(value ?? ""))
            .Select(match => match.Value)
            .Distinct();
        var providerSecrets = parts.Resolve(references.ToDictionary(text => text, string? (text) => text))
            .Where(pair => pair.Key != pair.Value);
        var secretSettings = settings.Concat(parts.WorkerSettings)
            .Where(setting => IsSecret(setting.Key, setting.Value))
            .ToList();
        var redactor = new Redactor();
        foreach (var (_, secret) in secretSettings.Concat(providerSecrets))
        {
            redactor.Add(secret);
        }

        // A secret setting may list several HTTP headers, but a server's error may quote just one header's value. So
        // redact each value separately too.
        var headerSettings = secretSettings.Where(
            setting => _passwordSettings.Contains(setting.Key) && setting.Key.Split('.').Contains("headers"));
        foreach (var (_, headers) in headerSettings)
        {
            foreach (var header in headers!.Split(['|', ',', '\n']))
            {
                var lastWord = header.Trim().Split([':', ' '])[^1];
                redactor.Add(lastWord);
            }
        }

        return redactor;
    }

    /// <returns>Empty unless the setting names a plug-in's class.</returns>
    private static List<string> FindPasswordSettings(
        string setting, IReadOnlyDictionary<string, string?> settings, PluginCatalog plugins)
    {
        if (PluginSettings.PrefixOf(setting) is not { } prefix || settings[setting] is not { } name)
        {
            return [];
        }

        var versionSetting = prefix.Length == 0
            ? ConnectorSettings.PluginVersion
            : prefix + ConnectorSettings.PluginVersionSuffix;
        var version = settings.GetValueOrDefault(versionSetting);
        try
        {
            var plugin = setting.Split('.')[0] switch
            {
                "connector" => plugins.FindConnector(name, version) ?? plugins.FindConnector(name),
                ConnectorSettings.Transforms => plugins.Find(PluginKind.Transformation, name, version),
                ConnectorSettings.Predicates => plugins.Find(PluginKind.Predicate, name, version),
                "header" => plugins.Find(PluginKind.HeaderConverter, name, version),
                _ => plugins.Find(PluginKind.Converter, name, version),
            };
            if (plugin is null)
            {
                return [];
            }

            var passwordKeys = Validation.GetConfigDefinition(plugin).Where(key => key.Type == ConfigType.Password);
            return [.. passwordKeys.Select(key => prefix + key.Name)];
        }
        catch (ConfigException)
        {
            // The plug-in cannot be used on this worker. That must not fail a request for the settings of all
            // connectors.
            return [];
        }
    }

    /// <summary>Matches a config provider reference, such as <c>${file:path:key}</c>.</summary>
    [GeneratedRegex(@"\$\{[^}]*\}")]
    private static partial Regex Reference();
}
