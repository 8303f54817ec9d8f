using System.Collections.Frozen;
using System.Globalization;

namespace Milena.Settings;

/// <summary>The broker settings that a node was started with. Unset ones fall back to Kafka's defaults.</summary>
public sealed class StaticSettings
{
    private readonly FrozenDictionary<string, string> _configuredValues;

    /// <param name="set">Kafka's names and their values, already checked with <see cref="Check"/>.</param>
    public StaticSettings(IEnumerable<KeyValuePair<string, string>> set) =>
        _configuredValues = set.ToFrozenDictionary();

    /// <summary>
    /// Durations are clamped to what timers accept, because Kafka uses long.MaxValue to mean "never".
    /// </summary>
    private const long MaxMs = int.MaxValue - 1L;

    public static StaticSettings Defaults { get; } = new([]);

    /// <summary>The names that the configuration sets.</summary>
    public IEnumerable<string> SetNames => _configuredValues.Keys;

    /// <summary>The node's id; -1 for settings that belong to no node.</summary>
    public int NodeId => FindSet("node.id") is null ? -1 : GetInt("node.id");

    /// <returns>Null when the value is set neither here nor by default.</returns>
    public string? Find(string name) => _configuredValues.GetValueOrDefault(name) ?? GetDefinition(name).Default;

    /// <summary>The value that the configuration sets, null where it leaves the default.</summary>
    public string? FindSet(string name) => _configuredValues.GetValueOrDefault(name);

    public string GetString(string name) =>
        Find(name) ?? throw new InvalidOperationException($"The setting {name} has neither a value nor a default.");

    public int GetInt(string name) => int.Parse(GetString(name), CultureInfo.InvariantCulture);

    public long GetLong(string name) => long.Parse(GetString(name), CultureInfo.InvariantCulture);

    public bool GetBool(string name) => bool.Parse(GetString(name));

    public TimeSpan GetMs(string name) =>
        TimeSpan.FromMilliseconds(Math.Clamp(GetLong(name), (long)TimeSpan.MinValue.TotalMilliseconds, MaxMs));

    /// <returns>Null when the setting is known and the value fits it, else one line that says what to do.</returns>
    public static string? Check(string name, string value)
    {
        if (SettingTable.Broker.Find(name) is not { } definition)
        {
            return SettingTable.Broker.DescribeUnknown(name);
        }

        return definition.Check(value);
    }

    private static SettingDefinition GetDefinition(string name) =>
        SettingTable.Broker.Find(name)
        ?? throw new ArgumentException($"There is no broker setting {name}.", nameof(name));
}
