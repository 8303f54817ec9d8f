namespace Milena.Model;

/// <summary>
/// Limits the length of error messages. They quote what the client sent, which may already be as long as a protocol
/// string can be.
/// </summary>
internal static class ErrorText
{
    /// <summary>
    /// The maximum length in characters. Even when encoded as UTF-8, such a message fits in a protocol string.
    /// </summary>
    public const int MaxLength = 4_000;

    private const string Ellipsis = "…";

    /// <summary>Shortens the text of an error so that a response can carry it.</summary>
    /// <returns>The text, its end replaced by an ellipsis where it is longer than <see cref="MaxLength"/>.</returns>
    [return: System.Diagnostics.CodeAnalysis.NotNullIfNotNull(nameof(text))]
    public static string? Clip(string? text)
    {
        if (text is null || text.Length <= MaxLength)
        {
            return text;
        }

        var length = MaxLength - Ellipsis.Length;
        // Do not cut a surrogate pair in half.
        if (char.IsHighSurrogate(text[length - 1]))
        {
            length--;
        }

        return string.Concat(text.AsSpan(0, length), Ellipsis);
    }
}
