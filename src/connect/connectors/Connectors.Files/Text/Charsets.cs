using System.Text;
using Milena.Connect.Api;
using Milena.TextFiles;
using UtfUnknown;

namespace Milena.Connectors.Files;

/// <summary>Finds out in which character set a file is written, and reads it as UTF-8.</summary>
internal static class Charsets
{
    /// <summary>
    /// For ISO character sets, the Windows code page for the same languages. A text with characters that the ISO set
    /// lacks is probably in that code page.
    /// </summary>
    private static readonly Dictionary<string, string> WindowsCodePages = new(StringComparer.OrdinalIgnoreCase)
    {
        ["iso-8859-2"] = "windows-1250",
        ["iso-8859-5"] = "windows-1251",
        ["iso-8859-7"] = "windows-1253",
        ["iso-8859-8"] = "windows-1255",
        ["iso-8859-9"] = "windows-1254",
        ["iso-8859-13"] = "windows-1257",
        ["iso-8859-15"] = "windows-1252",
    };

    /// <summary>
    /// A sentinel, compared by reference, for UTF-8 with invalid bytes. Such a file is transcoded to replace those
    /// bytes, because the JSON reader accepts only valid UTF-8.
    /// </summary>
    private static readonly UTF8Encoding DamagedUtf8 = new();

    /// <param name="given">The value of <paramref name="setting"/>; null to guess.</param>
    /// <param name="notices">What the user must know about the character set: one notice, or none.</param>
    /// <exception cref="DataException">The file is not a text file, or no character set fits it.</exception>
    public static Encoding ResolveEncoding(
        OpenedFile file,
        Encoding? given,
        string setting,
        out IReadOnlyList<string> notices,
        CancellationToken cancellation)
    {
        var (encoding, notice) = given is null
            ? GuessEncoding(file, setting, cancellation)
            : CheckEncoding(file, given, setting, cancellation);
        notices = notice is null ? [] : [notice];
        return encoding;
    }

    /// <summary>The text in UTF-8, without a byte order mark.</summary>
    public static Stream OpenText(OpenedFile file, Encoding encoding)
    {
        if (encoding is UTF8Encoding && !ReferenceEquals(encoding, DamagedUtf8))
        {
            return OpenBytes(file, encoding);
        }

        return OpenWithoutByteOrderMark(
            () => Encoding.CreateTranscodingStream(OpenBytes(file, encoding), encoding, Encoding.UTF8));
    }

    /// <summary>
    /// Opens the bytes without a UTF-8 byte order mark, whatever the character set is: programs may append rows in a
    /// code page to a file that begins with this mark.
    /// </summary>
    private static Stream OpenBytes(OpenedFile file, Encoding encoding)
    {
        var keepsEndMark = encoding is UnicodeEncoding or UTF32Encoding;
        Func<Stream> open = keepsEndMark ? file.OpenContent : file.OpenWithoutEndMark;
        return OpenWithoutByteOrderMark(open);
    }

    private static Stream OpenWithoutByteOrderMark(Func<Stream> open)
    {
        var text = open();
        Span<byte> start = stackalloc byte[3];
        if (text.ReadAtLeast(start, start.Length, throwOnEndOfStream: false) == start.Length
            && start.SequenceEqual("\uFEFF"u8))
        {
            return text;
        }

        text.Dispose();
        return open();
    }

    private static (Encoding, string?) GuessEncoding(OpenedFile file, string setting, CancellationToken cancellation)
    {
        RejectBinaryDocuments(file);
        try
        {
            var guess = EncodingGuess.Of(file.OpenContent, DetectCodePage, cancellation);
            if (guess.Notice is null)
            {
                return (guess.Encoding, null);
            }

            return (guess.Encoding, $"{guess.Notice}, with words such as '{guess.Example}': {setting} decides.");
        }
        catch (EncodingException e)
        {
            // With a detector, the guess fails only for UTF-8 with invalid bytes. No character set reads all of such a
            // file correctly.
            if (InvalidUtf8.Find(file.OpenContent, cancellation) is { } invalid
                && (invalid.IsCutOff || file.ReplacesInvalidBytes))
            {
                return (DamagedUtf8, DescribeDamage(invalid));
            }

            throw new DataException($"{file.Name}: {e.Message} Save the whole file as UTF-8.", e);
        }
    }

    private static (Encoding, string?) CheckEncoding(
        OpenedFile file, Encoding given, string setting, CancellationToken cancellation)
    {
        if (given is UTF8Encoding && InvalidUtf8.Find(file.OpenContent, cancellation) is { } invalid)
        {
            return (DamagedUtf8, DescribeDamage(invalid));
        }

        if (given.IsSingleByte
            && EncodingGuess.FindGarbled(() => OpenBytes(file, given), given, cancellation) is { } word)
        {
            return (given, $"It has words in UTF-8, which {given.WebName} reads as '{word}': {setting} decides.");
        }

        return (given, null);
    }

    private static string DescribeDamage(InvalidUtf8 invalid)
    {
        if (invalid.IsCutOff)
        {
            return $"It ends within a character of UTF-8 (line {invalid.Line}), which is read as U+FFFD.";
        }

        return $"It has bytes that are not UTF-8, first in line {invalid.Line}. They are read as U+FFFD: save the whole file as UTF-8.";
    }

    private static void RejectBinaryDocuments(OpenedFile file)
    {
        using var content = file.OpenContent();
        Span<byte> start = stackalloc byte[4];
        var count = content.ReadAtLeast(start, start.Length, throwOnEndOfStream: false);
        switch (start[..count])
        {
            // The signatures of ZIP (.xlsx) and of OLE compound files (.xls).
            case [(byte)'P', (byte)'K', 3, 4] or [0xD0, 0xCF, 0x11, 0xE0]:
                throw new DataException($"{file.Name} is a workbook or an archive, and no text. Save it as CSV.");
            case [(byte)'%', (byte)'P', (byte)'D', (byte)'F']:
                throw new DataException($"{file.Name} is a PDF, and no text.");
        }
    }

    private static Encoding? DetectCodePage(byte[] sample)
    {
        var name = CharsetDetector.DetectFromBytes(sample).Detected?.EncodingName;
        if (name is null or "iso-8859-1")
        {
            return null;
        }

        // The ISO sets have only control characters in this range.
        if (sample.AsSpan().ContainsAnyInRange((byte)0x80, (byte)0x9F))
        {
            name = WindowsCodePages.GetValueOrDefault(name, name);
        }

        return Encodings.Find(name);
    }
}
