using System.Globalization;
using System.Numerics;

namespace Milena.Connect.Api;

/// <summary>Parses one setting.</summary>
internal static class ConfigParser
{
    /// <exception cref="ConfigException">The setting is missing or invalid.</exception>
    public static object? Parse(ConfigKey key, string? text)
    {
        text ??= key.Default;
        if (text is null)
        {
            if (key.IsRequired)
            {
                throw new ConfigException($"The required setting \"{key.Name}\" is missing.");
            }

            return null;
        }

        var isPassword = key.Type == ConfigType.Password;
        var value = ParseValue(key, isPassword ? text : text.Trim());
        if (key.AllowedValues.Count > 0)
        {
            EnsureAllowed(key, value as IReadOnlyList<string> ?? [text.Trim()]);
        }

        if (key.FindProblem?.Invoke(value) is { } problem)
        {
            var displayText = isPassword ? Password.Hidden : text;
            throw new ConfigException(key.Name, displayText, problem);
        }

        return value;
    }

    private static void EnsureAllowed(ConfigKey key, IReadOnlyList<string> items)
    {
        foreach (var item in items)
        {
            if (!key.AllowedValues.Contains(item, StringComparer.OrdinalIgnoreCase))
            {
                var choices = string.Join(", ", key.AllowedValues.Except([""]));
                throw new ConfigException(key.Name, item, $"Write one of {choices}");
            }
        }
    }

    private static object ParseValue(ConfigKey key, string text) => key.Type switch
    {
        ConfigType.Boolean => ParseBoolean(key, text),
        ConfigType.Int => ParseNumber<int>(key, text, NumberStyles.AllowLeadingSign),
        ConfigType.Short => ParseNumber<short>(key, text, NumberStyles.AllowLeadingSign),
        ConfigType.Long => ParseNumber<long>(key, text, NumberStyles.AllowLeadingSign),
        ConfigType.Double => ParseNumber<double>(key, text, NumberStyles.Float),
        ConfigType.List when text.Length == 0 => Array.Empty<string>(),
        ConfigType.List => text.Split(',', StringSplitOptions.TrimEntries),
        ConfigType.Password => new Password(text),
        _ => text,
    };

    private static bool ParseBoolean(ConfigKey key, string text)
    {
        if (!bool.TryParse(text, out var value))
        {
            throw new ConfigException(key.Name, text, "Write true or false");
        }

        return value;
    }

    private static T ParseNumber<T>(ConfigKey key, string text, NumberStyles styles)
        where T : struct, INumberBase<T>
    {
        if (!T.TryParse(text, styles, CultureInfo.InvariantCulture, out var value))
        {
            var typeName = key.Type.ToString().ToUpperInvariant();
            throw new ConfigException(key.Name, text, $"Write a number that fits the type {typeName}");
        }

        return value;
    }
}
