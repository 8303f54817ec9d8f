namespace Milena.Connectors.Jdbc;

internal static class Reasons
{
    private const int MaxValueLength = 100;

    /// <summary>
    /// The exception's message, followed by those of its inner exceptions, where some drivers put the real cause.
    /// </summary>
    public static string Describe(Exception error)
    {
        var inner = error.InnerException;
        if (inner is null || error.Message.Contains(inner.Message, StringComparison.Ordinal))
        {
            return error.Message;
        }

        var message = error.Message.TrimEnd();
        var separator = message is [.., '.' or ':'] ? "" : ":";
        return $"{message}{separator} {Describe(inner)}";
    }

    /// <summary>Formats a value for an error message, and truncates a long one.</summary>
    public static string FormatValue(object? value)
    {
        var text = value switch
        {
            byte[] bytes => Convert.ToHexString(bytes, 0, Math.Min(bytes.Length, MaxValueLength)),
            _ => JavaText.Of(value),
        };
        var excerpt = string.Concat(text.EnumerateRunes().Take(MaxValueLength));
        var ellipsis = excerpt.Length < text.Length ? "…" : "";
        return excerpt.Replace("\0", "\\0", StringComparison.Ordinal) + ellipsis;
    }
}
