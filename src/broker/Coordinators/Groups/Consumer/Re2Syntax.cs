using System.Text;
using System.Text.RegularExpressions;

namespace Milena.Coordinators.Groups.Consumer;

/// <summary>Translates a regular expression from RE2 syntax, which Kafka uses, to .NET syntax.</summary>
/// <remarks>Unknown constructs, such as <c>\C</c>, are left unchanged, and .NET rejects them.</remarks>
internal static class Re2Syntax
{
    /// <summary>The POSIX named classes, written for use inside brackets. ASCII is enough for topic names.</summary>
    private static readonly Dictionary<string, string> NamedClasses = new(StringComparer.Ordinal)
    {
        ["alnum"] = "0-9A-Za-z",
        ["alpha"] = "A-Za-z",
        ["ascii"] = @"\x00-\x7F",
        ["blank"] = @"\t ",
        ["cntrl"] = @"\x00-\x1F\x7F",
        ["digit"] = "0-9",
        ["graph"] = "!-~",
        ["lower"] = "a-z",
        ["print"] = " -~",
        ["punct"] = @"!-/:-@\[-`{-~",
        ["space"] = @"\t\n\v\f\r ",
        ["upper"] = "A-Z",
        ["word"] = "0-9A-Za-z_",
        ["xdigit"] = "0-9A-Fa-f",
    };

    public static string ToDotNet(string pattern)
    {
        var result = new StringBuilder(pattern.Length);
        for (var at = 0; at < pattern.Length;)
        {
            var rest = pattern.AsSpan(at);
            if (rest[0] == '[')
            {
                at += AppendClass(result, rest);
            }
            else if (rest.StartsWith("(?P<"))
            {
                result.Append("(?<");
                at += 4;
            }
            else
            {
                at += rest.StartsWith(@"\Q") ? AppendQuoted(result, rest) : AppendOne(result, rest);
            }
        }

        return result.ToString();
    }

    /// <returns>The number of pattern characters consumed, as in the methods below.</returns>
    private static int AppendClass(StringBuilder result, ReadOnlySpan<char> rest)
    {
        var at = rest.StartsWith("[^") ? 2 : 1;
        result.Append(rest[..at]);

        // A bracket that comes first does not end the class.
        for (var first = at; at < rest.Length && (rest[at] != ']' || at == first);)
        {
            var member = rest[at..];
            if (member.StartsWith("[:") && member.IndexOf(":]") is var end and > 0)
            {
                var name = member[2..end].ToString();
                result.Append(NamedClasses.GetValueOrDefault(name) ?? throw new ArgumentException($"there is no class [:{name}:]."));
                at += end + 2;
            }
            else if (member[0] == '[')
            {
                // Escape the bracket: .NET could read it as the start of a class subtraction.
                result.Append(@"\[");
                at++;
            }
            else
            {
                at += AppendOne(result, member);
            }
        }

        result.Append(rest[at..Math.Min(at + 1, rest.Length)]);
        return Math.Min(at + 1, rest.Length);
    }

    private static int AppendQuoted(StringBuilder result, ReadOnlySpan<char> rest)
    {
        var end = rest.IndexOf(@"\E");
        result.Append(Regex.Escape(rest[2..(end < 0 ? rest.Length : end)].ToString()));
        return end < 0 ? rest.Length : end + 2;
    }

    /// <summary>Appends one character or one escape sequence.</summary>
    private static int AppendOne(StringBuilder result, ReadOnlySpan<char> rest)
    {
        if (rest is ['\\', 'p' or 'P', not '{', ..])
        {
            result.Append(rest[..2]).Append('{').Append(rest[2]).Append('}');
            return 3;
        }

        var length = rest[0] == '\\' ? Math.Min(2, rest.Length) : 1;
        result.Append(rest[..length]);
        return length;
    }
}
