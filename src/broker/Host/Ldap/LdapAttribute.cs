using System.Text;
using System.Text.RegularExpressions;

namespace Milena.Host.Ldap;

/// <summary>An attribute whose values are, or contain, names of users or groups.</summary>
/// <param name="Pattern">
/// Takes the name out of a distinguished name, as its first group. Null if the whole value is the name.
/// </param>
internal sealed partial record LdapAttribute(string Type, Regex? Pattern)
{
    /// <summary>The names in these values. A value that does not match the pattern has none.</summary>
    public IEnumerable<string> ExtractNames(IEnumerable<string> values)
    {
        if (Pattern is null)
        {
            return values;
        }

        return values
            .Select(value => Pattern.Match(value))
            .Where(match => match.Success)
            .Select(match => Unescape(match.Groups[1].Value));
    }

    /// <summary>
    /// The filter for entries with exactly this value (RFC 4515). Every byte is escaped against injection.
    /// </summary>
    public string CreateEqualityFilter(string value)
    {
        var escapedBytes = Encoding.UTF8.GetBytes(value).Select(octet => $@"\{Convert.ToHexString([octet])}");
        return $"({Type}={string.Concat(escapedBytes)})";
    }

    /// <summary>
    /// A distinguished name escapes a comma as <c>\,</c> or <c>\2C</c> (RFC 4514). A login name does not.
    /// </summary>
    private static string Unescape(string text) => Escape().Replace(text, DecodeEscape);

    private static string DecodeEscape(Match escape)
    {
        var letter = escape.Groups["letter"];
        if (letter.Success)
        {
            return letter.Value;
        }

        var hexDigits = escape.Value.Replace(@"\", "", StringComparison.Ordinal);
        return Encoding.UTF8.GetString(Convert.FromHexString(hexDigits));
    }

    [GeneratedRegex(@"(?:\\[0-9A-Fa-f]{2})+|\\(?<letter>.)")]
    private static partial Regex Escape();
}
