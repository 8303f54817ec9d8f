using System.Text.RegularExpressions;

namespace Milena.Connectors.Postgres;

/// <summary>What a pair of lists lets through. Each pattern is for the whole name, in any letter case. Commas separate patterns; a backslash before one makes it part of a pattern.</summary>
internal sealed partial class Patterns(string? include, string? exclude)
{
    private const string Begin = "^(?:";
    private const string End = ")$";

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(1);

    private readonly List<Regex>? _include = include is { Length: > 0 } ? Compile(include) : null;
    private readonly List<Regex> _exclude = exclude is { Length: > 0 } ? Compile(exclude) : [];

    public bool Has(string name) => (_include is null || _include.Exists(pattern => pattern.IsMatch(name))) && !_exclude.Exists(pattern => pattern.IsMatch(name));

    /// <summary>The patterns of the first list that let none of these names through.</summary>
    public IEnumerable<string> FindUnused(IReadOnlyCollection<string> names) => (_include ?? []).Where(pattern => !names.Any(pattern.IsMatch)).Select(pattern => pattern.ToString()[Begin.Length..^End.Length]);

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
        .. Comma().Split(list).Select(one => one.Trim().Replace("\\,", ",", StringComparison.Ordinal)).Where(one => one.Length > 0)
            .Select(one => new Regex($"{Begin}{one}{End}", RegexOptions.IgnoreCase | RegexOptions.CultureInvariant, Timeout)),
    ];

    [GeneratedRegex(@"(?<!\\),")]
    private static partial Regex Comma();
}
