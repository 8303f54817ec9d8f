using System.Text;

namespace Milena.TextFiles;

/// <summary>Decodes a whole file that a user has written. A byte order mark is never part of the result.</summary>
/// <remarks>
/// Warnings and errors give the line number and how to fix the file; the caller adds the file name. They never quote
/// the text, because it may contain secrets.
/// </remarks>
public static class TextFile
{
    internal const string SaveAsUtf8Advice = "Save it as UTF-8.";

    /// <summary>Marks invalid bytes. A Unicode noncharacter is used, because U+FFFD can occur in valid text.</summary>
    internal const char InvalidBytesMarker = '\uFDEF';

    internal static readonly DecoderFallback MarkingFallback =
        new DecoderReplacementFallback(InvalidBytesMarker.ToString());

    /// <summary>Decodes Unicode, or else the code page that <see cref="EncodingGuess"/> finds.</summary>
    /// <param name="comments">
    /// The file's comment syntax. Invalid bytes that occur only in comments are tolerated, and cause no guessing.
    /// </param>
    /// <param name="tell">Receives the notice if a code page was guessed.</param>
    /// <exception cref="EncodingException">No encoding fits the text.</exception>
    public static string Decode(byte[] file, Comments comments, Action<string> tell)
    {
        var text = DecodeUnicode(file, comments, out var invalidLine);
        if (invalidLine is null)
        {
            return WithLineFeeds(text);
        }

        EncodingGuess guess;
        try
        {
            guess = EncodingGuess.Of(() => new MemoryStream(file));
        }
        catch (EncodingException e)
        {
            throw new EncodingException($"{e.Message} {SaveAsUtf8Advice}", e);
        }

        var notice = guess.Notice
            ?? throw new EncodingException(
                $"Line {invalidLine} is not valid {guess.Encoding.WebName}. {SaveAsUtf8Advice}");
        tell($"{notice}. If that is wrong, save it as UTF-8.");
        var preambleLength = Encodings.FindMarked(file)?.Preamble.Length ?? 0;
        return WithLineFeeds(guess.Encoding.GetString(file.AsSpan(preambleLength)));
    }

    /// <summary>
    /// Converts carriage returns to line feeds if the text has no line feeds. Otherwise a line comment would extend to
    /// the end of the file.
    /// </summary>
    public static string WithLineFeeds(string text) => text.Contains('\n') ? text : text.Replace('\r', '\n');

    /// <summary>
    /// Decodes Unicode, and never guesses: a wrong guess would change a password. Invalid bytes become U+FFFD.
    /// </summary>
    /// <remarks>
    /// Invalid bytes cause only a warning, because a password that was created with the same replacement still works.
    /// </remarks>
    /// <param name="tell">Receives the notice if there are invalid bytes outside of comments.</param>
    public static string DecodeSecrets(ReadOnlySpan<byte> file, Comments? comments, Action<string> tell)
    {
        var text = DecodeUnicode(file, comments, out var invalidLine);
        if (invalidLine is not null)
        {
            tell($"Line {invalidLine} is not in UTF-8. Its letters beyond ASCII are read as U+FFFD, also in a password. {SaveAsUtf8Advice}");
        }

        return text;
    }

    /// <summary>Decodes UTF-8, UTF-16 or UTF-32. Invalid bytes become U+FFFD.</summary>
    /// <param name="invalidLine">The first line with invalid bytes outside of comments; null if there is none.</param>
    public static string DecodeUnicode(ReadOnlySpan<byte> file, Comments? comments, out int? invalidLine)
    {
        var encoding = Encodings.FindWide(file) ?? Encoding.UTF8;
        var text = Encodings.WithFallback(encoding, MarkingFallback).GetString(file).TrimStart('\uFEFF');
        if (!text.Contains(InvalidBytesMarker))
        {
            invalidLine = null;
            return text;
        }

        var withoutComments = comments?.Blank(text) ?? text;
        var position = withoutComments.IndexOf(InvalidBytesMarker);
        invalidLine = position < 0 ? null : TextPlace.Of(text, position).Line;
        return text.Replace(InvalidBytesMarker, '\uFFFD');
    }

    /// <summary>
    /// Decodes certificates and keys in PEM. Files that were joined may have a byte order mark before each block.
    /// </summary>
    public static string DecodePem(ReadOnlySpan<byte> file) =>
        DecodeUnicode(file, comments: null, out _).Replace('\uFEFF', '\n');

    /// <inheritdoc cref="DecodePem"/>
    public static string ReadPem(string path) => DecodePem(File.ReadAllBytes(path));
}
