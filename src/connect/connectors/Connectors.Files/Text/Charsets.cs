using System.Globalization;
using System.Text;
using System.Text.Unicode;
using Milena.Connect.Api;
using UtfUnknown;

namespace Milena.Connectors.Files;

/// <summary>Finds out in which character set a file is written, and reads it as UTF-8.</summary>
internal static class Charsets
{
    private const int BlockBytes = 1 << 20;

    /// <summary>How much of a text without Unicode is looked at.</summary>
    private const int SampleBytes = 64 << 10;

    private const string Western = "windows-1252";

    /// <summary>Where a text has characters that the ISO character sets lack, it is in the one of Windows for the same languages.</summary>
    private static readonly Dictionary<string, string> OfWindows = new(StringComparer.OrdinalIgnoreCase)
    {
        ["iso-8859-2"] = "windows-1250",
        ["iso-8859-5"] = "windows-1251",
        ["iso-8859-7"] = "windows-1253",
        ["iso-8859-8"] = "windows-1255",
        ["iso-8859-9"] = "windows-1254",
        ["iso-8859-13"] = "windows-1257",
        ["iso-8859-15"] = Western,
    };

    /// <summary>By names of Java too, such as Cp1252.</summary>
    /// <returns>Null where there is none.</returns>
    public static Encoding? Find(string name)
    {
        try
        {
            return name.StartsWith("cp", StringComparison.OrdinalIgnoreCase) && int.TryParse(name.AsSpan(2), CultureInfo.InvariantCulture, out var page)
                ? CodePagesEncodingProvider.Instance.GetEncoding(page) ?? Encoding.GetEncoding(page)
                : CodePagesEncodingProvider.Instance.GetEncoding(name) ?? Encoding.GetEncoding(name.Equals("UTF8", StringComparison.OrdinalIgnoreCase) ? "UTF-8" : name);
        }
        catch (ArgumentException)
        {
            return null;
        }
    }

    /// <param name="isSure">False where the text may have been written in another one.</param>
    /// <exception cref="DataException">It is no text.</exception>
    public static Encoding Detect(OpenedFile file, out bool isSure, CancellationToken cancellation)
    {
        isSure = true;
        using var content = file.OpenContent();
        var block = new byte[(int)Math.Min(BlockBytes, Math.Max(file.Found.Length, SampleBytes))];
        var (kept, isFirst) = (0, true);
        while (true)
        {
            cancellation.ThrowIfCancellationRequested();
            var count = kept + content.ReadAtLeast(block.AsSpan(kept), block.Length - kept, throwOnEndOfStream: false);
            var isLast = count < block.Length;
            ReadOnlySpan<byte> text = block.AsSpan(0, count);
            if (isFirst && FindUnicode(file.Name, text) is { } unicode)
            {
                return unicode;
            }

            isFirst = false;
            // A character may lie across the border of two blocks.
            var whole = isLast ? count : count - CutBytes(text);
            if (!Utf8.IsValid(text[..whole]))
            {
                isSure = false;
                return Guess(content, text, cancellation);
            }

            if (isLast)
            {
                return Encoding.UTF8;
            }

            text[whole..].CopyTo(block);
            kept = count - whole;
        }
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

    private static Encoding? FindUnicode(string name, ReadOnlySpan<byte> text)
    {
        switch (text)
        {
            case [0xFF, 0xFE, 0, 0, ..]:
                return Encoding.UTF32;
            case [0xFF, 0xFE, ..]:
                return Encoding.Unicode;
            case [0xFE, 0xFF, ..]:
                return Encoding.BigEndianUnicode;
            case [(byte)'P', (byte)'K', 3, 4, ..]:
            case [0xD0, 0xCF, 0x11, 0xE0, ..]:
                throw new DataException($"{name} is a workbook or an archive, and no text. Save it as CSV.");
            case [(byte)'%', (byte)'P', (byte)'D', (byte)'F', ..]:
                throw new DataException($"{name} is a PDF, and no text.");
        }

        // Latin letters in UTF-16 have a zero in every other byte.
        var start = text[..Math.Min(text.Length, 1024)];
        var (even, odd) = (0, 0);
        for (var i = 0; i < start.Length; i++)
        {
            even += start[i] == 0 && i % 2 == 0 ? 1 : 0;
            odd += start[i] == 0 && i % 2 == 1 ? 1 : 0;
        }

        return odd > start.Length / 4 && even < odd / 8 ? Encoding.Unicode : even > start.Length / 4 && odd < even / 8 ? Encoding.BigEndianUnicode : null;
    }

    private static Encoding Guess(Stream rest, ReadOnlySpan<byte> text, CancellationToken cancellation)
    {
        var first = text.IndexOfAnyExceptInRange((byte)0, (byte)127);
        var start = Math.Max(0, first - 256);
        var sample = text.Slice(start, Math.Min(SampleBytes, text.Length - start)).ToArray();
        var name = CharsetDetector.DetectFromBytes(sample).Detected?.EncodingName ?? Western;
        if (name.Equals("iso-8859-1", StringComparison.OrdinalIgnoreCase) || (OfWindows.ContainsKey(name) && HasOnlyWindowsLetters(rest, text, cancellation)))
        {
            name = OfWindows.GetValueOrDefault(name, Western);
        }

        return Find(name) ?? Find(Western)!;
    }

    /// <summary>Whether a byte stands somewhere that is a control character in the ISO character sets.</summary>
    private static bool HasOnlyWindowsLetters(Stream rest, ReadOnlySpan<byte> text, CancellationToken cancellation)
    {
        if (text.ContainsAnyInRange((byte)0x80, (byte)0x9F))
        {
            return true;
        }

        var block = new byte[SampleBytes];
        while (rest.Read(block) is var count and > 0)
        {
            cancellation.ThrowIfCancellationRequested();
            if (block.AsSpan(0, count).ContainsAnyInRange((byte)0x80, (byte)0x9F))
            {
                return true;
            }
        }

        return false;
    }

    /// <returns>How many bytes at the end belong to a character that is not whole.</returns>
    private static int CutBytes(ReadOnlySpan<byte> text)
    {
        for (var back = 1; back <= Math.Min(3, text.Length); back++)
        {
            var letter = text[^back];
            if (letter >= 0xC0)
            {
                return back < (letter >= 0xF0 ? 4 : letter >= 0xE0 ? 3 : 2) ? back : 0;
            }

            if (letter < 0x80)
            {
                return 0;
            }
        }

        return 0;
    }
}
