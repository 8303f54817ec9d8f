using System.Text;

namespace Milena.Platform.Text;

/// <summary>Decodes a whole file that a user has written: in UTF-8, or as its byte order mark says.</summary>
internal static class TextFile
{
    /// <returns>The text without its byte order mark.</returns>
    /// <exception cref="EncodingException">The file has invalid bytes, or a zero byte.</exception>
    public static string Decode(ReadOnlySpan<byte> file)
    {
        var encoding = Encodings.FindMarked(file) ?? Encoding.UTF8;
        try
        {
            var text = Encodings.WithFallback(encoding, DecoderFallback.ExceptionFallback).GetString(file);

            // UTF-16 without a byte order mark is often valid UTF-8, but with zeros, which no text has.
            var zero = text.IndexOf('\0');
            if (zero >= 0)
            {
                throw CreateError(text[..zero]);
            }

            return RemoveMarks(text);
        }
        catch (DecoderFallbackException e)
        {
            throw CreateError(encoding.GetString(file[..Math.Clamp(e.Index, 0, file.Length)]));
        }

        EncodingException CreateError(string validText) => new(validText.Count('\n') + 1, Encodings.NameOf(encoding));
    }

    /// <inheritdoc cref="Decode"/>
    public static string Read(string path) => Decode(File.ReadAllBytes(path));

    /// <summary>
    /// Converts carriage returns to line feeds if the text has no line feeds. Otherwise a line comment would extend to
    /// the end of the file.
    /// </summary>
    public static string WithLineFeeds(string text) => text.Contains('\n') ? text : text.Replace('\r', '\n');

    /// <summary>
    /// Decodes certificates and keys in PEM. Only its ASCII blocks count, so any bytes may stand between them
    /// (RFC 7468). Files that were joined may have a byte order mark before each block.
    /// </summary>
    public static string DecodePem(ReadOnlySpan<byte> file) =>
        (Encodings.FindMarked(file) ?? Encoding.UTF8).GetString(file).Replace('\uFEFF', '\n');

    /// <inheritdoc cref="DecodePem"/>
    public static string ReadPem(string path) => DecodePem(File.ReadAllBytes(path));

    /// <summary>Files that were joined have a byte order mark at the start of each.</summary>
    private static string RemoveMarks(string text) =>
        text.TrimStart('\uFEFF').Replace("\n\uFEFF", "\n", StringComparison.Ordinal);
}
