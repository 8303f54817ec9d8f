using System.Collections;

namespace Milena.Connect.Api;

/// <summary>The settings that a plug-in takes.</summary>
/// <example>
/// <code>
/// ConfigDefinition Config =
/// [
///     new("url", ConfigType.String, "Where the records are fetched.") { IsRequired = true, Importance = ConfigImportance.High },
///     new("poll.interval.ms", ConfigType.Long, "The pause between two requests.") { Default = "5000" },
/// ];
/// </code>
/// </example>
public sealed class ConfigDefinition : IReadOnlyCollection<ConfigKey>
{
    private readonly Dictionary<string, ConfigKey> _byName = [];
    private readonly List<ConfigKey> _keys = [];

    /// <summary>The number of settings.</summary>
    public int Count => _keys.Count;

    /// <summary>Appends a setting.</summary>
    /// <exception cref="ArgumentException">A setting with that name is already defined.</exception>
    public void Add(ConfigKey key)
    {
        _byName.Add(key.Name, key);
        _keys.Add(key);
    }

    /// <summary>Adds the settings in their order.</summary>
    /// <exception cref="ArgumentException">A setting with one of the names is already defined.</exception>
    public void AddRange(IEnumerable<ConfigKey> keys)
    {
        foreach (var key in keys)
        {
            Add(key);
        }
    }

    /// <summary>The setting with this name; null if there is none.</summary>
    public ConfigKey? Find(string name) => _byName.GetValueOrDefault(name);

    /// <summary>
    /// Parses settings as users write them. Unknown settings are ignored, because other components may use them.
    /// </summary>
    /// <exception cref="ConfigException">A setting is missing or wrong.</exception>
    public ConfigValues Parse(IReadOnlyDictionary<string, string?> settings)
    {
        var results = ParseAndValidate(settings, out var values);
        if (results.FirstOrDefault(result => result.Errors.Count > 0) is { } invalidResult)
        {
            throw new ConfigException(invalidResult.Errors[0]);
        }

        return values;
    }

    /// <summary>Checks every setting, and reports all errors.</summary>
    public IReadOnlyList<ConfigResult> Validate(IReadOnlyDictionary<string, string?> settings) =>
        ParseAndValidate(settings, out _);

    /// <summary>The settings in the order in which they were added.</summary>
    public IEnumerator<ConfigKey> GetEnumerator() => _keys.GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();

    private List<ConfigResult> ParseAndValidate(IReadOnlyDictionary<string, string?> settings, out ConfigValues values)
    {
        var parsed = new Dictionary<string, object?>();
        var problems = new Dictionary<string, string>();
        foreach (var key in _keys)
        {
            try
            {
                parsed[key.Name] = ConfigParser.Parse(key, settings.GetValueOrDefault(key.Name));
            }
            catch (ConfigException e)
            {
                parsed[key.Name] = null;
                problems[key.Name] = e.Message;
            }
        }

        values = new ConfigValues(this, settings, parsed);
        var results = new List<ConfigResult>(_keys.Count);
        foreach (var key in _keys)
        {
            var text = settings.GetValueOrDefault(key.Name) ?? key.Default;
            IReadOnlyList<string> errors = problems.TryGetValue(key.Name, out var problem) ? [problem] : [];
            var recommended = key.Recommend?.Invoke(values) ?? key.AllowedValues;
            var isVisible = key.IsVisible?.Invoke(values) ?? true;
            results.Add(new ConfigResult(key, text, errors, recommended, isVisible));
        }

        return results;
    }
}

/// <summary>The result of validating one setting.</summary>
/// <param name="Value">The text that the user gave, or else the setting's default.</param>
/// <param name="Errors">The error messages; empty if the value is valid.</param>
public sealed record ConfigResult(
    ConfigKey Key, string? Value, IReadOnlyList<string> Errors, IReadOnlyList<string> Recommended, bool IsVisible);
