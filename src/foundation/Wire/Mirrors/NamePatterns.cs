using System.Text.RegularExpressions;

namespace Milena.Wire;

/// <summary>
/// Tests whether any of a list of regular expressions matches a whole name. <c>*</c> matches all. Immutable.
/// </summary>
/// <remarks>
/// A list may have thousands of plain names, which exceeds the size limit of a non-backtracking regex. Plain names are
/// therefore looked up in hash sets.
/// </remarks>
internal sealed partial class NamePatterns
{
    /// <summary>
    /// The plain names, grouped by length and then by the positions of their dots. A dot matches any character, so a
    /// lookup first replaces the candidate's characters at those positions with dots.
    /// </summary>
    private readonly ILookup<int, (int[] Dots, HashSet<string> Names)> _names;

    private readonly List<Regex> _expressions;

    /// <exception cref="ArgumentException">A pattern is invalid.</exception>
    /// <exception cref="NotSupportedException">A pattern needs backtracking, or is too large.</exception>
    public NamePatterns(IEnumerable<string> patterns)
    {
        var byIsPlainName = patterns.ToLookup(PlainName().IsMatch);
        _names = byIsPlainName[true].GroupBy(name => (name.Length, string.Join(',', FindDotPositions(name))))
            .ToLookup(shape => shape.Key.Length, shape => (FindDotPositions(shape.First()), shape.ToHashSet()));
        _expressions = Compile([.. byIsPlainName[false].Select(ToAlternative)]);
    }

    public bool IsMatch(string name) =>
        _names[name.Length].Any(shape => shape.Names.Contains(ReplaceWithDots(name, shape.Dots)))
        || _expressions.Exists(regex => regex.IsMatch(name));

    /// <summary>Wraps a pattern in a group. It is parsed alone first, to reject unbalanced parentheses.</summary>
    private static string ToAlternative(string pattern) => pattern == "*" ? ".*" : $"(?:{new Regex(pattern)})";

    private static int[] FindDotPositions(string name) =>
        [.. Enumerable.Range(0, name.Length).Where(index => name[index] == '.')];

    private static string ReplaceWithDots(string name, int[] dots)
    {
        var characters = name.ToCharArray();
        foreach (var index in dots)
        {
            characters[index] = '.';
        }

        return new string(characters);
    }

    private static List<Regex> Compile(string[] patterns)
    {
        if (patterns.Length == 0)
        {
            return [];
        }

        try
        {
            var anyOf = $@"\A(?:{string.Join('|', patterns)})\z";
            return [new Regex(anyOf, RegexOptions.NonBacktracking | RegexOptions.Singleline)];
        }
        catch (NotSupportedException) when (patterns.Length > 1)
        {
            // The combined regex may be too large, so split the list.
            var half = patterns.Length / 2;
            return [.. Compile(patterns[..half]), .. Compile(patterns[half..])];
        }
    }

    [GeneratedRegex(@"\A[A-Za-z0-9._-]+\z")]
    private static partial Regex PlainName();
}
