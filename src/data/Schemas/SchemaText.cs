using Milena.TextFiles;

namespace Milena.Schemas;

/// <summary>
/// Decodes the text of a schema from files and requests, and defines the limits on its size and depth.
/// </summary>
public static class SchemaText
{
    /// <summary>Four times what a Kafka record holds by default, so that no stored schema is longer.</summary>
    public const int MaxLength = 4 * 1024 * 1024;

    /// <summary>
    /// Levels of JSON, types within types, or references of references. Code that follows them recurses, and must not
    /// exhaust a thread's stack.
    /// </summary>
    public const int MaxDepth = 500;

    /// <summary>
    /// Reads a file that an editor saved as UTF-8, UTF-16 or UTF-32, with a byte-order mark or without.
    /// </summary>
    /// <exception cref="InvalidSchemaException">The bytes are no text.</exception>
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
