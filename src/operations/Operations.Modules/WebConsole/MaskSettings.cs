using System.Text.RegularExpressions;
using Milena.Operations.Records.Masking;
using Milena.Security;

namespace Milena.Operations.Modules.WebConsole;

/// <summary>What the console masks in records.</summary>
/// <param name="Except">The users that see everything.</param>
public sealed partial record MaskSettings(MaskRules Rules, IReadOnlySet<Principal> Except)
{
    /// <returns>Null if the user sees everything.</returns>
    internal MaskRules? For(Principal user) => Except.Contains(user) ? null : Rules;

    /// <returns>Null where nothing is masked.</returns>
    /// <exception cref="StartupException">A value is invalid.</exception>
    internal static MaskSettings? Read(Dictionary<string, string> own)
    {
        var (tags, fields) = (ListOf(NodeKeys.ConsoleMaskTags), ListOf(NodeKeys.ConsoleMaskFields));
        var users = UsersIn(own, NodeKeys.ConsoleMaskExcept);
        try
        {
            return tags.Count + fields.Count == 0 ? null : new MaskSettings(new MaskRules(tags, fields), users);
        }
        catch (FormatException e)
        {
            throw new StartupException($"{NodeKeys.ConsoleMaskFields}: {e.Message}");
        }

        List<string> ListOf(string key) =>
            [.. own.GetValueOrDefault(key, "").Split([',', ';'], StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)];
    }

    /// <summary>Reads a setting that lists users.</summary>
    /// <exception cref="StartupException">It names something else.</exception>
    internal static HashSet<Principal> UsersIn(Dictionary<string, string> own, string key)
    {
        var users = BetweenUsers().Split(own.GetValueOrDefault(key, "")).Select(user => user.Trim())
            .Where(user => user.Length > 0).Select(Principal.Parse).ToHashSet(Principal.ByName);
        return users.FirstOrDefault(user => user != Principal.User(user.Name)) is { } other
            ? throw new StartupException($"{key} takes users such as User:{other.Name}, with semicolons between them.")
            : users;
    }

    /// <summary>The name of a certificate's user has commas, and so has a list from a configuration file.</summary>
    [GeneratedRegex(@";|,(?=\s*User:)")]
    private static partial Regex BetweenUsers();
}
