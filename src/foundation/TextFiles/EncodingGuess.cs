using System.Text;
using System.Text.Unicode;

namespace Milena.TextFiles;

/// <summary>The detected encoding of a text that does not declare one.</summary>
/// <param name="Notice">
/// A warning that the encoding was guessed, such as "It is not in UTF-8 (line 3), and is read as windows-1252". Null
/// for Unicode encodings.
/// </param>
public sealed record EncodingGuess(Encoding Encoding, string? Notice)
{
    private const int BlockBytes = 64 << 10;
    private const int MaxWords = 2000;
    private const int MaxWordLength = 200;
    private const int MaxUtf8CharBytes = 4;
    private const int MaxExampleLength = 30;

    /// <summary>
    /// A sample word decoded with the guessed code page, so that a user can check the guess; null for Unicode. The word
    /// may be part of a secret.
    /// </summary>
    public string? Example { get; private init; }

    /// <summary>
    /// Detects the encoding: UTF-16 or UTF-32 from the first bytes, else UTF-8 if the whole text is valid, else the
    /// most plausible code page.
    /// </summary>
    /// <param name="open">Opens the text at its start; called up to three times.</param>
    /// <param name="detect">
    /// Detects the encoding of a non-Latin sample, or returns null. If it is omitted, non-Latin code pages are
    /// rejected.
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
                return new EncodingGuess(wide, Notice: null);
            }
        }

        if (InvalidUtf8.Find(open, cancellation) is not { Line: var line } invalid)
        {
            return new EncodingGuess(Encoding.UTF8, Notice: null);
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
    /// Detects that the user has specified a code page for a text that is really UTF-8. Decoding would not fail,
    /// because a code page accepts any bytes, but it would garble the text.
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
                // Split a long word only at a UTF-8 character boundary, so that both parts stay valid.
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
