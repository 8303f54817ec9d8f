using System.Text;
using System.Text.RegularExpressions;

namespace Milena.Host.Ldap;

/// <summary>An attribute whose values are, or contain, names of users or groups.</summary>
/// <param name="Pattern">
/// Extracts the name from a distinguished name, as its first capture group. Null if the whole value is the name.
/// </param>
internal sealed partial record LdapAttribute(string Type, Regex? Pattern)
{
    /// <summary>Extracts the names from attribute values, skipping values that do not match the pattern.</summary>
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
    /// Decodes the escapes of a distinguished name, such as <c>\,</c> and <c>\2C</c> (RFC 4514), so that the result can
    /// be compared with a login name.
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
