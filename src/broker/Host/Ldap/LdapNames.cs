using System.Text;
using System.Text.RegularExpressions;

namespace Milena.Host.Ldap;

/// <summary>Gives one spelling to the names that a directory treats as equal (RFC 4514, RFC 4518).</summary>
/// <remarks>Case is kept, because ACLs show these names. Compare the results without case.</remarks>
internal static partial class LdapNames
{
    /// <summary>The other names of the attributes that distinguished names commonly have (RFC 4519).</summary>
    private static readonly Dictionary<string, string> ShortTypes = new(StringComparer.OrdinalIgnoreCase)
    {
        ["userid"] = "uid",
        ["0.9.2342.19200300.100.1.1"] = "uid",
        ["commonName"] = "cn",
        ["2.5.4.3"] = "cn",
        ["organizationName"] = "o",
        ["2.5.4.10"] = "o",
        ["organizationalUnitName"] = "ou",
        ["2.5.4.11"] = "ou",
        ["domainComponent"] = "dc",
        ["0.9.2342.19200300.100.1.25"] = "dc",
    };

    /// <summary>Removes spaces at both ends, and repeated ones. Allocates nothing if there are none.</summary>
    public static string RemoveExtraSpaces(string name) => Spaces().Replace(name, " ").Trim();

    /// <summary>
    /// Writes a distinguished name with short attribute names, without extra spaces, and with hexadecimal escapes.
    /// </summary>
    /// <returns>Null if the text is no distinguished name.</returns>
    public static string? NormalizeDistinguishedName(string text)
    {
        var name = DistinguishedName().Match(text);
        if (!name.Success)
        {
            return null;
        }

        var types = name.Groups["type"].Captures;
        var values = name.Groups["value"].Captures;
        var separators = name.Groups["separator"].Captures;
        var normalized = new StringBuilder();
        for (var i = 0; i < types.Count; i++)
        {
            var value = RemoveExtraSpaces(Unescape(values[i].Value));
            normalized.Append(ShortTypes.GetValueOrDefault(types[i].Value, types[i].Value))
                .Append('=')
                .Append(SpecialCharacter().Replace(value, special => $@"\{(int)special.Value[0]:X2}"))
                .Append(separators[i].Value.Replace(';', ','));
        }

        return normalized.ToString();
    }

    /// <summary>Decodes the escapes of a distinguished name, such as <c>\,</c> and <c>\2C</c>.</summary>
    public static string Unescape(string text) => Escape().Replace(text, DecodeEscape);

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

    /// <remarks>A value of <c>uniqueMember</c> may end with a bit string, which is no part of the name.</remarks>
    [GeneratedRegex(
        """
        \A(?>
            \s* (?:oid\.)? (?<type>[a-z0-9.-]+) \s* = \s*
            (?: "(?<value>(?:\\.|[^"\\])*)" \s* | (?<value>(?:\\.|[^,;+\\])*?) )
            (?: (?<separator>[,;+]) | (?:\#'[01]*'B)? (?<separator>\z) )
        )+\z
        """,
        RegexOptions.IgnorePatternWhitespace | RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex DistinguishedName();

    [GeneratedRegex(@"\s{2,}|[^\S ]")]
    private static partial Regex Spaces();

    [GeneratedRegex("""[,;+"<>\\]""")]
    private static partial Regex SpecialCharacter();

    [GeneratedRegex(@"(?:\\[0-9A-Fa-f]{2})+|\\(?<letter>.)")]
    private static partial Regex Escape();
}
