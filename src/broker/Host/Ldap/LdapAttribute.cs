using System.Text;
using System.Text.RegularExpressions;

namespace Milena.Host.Ldap;

/// <summary>An attribute whose values are, or contain, names of users or groups.</summary>
/// <param name="Pattern">
/// Extracts the name from a distinguished name, as its first capture group. Null if the whole value is the name.
/// </param>
internal sealed record LdapAttribute(string Type, Regex? Pattern)
{
    /// <summary>How the directory compares the names. Only <c>memberUid</c> heeds case (RFC 2307).</summary>
    public StringComparer NameComparer => Type.Equals("memberUid", StringComparison.OrdinalIgnoreCase)
        ? StringComparer.Ordinal
        : StringComparer.OrdinalIgnoreCase;

    /// <summary>Extracts the names from attribute values, skipping values that do not match the pattern.</summary>
    public IEnumerable<string> ExtractNames(IEnumerable<string> values)
    {
        if (Pattern is null)
        {
            return values;
        }

        return values.Select(value => ExtractName(Pattern, value)).OfType<string>();
    }

    /// <summary>
    /// The filter for entries with exactly this value (RFC 4515). Every byte is escaped against injection.
    /// </summary>
    public string CreateEqualityFilter(string value)
    {
        var escapedBytes = Encoding.UTF8.GetBytes(value).Select(octet => $@"\{Convert.ToHexString([octet])}");
        return $"({Type}={string.Concat(escapedBytes)})";
    }

    /// <returns>Null if the value does not match the pattern.</returns>
    private static string? ExtractName(Regex pattern, string value)
    {
        // A pattern may expect the spelling that the directory has stored, such as a space after each comma.
        var match = pattern.Match(LdapNames.NormalizeDistinguishedName(value) ?? value);
        if (!match.Success)
        {
            match = pattern.Match(value);
        }

        return match.Success ? LdapNames.Unescape(match.Groups[1].Value) : null;
    }
}
