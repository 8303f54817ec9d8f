using System.Globalization;

namespace Milena.Connect.Api;

/// <summary>Parses one setting.</summary>
internal static class ConfigParser
{
    /// <exception cref="ConfigException">It is missing or wrong.</exception>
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

        var value = Read(key, key.Type == ConfigType.Password ? text : text.Trim());
        if (key.AllowedValues.Count > 0)
        {
            foreach (var item in value as IReadOnlyList<string> ?? [text.Trim()])
            {
                if (!key.AllowedValues.Contains(item, StringComparer.OrdinalIgnoreCase))
                {
                    throw new ConfigException(key.Name, item, $"Write one of {string.Join(", ", key.AllowedValues.Except([""]))}");
                }
            }
        }

        return key.FindProblem?.Invoke(value) is { } problem
            ? throw new ConfigException(key.Name, key.Type == ConfigType.Password ? Password.Hidden : text, problem)
            : value;
    }

    private static object Read(ConfigKey key, string text)
    {
        return key.Type switch
        {
            ConfigType.Boolean => bool.TryParse(text, out var value) ? value : throw Wrong("Write true or false"),
            ConfigType.Int =>
                int.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var value) ? value : throw NoNumber(),
            ConfigType.Short =>
                short.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var value) ? value : throw NoNumber(),
            ConfigType.Long =>
                long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var value) ? value : throw NoNumber(),
            ConfigType.Double => double.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out var value) ? value : throw NoNumber(),
            ConfigType.List => text.Length == 0 ? Array.Empty<string>() : text.Split(',', StringSplitOptions.TrimEntries),
            ConfigType.Password => new Password(text),
            _ => text,
        };

        ConfigException NoNumber() => Wrong($"Write a number that fits the type {key.Type.ToString().ToUpperInvariant()}");

        ConfigException Wrong(string reason) => new(key.Name, text, reason);
    }
}
