using Milena.TextFiles;

namespace Milena.Schemas;

/// <summary>
/// Decodes the text of a schema from files and requests, and defines the limits on its size and depth.
/// </summary>
internal static class SchemaText
{
    /// <summary>
    /// The maximum length in characters. At four times Kafka's default record size, it fits any stored schema.
    /// </summary>
    public const int MaxLength = 4 * 1024 * 1024;

    /// <summary>
    /// The maximum nesting of JSON, of types, and of references. The code that processes them is recursive, and must
    /// not overflow the stack.
    /// </summary>
    public const int MaxDepth = 500;

    /// <summary>
    /// Reads a file that an editor saved as UTF-8, UTF-16 or UTF-32, with a byte-order mark or without.
    /// </summary>
    /// <exception cref="InvalidSchemaException">The bytes are not valid in the detected encoding.</exception>
    public static string Decode(ReadOnlySpan<byte> file)
    {
        var text = TextFile.DecodeUnicode(file, null, out var invalidLine);
        if (invalidLine is not null)
        {
            throw new InvalidSchemaException(
                $"Line {invalidLine} is not valid {Encodings.FindWide(file)?.WebName ?? "utf-8"}.");
        }

        return text;
    }

    internal static string CheckLengthAndTrimBom(string text)
    {
        if (text.Length > MaxLength)
        {
            throw new InvalidSchemaException($"The schema has {text.Length} characters, and may have {MaxLength}.");
        }

        return text.TrimStart('\uFEFF');
    }
}
