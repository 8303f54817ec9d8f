using System.Text;
using System.Text.RegularExpressions;

namespace Milena.Sql.Analysis;

/// <summary>Compiles LIKE. In a pattern, % matches any string and _ matches any character.</summary>
internal static class LikePattern
{
    /// <summary>The estimated memory that one wildcard adds to the regex.</summary>
    private const long WildcardBytes = 2048;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(1);

    /// <exception cref="SqlException">The value or the pattern is not a string.</exception>
    public static Compiled Compile(Compiled value, Compiled pattern, char? escape)
    {
        if (value.Type != SqlType.String || pattern.Type != SqlType.String)
        {
            throw new SqlException($"LIKE compares two STRING values, and not {value.Type} and {pattern.Type}.");
        }

        // Cache the last pattern and its regex in one object. Threads share the cache, and with two variables a thread
        // could see a pattern together with the wrong regex.
        var cached = new ParsedPattern("", new Regex("^$"));
        var guard = new CallGuard(Growth.None);
        return new Compiled(SqlType.Boolean, row =>
        {
            if (value.Evaluate(row) is not string text || pattern.Evaluate(row) is not string like)
            {
                return false;
            }

            var parsed = cached;
            if (like != parsed.Like)
            {
                var wildcardCount = like.AsSpan().CountAny('%', '_');
                guard.ReserveResultBytes(((int)Growth.Usual * Sizes.Of(like)) + (WildcardBytes * wildcardCount));
                parsed = new ParsedPattern(like, TranslateToRegex(like, escape));
                cached = parsed;
            }

            return parsed.Regex.IsMatch(text);
        });
    }

    /// <exception cref="FormatException">The pattern ends with the escape character.</exception>
    private static Regex TranslateToRegex(string like, char? escape)
    {
        var pattern = new StringBuilder(@"\A");
        for (var i = 0; i < like.Length; i++)
        {
            if (like[i] == escape)
            {
                i++;
                if (i == like.Length)
                {
                    throw new FormatException(
                        "The last character of the LIKE pattern escapes nothing. Double it to match the character itself.");
                }

                pattern.Append(Regex.Escape(like[i].ToString()));
                continue;
            }

            pattern.Append(like[i] switch
            {
                '%' => ".*",
                // A character outside the Basic Multilingual Plane is a surrogate pair in .NET.
                '_' => @"(?>[\uD800-\uDBFF][\uDC00-\uDFFF]|.)",
                var other => Regex.Escape(other.ToString()),
            });
        }

        return new Regex(
            pattern.Append(@"\z").ToString(), RegexOptions.Singleline | RegexOptions.CultureInvariant, Timeout);
    }

    private sealed record ParsedPattern(string Like, Regex Regex);
}
