using System.Text.Json.Nodes;
using Milena.Platform;
using Milena.Settings;

namespace Milena.Operations.Connectors;

/// <summary>
/// Finds which connector settings are secrets. Queries the worker once per plug-in. Not thread-safe.
/// </summary>
/// <param name="find">Sends a GET request for a path to the worker; returns null if the worker rejects it.</param>
public sealed class SecretSettings(Func<string, CancellationToken, Task<JsonNode?>> find)
{
    private static readonly string[] NeverSecret =
        [
            "name", "connector.class", "topics", "topics.regex", "tasks.max", "key.converter", "value.converter",
            "header.converter",
        ];

    private readonly Dictionary<string, List<string>?> _passwords = [];

    /// <summary>The names of the settings that are not to be shown.</summary>
    public async Task<HashSet<string>> FindHiddenAsync(
        IReadOnlyDictionary<string, string?> settings, CancellationToken cancellation = default)
    {
        var declared = await FindDeclaredAsync(settings, cancellation).ConfigureAwait(false)
            ?? [.. settings.Keys.Except(NeverSecret)];
        return [.. settings.Keys.Where(name => Redactor.IsSecret(name, settings[name], declared.Contains(name)))];
    }

    /// <summary>
    /// The settings that the connector, its converters, transforms and predicates define as passwords.
    /// </summary>
    /// <returns>
    /// Null if the worker cannot describe the connector, in which case any setting may be a password.
    /// </returns>
    public async Task<HashSet<string>?> FindDeclaredAsync(
        IReadOnlyDictionary<string, string?> settings, CancellationToken cancellation)
    {
        var declared = new HashSet<string>();
        foreach (var (name, plugin) in settings)
        {
            if (string.IsNullOrEmpty(plugin) || PluginSettings.PrefixOf(name) is not { } prefix)
            {
                continue;
            }

            var passwords = await GetPasswordSettingsAsync(plugin, cancellation).ConfigureAwait(false);
            if (passwords is null && prefix.Length == 0)
            {
                return null;
            }

            declared.UnionWith(passwords?.Select(password => prefix + password) ?? []);
        }

        return declared;
    }

    private async Task<List<string>?> GetPasswordSettingsAsync(string plugin, CancellationToken cancellation)
    {
        if (!_passwords.TryGetValue(plugin, out var passwords))
        {
            var keys = await find($"connector-plugins/{Uri.EscapeDataString(plugin)}/config", cancellation)
                .ConfigureAwait(false)
                as JsonArray;
            passwords = keys?.Where(key => (string?)key?["type"] == "PASSWORD")
                .Select(key => (string)key!["name"]!)
                .ToList();
            _passwords[plugin] = passwords;
        }

        return passwords;
    }
}
