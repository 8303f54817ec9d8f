using System.Text;
using System.Text.Unicode;

namespace Milena.TextFiles;

/// <summary>The encoding of a text that does not name one.</summary>
/// <param name="Notice">
/// Why the text may be in another encoding, as a sentence about "It" without a full stop; null for Unicode.
/// </param>
public sealed record EncodingGuess(Encoding Encoding, string? Notice)
{
    private const int BlockBytes = 64 << 10;
    private const int MaxWords = 2000;
    private const int MaxWordLength = 200;
    private const int MaxUtf8CharBytes = 4;
    private const int MaxExampleLength = 30;

    /// <summary>
    /// A word as the code page reads it, by which a user can judge the guess; null for Unicode. It may be part of a
    /// secret.
    /// </summary>
    public string? Example { get; private init; }

    /// <summary>
    /// Reads the whole text: UTF-16 or UTF-32 if it shows their marks, UTF-8 if it is valid, else a code page.
    /// </summary>
    /// <param name="open">Opens the text at its start; called up to three times.</param>
    /// <param name="detect">
    /// Finds the encoding of a sample in another script than Latin, or returns null. Without it such a text is refused.
    /// </param>
    /// <exception cref="EncodingException">No encoding fits the text. The message names the line.</exception>
    public static EncodingGuess Of(
        Func<Stream> open, Func<byte[], Encoding?>? detect = null, CancellationToken cancellation = default)
    {
        using (var stream = open())
        {
            Span<byte> head = stackalloc byte[Encodings.HeadBytes];
            var length = stream.ReadAtLeast(head, head.Length, throwOnEndOfStream: false);
            if (Encodings.FindWide(head[..length]) is { } wide)
            {
                return new EncodingGuess(wide, null);
            }
        }

        if (InvalidUtf8.Find(open, cancellation) is not { Line: var line } invalid)
        {
            return new EncodingGuess(Encoding.UTF8, null);
        }

        var words = ReadNonAsciiWords(open, cancellation);
        var utf8WordCount = words.RemoveAll(word => Utf8.IsValid(word));
        if (utf8WordCount >= words.Count)
        {
            throw new EncodingException($"Line {line} is not in UTF-8, and other lines are.");
        }

        var encoding = LatinPages.Choose(words, invalid.HasMacLines);
        if (encoding is null)
        {
            if (detect is null)
            {
                throw new EncodingException($"Line {line} is not in UTF-8, and its character set is unclear.");
            }

            encoding = detect(invalid.Sample) ?? LatinPages.Western;
        }

        return new EncodingGuess(encoding, $"It is not in UTF-8 (line {line}), and is read as {encoding.WebName}")
        {
            Example = ChooseExample(words, encoding),
        };
    }

    /// <summary>
    /// Checks an encoding that the user has named. A code page accepts any bytes, and garbles a text that is in UTF-8.
    /// </summary>
    /// <returns>A garbled word, if most words beyond ASCII are in UTF-8; else null.</returns>
    public static string? FindGarbled(Func<Stream> open, Encoding codePage, CancellationToken cancellation = default)
    {
        var words = ReadNonAsciiWords(open, cancellation);
        var utf8Words = words.FindAll(word => Utf8.IsValid(word));
        return utf8Words.Count * 2 >= words.Count ? ChooseExample(utf8Words, codePage) : null;
    }

    /// <summary>Prefers a word to a single character, which says less about the encoding.</summary>
    private static string? ChooseExample(List<byte[]> words, Encoding encoding) =>
        words.OrderBy(word => word.Length == 1)
            .Select(word => string.Concat(encoding.GetString(word).Take(MaxExampleLength)))
            .FirstOrDefault();

    /// <summary>The distinct words that have bytes beyond ASCII, in the order of the text.</summary>
    private static List<byte[]> ReadNonAsciiWords(Func<Stream> open, CancellationToken cancellation)
    {
        using var text = open();
        var block = new byte[BlockBytes];
        var word = new byte[MaxWordLength];
        var words = new List<byte[]>();
        var seen = new HashSet<string>();
        var length = 0;
        while (words.Count < MaxWords)
        {
            var count = text.Read(block);
            if (count <= 0)
            {
                break;
            }

            cancellation.ThrowIfCancellationRequested();
            foreach (var value in block.AsSpan(0, count))
            {
                var isInWord = value >= 0x80 || char.IsAsciiLetter((char)value);
                // A long word is cut before the first byte of a character of UTF-8, so that both parts stay valid.
                var startsCharacter = value is < 0x80 or >= 0xC0;
                var shouldCut = startsCharacter && length >= MaxWordLength - MaxUtf8CharBytes;
                if (!isInWord || length == MaxWordLength || shouldCut)
                {
                    EndWord();
                }

                if (isInWord)
                {
                    word[length++] = value;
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
