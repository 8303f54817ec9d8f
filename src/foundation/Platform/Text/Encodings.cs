using System.Globalization;
using System.Text;

namespace Milena.Platform.Text;

/// <summary>Finds encodings by name or by byte order mark.</summary>
internal static class Encodings
{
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

    /// <summary>Returns a copy of the encoding that treats invalid bytes in another way.</summary>
    public static Encoding WithFallback(Encoding encoding, DecoderFallback fallback)
    {
        var copy = (Encoding)encoding.Clone();
        copy.DecoderFallback = fallback;
        return copy;
    }

    /// <summary>The name for messages, such as <c>UTF-8</c>.</summary>
    public static string NameOf(Encoding encoding) => encoding.WebName.ToUpperInvariant();
}
