using System.Text.RegularExpressions;

namespace Milena.Connectors.Changes;

/// <summary>
/// Matches names against an include list and an exclude list. Each pattern must match the whole name, ignoring case.
/// Commas separate patterns; a comma after a backslash is part of a pattern.
/// </summary>
internal sealed partial class Patterns(string? include, string? exclude)
{
    private const string Begin = "^(?:";
    private const string End = ")$";

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(1);

    private readonly List<Regex>? _include = include is { Length: > 0 } ? Compile(include) : null;
    private readonly List<Regex> _exclude = exclude is { Length: > 0 } ? Compile(exclude) : [];

    public bool Matches(string name)
    {
        var isIncluded = _include is null || _include.Exists(pattern => pattern.IsMatch(name));
        return isIncluded && !_exclude.Exists(pattern => pattern.IsMatch(name));
    }

    /// <summary>The include patterns that match none of these names.</summary>
    public IEnumerable<string> FindUnused(IReadOnlyCollection<string> names) =>
        (_include ?? [])
            .Where(pattern => !names.Any(pattern.IsMatch))
            .Select(pattern => pattern.ToString()[Begin.Length..^End.Length]);

    public static string? FindProblem(string list)
    {
        try
        {
            Compile(list);
            return null;
        }
        catch (ArgumentException e)
        {
            return e.Message;
        }
    }

    private static List<Regex> Compile(string list) =>
    [
        .. Comma()
            .Split(list)
            .Select(text => text.Trim().Replace("\\,", ",", StringComparison.Ordinal))
            .Where(text => text.Length > 0)
            .Select(
                text => new Regex(
                    $"{Begin}{text}{End}", RegexOptions.IgnoreCase | RegexOptions.CultureInvariant, Timeout)),
    ];

    /// <summary>Matches a comma that is not escaped with a backslash.</summary>
    [GeneratedRegex(@"(?<!\\),")]
    private static partial Regex Comma();
}
