using System.Formats.Asn1;
using System.Security.Cryptography.X509Certificates;
using System.Text;

namespace Milena.Network;

/// <summary>
/// Formats a certificate's subject as Java does (RFC 2253), because the rules and permissions of existing clusters use
/// this form:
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
    public static string? Format(X500DistinguishedName name)
    {
        try
        {
            return FormatRelativeNames(name);
        }
        catch (AsnContentException)
        {
            return null;
        }
    }

    private static string FormatRelativeNames(X500DistinguishedName name)
    {
        var relativeNames = new List<string>();
        var sequence = new AsnReader(name.RawData, AsnEncodingRules.BER).ReadSequence();
        while (sequence.HasData)
        {
            // A relative distinguished name may have several attributes, which are joined by a plus.
            var set = sequence.ReadSetOf(skipSortOrderValidation: true);
            var attributes = new List<string>();
            while (set.HasData)
            {
                var attribute = set.ReadSequence();
                attributes.Add(FormatAttribute(attribute.ReadObjectIdentifier(), attribute));
            }

            relativeNames.Add(string.Join('+', attributes));
        }

        relativeNames.Reverse();
        return string.Join(',', relativeNames);
    }

    private static string FormatAttribute(string oid, AsnReader value)
    {
        var tag = value.PeekTag();
        var tagNumber = (UniversalTagNumber)tag.TagValue;
        if (Keywords.TryGetValue(oid, out var keyword) && tag.TagClass == TagClass.Universal && IsText(tagNumber))
        {
            return $"{keyword}={EscapeValue(value.ReadCharacterString(tagNumber))}";
        }

        return $"{keyword ?? oid}=#{Convert.ToHexStringLower(value.ReadEncodedValue().Span)}";
    }

    private static bool IsText(UniversalTagNumber tag) =>
        tag is UniversalTagNumber.UTF8String or UniversalTagNumber.PrintableString or UniversalTagNumber.IA5String
        or UniversalTagNumber.BMPString or UniversalTagNumber.T61String;

    private static string EscapeValue(string text)
    {
        var escaped = new StringBuilder();
        for (var i = 0; i < text.Length; i++)
        {
            var needsEscape = text[i] switch
            {
                ',' or '+' or '"' or '\\' or '<' or '>' or ';' => true,
                '#' => i == 0,
                ' ' => i == 0 || i == text.Length - 1,
                _ => false,
            };
            if (needsEscape)
            {
                escaped.Append('\\');
            }

            escaped.Append(text[i]);
        }

        return escaped.ToString();
    }
}
