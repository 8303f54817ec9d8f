using System.Formats.Asn1;
using System.Security.Cryptography.X509Certificates;
using System.Text;

namespace Milena.Network;

/// <summary>
/// Formats a certificate's subject as Java does (RFC 2253), because the rules and permissions of existing clusters use this form:
/// <c>CN=alice,O=Acme\, Inc.,C=SE</c>.
/// </summary>
internal static class DistinguishedName
{
    private static readonly Dictionary<string, string> Keywords = new()
    {
        ["2.5.4.3"] = "CN",
        ["2.5.4.6"] = "C",
        ["2.5.4.7"] = "L",
        ["2.5.4.8"] = "ST",
        ["2.5.4.9"] = "STREET",
        ["2.5.4.10"] = "O",
        ["2.5.4.11"] = "OU",
        ["0.9.2342.19200300.100.1.1"] = "UID",
        ["0.9.2342.19200300.100.1.25"] = "DC",
    };

    /// <returns>Null for a name that cannot be read.</returns>
    public static string? TextOf(X500DistinguishedName name)
    {
        try
        {
            return Read(name);
        }
        catch (AsnContentException)
        {
            return null;
        }
    }

    private static string Read(X500DistinguishedName name)
    {
        var parts = new List<string>();
        var all = new AsnReader(name.RawData, AsnEncodingRules.BER).ReadSequence();
        while (all.HasData)
        {
            // A relative distinguished name may have several attributes, which are joined by a plus.
            var set = all.ReadSetOf(skipSortOrderValidation: true);
            var pairs = new List<string>();
            while (set.HasData)
            {
                var pair = set.ReadSequence();
                pairs.Add(Write(pair.ReadObjectIdentifier(), pair));
            }

            parts.Add(string.Join('+', pairs));
        }

        parts.Reverse();
        return string.Join(',', parts);
    }

    private static string Write(string type, AsnReader value)
    {
        var tag = value.PeekTag();
        return Keywords.TryGetValue(type, out var keyword) && tag.TagClass == TagClass.Universal && IsText((UniversalTagNumber)tag.TagValue)
            ? $"{keyword}={Escape(value.ReadCharacterString((UniversalTagNumber)tag.TagValue))}"
            : $"{keyword ?? type}=#{Convert.ToHexStringLower(value.ReadEncodedValue().Span)}";
    }

    private static bool IsText(UniversalTagNumber tag) =>
        tag is UniversalTagNumber.UTF8String or UniversalTagNumber.PrintableString or UniversalTagNumber.IA5String
        or UniversalTagNumber.BMPString or UniversalTagNumber.T61String;

    private static string Escape(string text)
    {
        var escaped = new StringBuilder();
        for (var i = 0; i < text.Length; i++)
        {
            var isAtEdge = i == 0 || i == text.Length - 1;
            if (text[i] is ',' or '+' or '"' or '\\' or '<' or '>' or ';' || (text[i] == '#' && i == 0) || (text[i] == ' ' && isAtEdge))
            {
                escaped.Append('\\');
            }

            escaped.Append(text[i]);
        }

        return escaped.ToString();
    }
}
