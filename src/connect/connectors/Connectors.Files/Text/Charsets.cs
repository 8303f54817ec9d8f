using System.Text;
using Milena.Connect.Api;
using Milena.TextFiles;
using UtfUnknown;

namespace Milena.Connectors.Files;

/// <summary>Finds out in which character set a file is written, and reads it as UTF-8.</summary>
internal static class Charsets
{
    /// <summary>Where a text has characters that the ISO character sets lack, it is in the one of Windows for the same languages.</summary>
    private static readonly Dictionary<string, string> OfWindows = new(StringComparer.OrdinalIgnoreCase)
    {
        ["iso-8859-2"] = "windows-1250",
        ["iso-8859-5"] = "windows-1251",
        ["iso-8859-7"] = "windows-1253",
        ["iso-8859-8"] = "windows-1255",
        ["iso-8859-9"] = "windows-1254",
        ["iso-8859-13"] = "windows-1257",
        ["iso-8859-15"] = "windows-1252",
    };

    /// <param name="given">The value of <paramref name="setting"/>; null to guess.</param>
    /// <param name="notices">What the user must know about the guess: one sentence, or none.</param>
    /// <exception cref="DataException">The file is no text, or no character set fits it.</exception>
    public static Encoding Of(OpenedFile file, Encoding? given, string setting, out IReadOnlyList<string> notices, CancellationToken cancellation)
    {
        notices = [];
        if (given is not null)
        {
            return given;
        }

        RefuseDocuments(file);
        try
        {
            var guess = EncodingGuess.Of(file.OpenContent, Detect, cancellation);
            notices = guess.Notice is null ? [] : [$"{guess.Notice}: {setting} decides."];
            return guess.Encoding;
        }
        catch (EncodingException e)
        {
            throw new DataException($"{file.Name}: {e.Message} Save it in one character set, or set {setting}.", e);
        }
    }

    /// <summary>For files other than CSV: the notice goes to the status at once.</summary>
    public static Encoding Of(OpenedFile file, Encoding? given, FileNotes notes, out IReadOnlyList<string> notices, CancellationToken cancellation)
    {
        var encoding = Of(file, given, SpoolConfig.Charset, out notices, cancellation);
        notes.Tell(file.Name, notices is [var notice] ? notice : null);
        return encoding;
    }

    /// <summary>The text in UTF-8, without a byte-order mark.</summary>
    public static Stream OpenText(OpenedFile file, Encoding encoding)
    {
        var text = Open();
        Span<byte> start = stackalloc byte[3];
        if (text.ReadAtLeast(start, start.Length, throwOnEndOfStream: false) == start.Length && start.SequenceEqual("\uFEFF"u8))
        {
            return text;
        }

        text.Dispose();
        return Open();

        Stream Open() => encoding is UTF8Encoding ? file.OpenContent() : Encoding.CreateTranscodingStream(file.OpenContent(), encoding, Encoding.UTF8);
    }

    private static void RefuseDocuments(OpenedFile file)
    {
        using var content = file.OpenContent();
        Span<byte> start = stackalloc byte[4];
        switch (start[..content.ReadAtLeast(start, start.Length, throwOnEndOfStream: false)])
        {
            case [(byte)'P', (byte)'K', 3, 4] or [0xD0, 0xCF, 0x11, 0xE0]:
                throw new DataException($"{file.Name} is a workbook or an archive, and no text. Save it as CSV.");
            case [(byte)'%', (byte)'P', (byte)'D', (byte)'F']:
                throw new DataException($"{file.Name} is a PDF, and no text.");
        }
    }

    private static Encoding? Detect(byte[] sample) => CharsetDetector.DetectFromBytes(sample).Detected?.EncodingName switch
    {
        null or "iso-8859-1" => null,
        var name when sample.AsSpan().ContainsAnyInRange((byte)0x80, (byte)0x9F) => Encodings.Find(OfWindows.GetValueOrDefault(name, name)),
        var name => Encodings.Find(name),
    };
}
