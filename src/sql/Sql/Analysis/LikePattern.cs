using System.Text;
using System.Text.RegularExpressions;
using Milena.Sql.Parsing;
using Milena.Sql.Types;

namespace Milena.Sql.Analysis;

/// <summary>Compares texts with patterns, where % stands for any text and _ for any character.</summary>
internal static class LikePattern
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(1);

    /// <exception cref="SqlException">One of both is no text.</exception>
    public static Compiled Compile(Compiled value, Compiled pattern, char? escape)
    {
        if (value.Type != SqlType.String || pattern.Type != SqlType.String)
        {
            throw new SqlException($"Like condition must be between strings, and not {value.Type} and {pattern.Type}.");
        }

        // Threads share it, and a pattern must not meet the text of another.
        var last = Tuple.Create("", new Regex("^$"));
        return new Compiled(SqlType.Boolean, row =>
        {
            if (value.Evaluate(row) is not string text || pattern.Evaluate(row) is not string wanted)
            {
                return false;
            }

            var known = last;
            if (wanted != known.Item1)
            {
                last = known = Tuple.Create(wanted, Parse(wanted, escape));
            }

            return known.Item2.IsMatch(text);
        });
    }

    /// <exception cref="FormatException">The escape has nothing behind it.</exception>
    private static Regex Parse(string like, char? escape)
    {
        var pattern = new StringBuilder(@"\A");
        for (var i = 0; i < like.Length; i++)
        {
            pattern.Append(like[i] switch
            {
                var sign when sign == escape => ++i < like.Length ? Regex.Escape(like[i].ToString()) : throw new FormatException("LIKE pattern must not end with escape character"),
                '%' => ".*",
                // Characters beyond the first plane are two in .NET.
                '_' => @"(?>[\uD800-\uDBFF][\uDC00-\uDFFF]|.)",
                var other => Regex.Escape(other.ToString()),
            });
        }

        return new Regex(pattern.Append(@"\z").ToString(), RegexOptions.Singleline | RegexOptions.CultureInvariant, Patience);
    }
}
