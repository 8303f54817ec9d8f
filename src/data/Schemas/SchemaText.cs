using System.Text;

namespace Milena.Schemas;

/// <summary>The text of a schema as it comes from files and requests, and what bounds the work with it.</summary>
public static class SchemaText
{
    /// <summary>Four times what a Kafka record holds by default, so that no stored schema is longer.</summary>
    public const int MaxLength = 4 * 1024 * 1024;

    /// <summary>Levels of JSON, types within types, or references of references. Code that follows them recurses, and must not exhaust a thread's stack.</summary>
    public const int MaxDepth = 500;

    /// <summary>Reads a file that an editor saved as UTF-8, UTF-16 or UTF-32, with a byte-order mark or without.</summary>
    /// <exception cref="InvalidSchemaException">The bytes are no text.</exception>
    public static string Decode(ReadOnlySpan<byte> file)
    {
        // Schemas begin with an ASCII character, so the zeros among the first bytes tell the encoding where no mark does.
        Encoding encoding = file switch
        {
            [0xFF, 0xFE, 0, 0, ..] or [not 0, 0, 0, 0, ..] => new UTF32Encoding(bigEndian: false, byteOrderMark: true, throwOnInvalidCharacters: true),
            [0, 0, 0xFE, 0xFF, ..] or [0, 0, 0, not 0, ..] => new UTF32Encoding(bigEndian: true, byteOrderMark: true, throwOnInvalidCharacters: true),
            [0xFF, 0xFE, ..] or [not 0, 0, ..] => new UnicodeEncoding(bigEndian: false, byteOrderMark: true, throwOnInvalidBytes: true),
            [0xFE, 0xFF, ..] or [0, not 0, ..] => new UnicodeEncoding(bigEndian: true, byteOrderMark: true, throwOnInvalidBytes: true),
            _ => new UTF8Encoding(encoderShouldEmitUTF8Identifier: true, throwOnInvalidBytes: true),
        };
        try
        {
            return encoding.GetString(file).TrimStart('\uFEFF');
        }
        catch (DecoderFallbackException exception)
        {
            throw new InvalidSchemaException($"The text is not valid {encoding.WebName}: {exception.Message}", exception);
        }
    }

    internal static string Clean(string text) => text.Length <= MaxLength
        ? text.TrimStart('\uFEFF')
        : throw new InvalidSchemaException($"The schema has {text.Length} characters, and may have {MaxLength}.");
}
