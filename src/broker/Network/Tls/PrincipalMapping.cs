using System.Text.RegularExpressions;

namespace Milena.Network;

/// <summary>
/// Maps certificate subjects to user names by the rules in <c>ssl.principal.mapping.rules</c> (KIP-371). The first
/// matching rule wins.
/// </summary>
/// <remarks>
/// A rule is <c>DEFAULT</c>, for the subject itself, or <c>RULE:PATTERN/REPLACEMENT/</c> with an optional <c>L</c> or
/// <c>U</c> for lower or upper case.
/// </remarks>
public sealed partial class PrincipalMapping
{
    /// <summary>
    /// The timeout of a match. The subject comes from the client, and a pattern can be very slow on some inputs.
    /// </summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromMilliseconds(200);

    /// <summary>The rule <c>DEFAULT</c> has no pattern.</summary>
    private readonly List<(Regex? Pattern, string Replacement, string CaseFlag)> _rules = [];

    /// <exception cref="FormatException">A rule is not understood.</exception>
    public PrincipalMapping(string rules)
    {
        var position = 0;
        while (position < rules.Length)
        {
            var rule = Rule().Match(rules, position);
            if (!rule.Success)
            {
                throw new FormatException(
                    $"'{rules[position..]}' in ssl.principal.mapping.rules is no rule: "
                    + "it takes DEFAULT, or RULE:PATTERN/REPLACEMENT/ with L or U behind it.");
            }

            var pattern = rule.Groups["pattern"];
            if (pattern.Success)
            {
                _rules.Add(
                    (CompilePattern(pattern.Value), rule.Groups["replacement"].Value, rule.Groups["letters"].Value));
            }
            else
            {
                _rules.Add((null, "", ""));
            }

            position += rule.Length;
        }
    }

    public static PrincipalMapping Default { get; } = new("DEFAULT");

    /// <returns>The user name; null if no rule matches, or a match times out.</returns>
    public string? Map(string subject)
    {
        try
        {
            return ApplyFirstMatchingRule(subject);
        }
        catch (RegexMatchTimeoutException)
        {
            return null;
        }
    }

    private string? ApplyFirstMatchingRule(string subject)
    {
        foreach (var (pattern, replacement, caseFlag) in _rules)
        {
            if (pattern is null)
            {
                return subject;
            }

            if (pattern.Match(subject) is { Success: true } match)
            {
                var name = match.Result(replacement);
                return caseFlag switch
                {
                    "L" => name.ToLowerInvariant(),
                    "U" => name.ToUpperInvariant(),
                    _ => name,
                };
            }
        }

        return null;
    }

    private static Regex CompilePattern(string pattern)
    {
        try
        {
            // A rule has to fit the whole subject.
            return new Regex($@"\A(?:{pattern})\z", RegexOptions.CultureInvariant, Timeout);
        }
        catch (ArgumentException e)
        {
            throw new FormatException(
                $"The pattern '{pattern}' in ssl.principal.mapping.rules is not valid: {e.Message}", e);
        }
    }

    /// <summary>Matches one rule and its trailing comma at the current position. A backslash escapes a slash.</summary>
    [GeneratedRegex(
        @"\G\s*(?:DEFAULT|RULE:(?<pattern>(?:\\.|[^\\/])*)/(?<replacement>(?:\\.|[^\\/])*)/(?<letters>[LU]?))\s*(?:,|$)",
        RegexOptions.Singleline)]
    private static partial Regex Rule();
}
