using Milena.Connect.Api;

namespace Milena.Connect.Runtime;

/// <summary>Helpers for settings that share a prefix, such as those of a converter or transform.</summary>
internal static class Prefixed
{
    /// <summary>Starts a plug-in whose settings the user writes with a prefix.</summary>
    /// <param name="settings">Without the prefix.</param>
    /// <exception cref="ConfigException">A setting is wrong. The message begins with the prefix.</exception>
    public static void Start(
        string prefix,
        ConfigDefinition definition,
        IReadOnlyDictionary<string, string?> settings,
        Action<ConfigValues> start)
    {
        try
        {
            start(definition.Parse(settings));
        }
        catch (ConfigException e)
        {
            throw new ConfigException($"{prefix}*: {e.Message}", e);
        }
    }

    extension(IReadOnlyDictionary<string, string?> settings)
    {
        /// <summary>
        /// Returns the settings that start with the prefix, with the prefix removed. For example, under
        /// <c>value.converter.</c>, the key <c>value.converter.schemas.enable</c> becomes <c>schemas.enable</c>.
        /// </summary>
        public Dictionary<string, string?> Under(string prefix) =>
            settings.Where(
                setting =>
                    setting.Key.StartsWith(prefix, StringComparison.Ordinal) && setting.Key.Length > prefix.Length)
                .ToDictionary(setting => setting.Key[prefix.Length..], setting => setting.Value);

        /// <summary>The items of a comma-separated list.</summary>
        public string[] ListOf(string name) =>
            (settings.GetValueOrDefault(name) ?? "")
                .Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
    }
}
