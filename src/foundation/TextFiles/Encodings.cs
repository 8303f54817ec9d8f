using System.Globalization;
using System.Text;

namespace Milena.TextFiles;

/// <summary>Finds encodings by name, by byte order mark, or by the zero bytes typical of UTF-16 and UTF-32.</summary>
public static class Encodings
{
    /// <summary>How many bytes at the start of a text <see cref="FindWide"/> looks at.</summary>
    public const int HeadBytes = 1024;

    private static readonly UTF32Encoding BigEndianUtf32 = new(bigEndian: true, byteOrderMark: true);

    /// <summary>Java's names that .NET does not know.</summary>
    private static readonly Dictionary<string, string> JavaAliases = new(StringComparer.OrdinalIgnoreCase)
    {
        ["UTF8"] = "utf-8",
        ["ISO8859_1"] = "iso-8859-1",
        ["MacRoman"] = "macintosh",
        ["x-MacRoman"] = "macintosh",
        ["MacCentralEurope"] = "x-mac-ce",
        ["MacCyrillic"] = "x-mac-cyrillic",
        ["MS932"] = "shift_jis",
    };

    /// <summary>
    /// Finds an encoding by its name at IANA or in Java, such as <c>windows-1252</c> or <c>Cp1252</c>.
    /// </summary>
    /// <returns>Null if there is none.</returns>
    public static Encoding? Find(string name)
    {
        name = JavaAliases.GetValueOrDefault(name, name);
        try
        {
            if (name.StartsWith("cp", StringComparison.OrdinalIgnoreCase)
                && int.TryParse(name.AsSpan(2), CultureInfo.InvariantCulture, out var page))
            {
                return CodePagesEncodingProvider.Instance.GetEncoding(page) ?? Encoding.GetEncoding(page);
            }

            return CodePagesEncodingProvider.Instance.GetEncoding(name) ?? Encoding.GetEncoding(name);
        }
        catch (Exception e) when (e is ArgumentException or NotSupportedException)
        {
            return null;
        }
    }

    /// <summary>Looks for a byte order mark.</summary>
    /// <returns>The encoding that the text's byte order mark names; null if it has none.</returns>
    public static Encoding? FindMarked(ReadOnlySpan<byte> text) => text switch
    {
        [0xFF, 0xFE, 0, 0, ..] => Encoding.UTF32,
        [0, 0, 0xFE, 0xFF, ..] => BigEndianUtf32,
        [0xFF, 0xFE, ..] => Encoding.Unicode,
        [0xFE, 0xFF, ..] => Encoding.BigEndianUnicode,
        [0xEF, 0xBB, 0xBF, ..] => Encoding.UTF8,
        _ => null,
    };

    /// <summary>
    /// Recognizes UTF-16 and UTF-32 by a byte order mark, or by the zeros that they write beside each ASCII character.
    /// </summary>
    /// <returns>Null for all other encodings.</returns>
    public static Encoding? FindWide(ReadOnlySpan<byte> text)
    {
        if (FindMarked(text) is { } marked)
        {
            return marked is UTF8Encoding ? null : marked;
        }

        var head = text[..Math.Min(text.Length, HeadBytes)];
        var zerosAtEven = 0;
        var zerosAtOdd = 0;
        for (var i = 0; i < head.Length; i++)
        {
            if (head[i] != 0)
            {
                continue;
            }

            if (i % 2 == 0)
            {
                zerosAtEven++;
            }
            else
            {
                zerosAtOdd++;
            }
        }

        return head switch
        {
            [not 0, 0, 0, 0, not 0, 0, 0, 0, ..] => Encoding.UTF32,
            [0, 0, 0, not 0, 0, 0, 0, not 0, ..] => BigEndianUtf32,
            [not 0, 0, not 0, 0, ..] => Encoding.Unicode,
            [0, not 0, 0, not 0, ..] => Encoding.BigEndianUnicode,
            // In UTF-16 that is mostly ASCII, over half of the high bytes are zero, but few of the low bytes are.
            _ when zerosAtOdd > head.Length / 4 && zerosAtEven < zerosAtOdd / 8 => Encoding.Unicode,
            _ when zerosAtEven > head.Length / 4 && zerosAtOdd < zerosAtEven / 8 => Encoding.BigEndianUnicode,
            _ => null,
        };
    }

    /// <summary>Returns a copy of the encoding with another decoder fallback.</summary>
    internal static Encoding WithFallback(Encoding encoding, DecoderFallback fallback)
    {
        var copy = (Encoding)encoding.Clone();
        copy.DecoderFallback = fallback;
        return copy;
    }
}
