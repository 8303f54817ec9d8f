using System.Text.RegularExpressions;

namespace Milena.Network;

/// <summary>Makes users' names out of the subjects of their certificates, by the rules in <c>ssl.principal.mapping.rules</c> (KIP-371); the first that fits counts.</summary>
/// <remarks>A rule is <c>DEFAULT</c>, the subject itself, or <c>RULE:PATTERN/REPLACEMENT/</c> with <c>L</c> or <c>U</c> behind it for small or capital letters.</remarks>
public sealed partial class PrincipalMapping
{
    /// <summary>The text comes from the client's certificate, and a pattern may take very long over some texts.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromMilliseconds(200);

    private readonly List<(Regex? Pattern, string Replacement, string Letters)> _rules = [];

    /// <exception cref="FormatException">A rule is not understood.</exception>
    public PrincipalMapping(string rules)
    {
        var position = 0;
        while (position < rules.Length)
        {
            var rule = Rule().Match(rules, position);
            if (!rule.Success)
            {
                throw new FormatException($"'{rules[position..]}' in ssl.principal.mapping.rules is no rule: it takes DEFAULT, or RULE:PATTERN/REPLACEMENT/ with L or U behind it.");
            }

            _rules.Add(rule.Groups["pattern"] is { Success: true, Value: var pattern } ? (Parse(pattern), rule.Groups["replacement"].Value, rule.Groups["letters"].Value) : (null, "", ""));
            position += rule.Length;
        }
    }

    public static PrincipalMapping Default { get; } = new("DEFAULT");

    /// <returns>The name; null where no rule fits, or one takes too long over this subject.</returns>
    public string? Map(string subject)
    {
        try
        {
            return Apply(subject);
        }
        catch (RegexMatchTimeoutException)
        {
            return null;
        }
    }

    private string? Apply(string subject)
    {
        foreach (var (pattern, replacement, letters) in _rules)
        {
            if (pattern is null)
            {
                return subject;
            }

            if (pattern.Match(subject) is { Success: true } match)
            {
                var name = match.Result(replacement);
                return letters switch { "L" => name.ToLowerInvariant(), "U" => name.ToUpperInvariant(), _ => name };
            }
        }

        return null;
    }

    private static Regex Parse(string pattern)
    {
        try
        {
            // A rule has to fit the whole subject.
            return new Regex($@"\A(?:{pattern})\z", RegexOptions.CultureInvariant, Patience);
        }
        catch (ArgumentException e)
        {
            throw new FormatException($"The pattern '{pattern}' in ssl.principal.mapping.rules is not valid: {e.Message}", e);
        }
    }

    [GeneratedRegex(@"\G\s*(?:DEFAULT|RULE:(?<pattern>(?:\\.|[^\\/])*)/(?<replacement>(?:\\.|[^\\/])*)/(?<letters>[LU]?))\s*(?:,|$)", RegexOptions.Singleline)]
    private static partial Regex Rule();
}
