namespace Milena.Platform.Text;

/// <summary>A line has bytes that are not text in its encoding.</summary>
/// <remarks>The message never quotes the line, which may hold a secret. The caller adds the file's name.</remarks>
internal sealed class EncodingException(long line, string charset)
    : FormatException($"Line {line} is not in {charset}. Save it as UTF-8.")
{
    public long Line => line;

    /// <summary>The name of the encoding, such as <c>UTF-8</c>.</summary>
    public string Charset => charset;
}
