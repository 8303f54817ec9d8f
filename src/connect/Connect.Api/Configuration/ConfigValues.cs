using System.Globalization;

namespace Milena.Connect.Api;

/// <summary>The settings of one plug-in, read and checked.</summary>
public sealed class ConfigValues
{
    private readonly ConfigDefinition _definition;
    private readonly IReadOnlyDictionary<string, object?> _values;

    internal ConfigValues(
        ConfigDefinition definition,
        IReadOnlyDictionary<string, string?> settings,
        IReadOnlyDictionary<string, object?> values)
    {
        _definition = definition;
        Settings = settings;
        _values = values;
    }

    /// <summary>All settings as they were given, also those that the plug-in does not define.</summary>
    public IReadOnlyDictionary<string, string?> Settings { get; }

    /// <summary>The value of a string, class or password setting; null if it has none.</summary>
    public string? Find(string name) => GetValue(name) switch
    {
        null => null,
        Password password => password.Value,
        IReadOnlyList<string> list => string.Join(',', list),
        var value => Convert.ToString(value, CultureInfo.InvariantCulture),
    };

    /// <inheritdoc cref="Find"/>
    /// <exception cref="ConfigException">The setting has no value.</exception>
    public string GetString(string name) => Find(name) ?? throw CreateMissingSettingError(name);

    /// <summary>The value of a setting of type Boolean.</summary>
    /// <exception cref="ConfigException">The setting has no value.</exception>
    public bool GetBoolean(string name) => GetValue(name) as bool? ?? throw CreateMissingSettingError(name);

    /// <summary>The value of a setting of type Short, Int or Long.</summary>
    /// <exception cref="ConfigException">The setting has no value.</exception>
    public long GetLong(string name) =>
        Convert.ToInt64(GetValue(name) ?? throw CreateMissingSettingError(name), CultureInfo.InvariantCulture);

    /// <inheritdoc cref="GetLong"/>
    public int GetInt(string name) => checked((int)GetLong(name));

    /// <summary>Reads a number of milliseconds as a duration.</summary>
    /// <exception cref="ConfigException">The setting has no value.</exception>
    public TimeSpan GetMs(string name) => TimeSpan.FromMilliseconds(GetLong(name));

    /// <summary>The value of a numeric setting, as a double.</summary>
    /// <exception cref="ConfigException">The setting has no value.</exception>
    public double GetDouble(string name) =>
        Convert.ToDouble(GetValue(name) ?? throw CreateMissingSettingError(name), CultureInfo.InvariantCulture);

    /// <summary>The items of a list; empty if the setting has no value.</summary>
    public IReadOnlyList<string> GetList(string name) => GetValue(name) as IReadOnlyList<string> ?? [];

    private object? GetValue(string name)
    {
        if (_definition.Find(name) is null)
        {
            throw new ArgumentException($"The setting '{name}' is not defined.", nameof(name));
        }

        return _values.GetValueOrDefault(name);
    }

    private static ConfigException CreateMissingSettingError(string name) =>
        new($"The required setting \"{name}\" is missing.");
}

/// <summary>A secret: no log and no response shows it.</summary>
public sealed record Password(string Value)
{
    /// <summary>The text that is shown in place of a secret.</summary>
    public const string Hidden = "[hidden]";

    /// <summary>Returns <see cref="Hidden"/>, so that the secret reaches no log.</summary>
    public override string ToString() => Hidden;
}
