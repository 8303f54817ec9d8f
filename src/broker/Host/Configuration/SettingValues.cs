using System.Globalization;
using System.Text.RegularExpressions;
using Milena.Security;
using Milena.Settings;

namespace Milena.Host.Configuration;

/// <summary>
/// Parses the values of settings. An invalid value causes a <see cref="StartupException"/> that names the setting.
/// </summary>
public static partial class SettingValues
{
    public static bool Flag(this IReadOnlyDictionary<string, string> settings, string key, bool @default)
    {
        if (!settings.TryGetValue(key, out var text))
        {
            return @default;
        }

        if (!bool.TryParse(text, out var value))
        {
            throw new StartupException($"'{text}' is no value for {key}: it takes true or false.");
        }

        return value;
    }

    public static long Number(
        this IReadOnlyDictionary<string, string> settings, string key, long @default, long min, long max)
    {
        if (!settings.TryGetValue(key, out var text))
        {
            return @default;
        }

        if (!long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number)
            || number < min
            || number > max)
        {
            throw new StartupException($"'{text}' is no value for {key}: it takes a whole number from {min} to {max}.");
        }

        return number;
    }

    public static HashSet<Principal> Users(this IReadOnlyDictionary<string, string> settings, string key)
    {
        var users = BetweenUsers().Split(settings.GetValueOrDefault(key, ""))
            .Select(user => user.Trim())
            .Where(user => user.Length > 0)
            .Select(Principal.Parse)
            .ToHashSet(Principal.ByName);
        if (users.FirstOrDefault(user => user != Principal.User(user.Name)) is { } nonUser)
        {
            throw new StartupException($"{key} takes users such as User:{nonUser.Name}, with semicolons between them.");
        }

        return users;
    }

    /// <summary>Converts a comma-separated list of paths to full paths.</summary>
    public static IReadOnlyList<string> Paths(string list) =>
        [.. SettingDefinition.SplitList(list).Select(Path.GetFullPath)];

    /// <summary>
    /// Matches a semicolon, or a comma before <c>User:</c>. A list from a configuration file is joined with commas, but
    /// the distinguished name of a certificate contains commas too.
    /// </summary>
    [GeneratedRegex(@";|,(?=\s*User:)")]
    private static partial Regex BetweenUsers();
}
