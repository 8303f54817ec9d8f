using System.Text;
using Milena.Connect.Api;
using Milena.Platform.Text;
using UtfUnknown;

namespace Milena.Connectors.Files;

/// <summary>Finds out in which character set a file is written, and reads it as UTF-8.</summary>
internal static class Charsets
{
    public const int WesternCodePage = 1252;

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
        var known = given ?? FindMarkedEncoding(file, setting);
        var encoding = known ?? Encoding.UTF8;
        using var content = OpenBytes(file, encoding);
        if (InvalidBytes.Find(content, encoding, cancellation) is not { } invalid)
        {
            notices = [];
            return encoding;
        }

        var problem = $"Line {invalid.Line} is not in {Encodings.NameOf(encoding)}";
        if (known is null && !invalid.IsDamage && Guess(invalid.Block) is { } guessed && Fits(file, guessed, cancellation))
        {
            notices = [$"{problem}, so the file is read as {guessed.WebName}. That is a guess: {setting} decides."];
            return guessed;
        }

        var advice = $"Save the whole file as UTF-8, or name its character set in {setting}.";
        if (given is not UTF8Encoding && !invalid.IsCutOff && !file.ReplacesInvalidBytes)
        {
            throw new DataException($"{file.Name}: {problem}. {advice}");
        }

        notices = [$"{problem}. Invalid bytes are read as U+FFFD. {advice}"];
        return encoding is UTF8Encoding
            ? DamagedUtf8
            : Encodings.WithFallback(encoding, new DecoderReplacementFallback("\uFFFD"));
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

    /// <returns>Null if the file has no byte order mark.</returns>
    /// <exception cref="DataException">Its first bytes show that the file needs one, or is no text.</exception>
    private static Encoding? FindMarkedEncoding(OpenedFile file, string setting)
    {
        using var content = file.OpenContent();
        Span<byte> start = stackalloc byte[4];
        var count = content.ReadAtLeast(start, start.Length, throwOnEndOfStream: false);
        return Encodings.FindMarked(start[..count]) ?? start[..count] switch
        {
            // The signatures of ZIP (.xlsx) and of OLE compound files (.xls).
            [(byte)'P', (byte)'K', 3, 4] or [0xD0, 0xCF, 0x11, 0xE0] =>
                throw new DataException($"{file.Name} is a workbook or an archive, and no text. Save it as CSV."),
            [(byte)'%', (byte)'P', (byte)'D', (byte)'F'] =>
                throw new DataException($"{file.Name} is a PDF, and no text."),
            [not 0, 0, ..] or [0, not 0, ..] => throw new DataException(
                $"{file.Name}: Line 1 has zero bytes. Name the character set in {setting}, such as UTF-16LE."),
            _ => null,
        };
    }

    /// <returns>Null unless the detector is sure. It often takes a few Western letters for those of another page.</returns>
    private static Encoding? Guess(byte[] sample)
    {
        var result = CharsetDetector.DetectFromBytes(sample);
        if (result.Detected?.Encoding is not { } best || best is UTF8Encoding)
        {
            return null;
        }

        var western = result.Details.FirstOrDefault(other => other.Encoding?.CodePage == WesternCodePage)?.Encoding;
        return western is null || western.GetString(sample) == best.GetString(sample) ? western ?? best : null;
    }

    private static bool Fits(OpenedFile file, Encoding encoding, CancellationToken cancellation)
    {
        using var content = OpenBytes(file, encoding);
        return InvalidBytes.Find(content, encoding, cancellation) is null or { IsCutOff: true };
    }
}
