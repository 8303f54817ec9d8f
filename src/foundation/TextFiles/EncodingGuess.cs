using System.Buffers;
using System.Text;
using System.Text.Unicode;

namespace Milena.TextFiles;

/// <summary>The encoding of a text that does not name one.</summary>
/// <param name="Notice">Why the text may be in another encoding, as a sentence about "It" without a full stop; null for Unicode.</param>
public sealed record EncodingGuess(Encoding Encoding, string? Notice)
{
    private const int BlockBytes = 64 << 10;
    private const int MostWords = 2000;
    private const int LongestWord = 200;

    /// <summary>Reads the whole text: UTF-16 or UTF-32 if it shows their marks, UTF-8 if it is valid, else a code page.</summary>
    /// <param name="open">Opens the text at its start; called up to three times.</param>
    /// <param name="detect">Finds the encoding of a sample in another script than Latin, or returns null. Without it such a text is refused.</param>
    /// <exception cref="EncodingException">No encoding fits the text. The message names the line.</exception>
    public static EncodingGuess Of(Func<Stream> open, Func<byte[], Encoding?>? detect = null, CancellationToken cancellation = default)
    {
        using (var start = open())
        {
            Span<byte> head = stackalloc byte[Encodings.HeadBytes];
            if (Encodings.FindWide(head[..start.ReadAtLeast(head, head.Length, throwOnEndOfStream: false)]) is { } wide)
            {
                return new EncodingGuess(wide, null);
            }
        }

        if (FindInvalid(open, cancellation) is not var (line, sample))
        {
            return new EncodingGuess(Encoding.UTF8, null);
        }

        var words = WordsOf(open, cancellation);
        var inUtf8 = words.RemoveAll(word => Utf8.IsValid(word));
        if (inUtf8 >= words.Count)
        {
            throw new EncodingException($"Line {line} is not in UTF-8, and other lines are.");
        }

        var encoding = LatinPages.Choose(words)
            ?? (detect is null
                ? throw new EncodingException($"Line {line} is not in UTF-8, and its character set is unclear.")
                : detect(sample) ?? LatinPages.Western);
        return new EncodingGuess(encoding, $"It is not in UTF-8 (line {line}), and is read as {encoding.WebName}");
    }

    /// <returns>The first line that is not valid UTF-8, and the bytes from there on; null if there is none.</returns>
    private static (long Line, byte[] Sample)? FindInvalid(Func<Stream> open, CancellationToken cancellation)
    {
        using var text = open();
        var (block, characters) = (new byte[BlockBytes], new char[BlockBytes]);
        var (kept, line) = (0, 1L);
        while (true)
        {
            cancellation.ThrowIfCancellationRequested();
            var count = kept + text.ReadAtLeast(block.AsSpan(kept), block.Length - kept, throwOnEndOfStream: false);
            var isLast = count < block.Length;
            var status = Utf8.ToUtf16(block.AsSpan(0, count), characters, out var valid, out _, replaceInvalidSequences: false, isLast);
            line += block.AsSpan(0, valid).Count((byte)'\n');
            if (status == OperationStatus.InvalidData)
            {
                var more = new byte[BlockBytes];
                var moreCount = text.ReadAtLeast(more, more.Length, throwOnEndOfStream: false);
                return (line, [.. block.AsSpan((block.AsSpan(0, valid).LastIndexOf((byte)'\n') + 1)..count), .. more.AsSpan(0, moreCount)]);
            }

            if (isLast)
            {
                return null;
            }

            // A character may lie across the border of two blocks.
            block.AsSpan(valid..count).CopyTo(block);
            kept = count - valid;
        }
    }

    /// <summary>The distinct words that have bytes beyond ASCII, in the order of the text.</summary>
    private static List<byte[]> WordsOf(Func<Stream> open, CancellationToken cancellation)
    {
        using var text = open();
        var (block, word) = (new byte[BlockBytes], new byte[LongestWord]);
        var (words, seen, length) = (new List<byte[]>(), new HashSet<string>(), 0);
        while (words.Count < MostWords && text.Read(block) is var count and > 0)
        {
            cancellation.ThrowIfCancellationRequested();
            foreach (var one in block.AsSpan(0, count))
            {
                var isInWord = one >= 0x80 || char.IsAsciiLetter((char)one);
                // A long word is cut before the first byte of a character of UTF-8, so that both parts stay valid.
                if (!isInWord || length == LongestWord || (length > LongestWord - 5 && one is < 0x80 or >= 0xC0))
                {
                    EndWord();
                }

                if (isInWord)
                {
                    word[length++] = one;
                }
            }
        }

        EndWord();
        return words;

        void EndWord()
        {
            if (!Ascii.IsValid(word.AsSpan(0, length)) && seen.Add(Encoding.Latin1.GetString(word, 0, length)))
            {
                words.Add(word[..length]);
            }

            length = 0;
        }
    }
}
