using System.Globalization;
using System.Text;

namespace Milena.Schemas;

/// <summary>
/// Repairs JSON that other programs write into records and that Kafka's converter reads, but System.Text.Json refuses.
/// </summary>
internal static class RecordJson
{
    private const int EscapeLength = 6;

    /// <summary>Returns the JSON in UTF-8, without a leading byte order mark and trailing zero bytes.</summary>
    public static ReadOnlySpan<byte> Trim(ReadOnlySpan<byte> json)
    {
        json = json switch
        {
            [0xEF, 0xBB, 0xBF, .. var rest] => rest,
            [0xFF, 0xFE, .. var rest] => Encoding.UTF8.GetBytes(Encoding.Unicode.GetString(rest)),
            [0xFE, 0xFF, .. var rest] => Encoding.UTF8.GetBytes(Encoding.BigEndianUnicode.GetString(rest)),
            _ => json,
        };
        return json.TrimEnd((byte)0);
    }

    /// <summary>
    /// Applies <see cref="Trim"/>, and replaces each escaped unpaired surrogate with U+FFFD, because neither UTF-8 nor
    /// a database can store one. Unpaired surrogates occur when a program truncates a string in the middle of an emoji.
    /// </summary>
    /// <returns>A part of <paramref name="json"/>, unless characters had to be replaced.</returns>
    public static ReadOnlySpan<byte> Repair(ReadOnlySpan<byte> json)
    {
        json = Trim(json);
        byte[]? repaired = null;
        var position = 0;
        while (position < json.Length)
        {
            var distance = json[position..].IndexOf((byte)'\\');
            if (distance < 0)
            {
                break;
            }

            position += distance;
            var codeUnit = ReadUnicodeEscape(json, position);
            if (char.IsSurrogatePair(codeUnit, ReadUnicodeEscape(json, position + EscapeLength)))
            {
                position += EscapeLength;
            }
            else if (char.IsSurrogate(codeUnit))
            {
                repaired ??= json.ToArray();
                "\\uFFFD"u8.CopyTo(repaired.AsSpan(position));
            }

            // Skip the backslash and the escaped character, which may itself be a backslash.
            position += 2;
        }

        return repaired is null ? json : repaired;
    }

    /// <inheritdoc cref="Repair(ReadOnlySpan{byte})"/>
    public static ReadOnlyMemory<byte> Repair(byte[] json)
    {
        var repaired = Repair(json.AsSpan());
        if (json.AsSpan().Overlaps(repaired, out var start))
        {
            return json.AsMemory(start, repaired.Length);
        }

        return repaired.ToArray();
    }

    /// <summary>The character of the escape <c>\uXXXX</c> at this position; 0 if there is none.</summary>
    private static char ReadUnicodeEscape(ReadOnlySpan<byte> json, int position)
    {
        if (position + EscapeLength > json.Length || !json[position..].StartsWith("\\u"u8))
        {
            return '\0';
        }

        var hexDigits = json.Slice(position + 2, 4);
        var isHex = ushort.TryParse(
            hexDigits, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var unit);
        return isHex ? (char)unit : '\0';
    }
}
