using System.Text.RegularExpressions;
using Milena.Connect.Api;
using Milena.Patterns;

namespace Milena.Connect.Runtime.Transforms;

/// <summary>A Java regular expression for topic names. Matching errors become Connect exceptions.</summary>
/// <exception cref="FormatException">The pattern is invalid.</exception>
internal sealed class TopicPattern(string pattern)
{
    private readonly RegularExpression _wholeNameRegex = new(pattern, RegexDialect.Java, isWhole: true);

    /// <summary>For <see cref="ConfigKey.FindProblem"/>.</summary>
    public static string? FindProblem(object pattern)
    {
        try
        {
            _ = new TopicPattern((string)pattern);
            return null;
        }
        catch (FormatException e)
        {
            return $"Invalid regex: {e.Message}";
        }
    }

    /// <summary>Whether the pattern matches the whole name.</summary>
    /// <exception cref="DataException">The pattern takes too long.</exception>
    public bool IsMatch(string topic) => TranslateTimeout(topic, () => _wholeNameRegex.IsMatch(topic));

    /// <summary>Creates a function that replaces the first match.</summary>
    /// <exception cref="ConfigException">The replacement is invalid.</exception>
    public Func<string, string> CreateReplacer(string replacement)
    {
        var regex = new RegularExpression(pattern, RegexDialect.Java);
        try
        {
            // A trial expansion reports an invalid replacement before the first record.
            regex.Expand(replacement, Match.Empty);
        }
        catch (FormatException e)
        {
            throw new ConfigException("replacement", replacement, e.Message);
        }

        return topic =>
            TranslateTimeout(topic, () => regex.Replace(topic, match => regex.Expand(replacement, match), count: 1));
    }

    private T TranslateTimeout<T>(string topic, Func<T> match)
    {
        try
        {
            return match();
        }
        catch (RegexMatchTimeoutException e)
        {
            throw new DataException($"The pattern {pattern} takes too long for '{topic}'.", e);
        }
    }
}
