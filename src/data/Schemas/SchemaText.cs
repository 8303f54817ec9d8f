using Milena.Platform.Text;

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

    /// <summary>Reads a file in UTF-8, or in the encoding that its byte order mark names.</summary>
    /// <exception cref="InvalidSchemaException">The bytes are not valid in that encoding.</exception>
    public static string Decode(ReadOnlySpan<byte> file)
    {
        try
        {
            return TextFile.Decode(file);
        }
        catch (EncodingException e)
        {
            throw new InvalidSchemaException(e.Message, e);
        }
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
