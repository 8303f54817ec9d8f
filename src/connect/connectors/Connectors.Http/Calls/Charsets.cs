using System.Text;
using Milena.Platform.Text;

namespace Milena.Connectors.Http;

/// <summary>Decodes HTTP bodies according to their character set.</summary>
internal static class Charsets
{
    private static readonly UTF8Encoding StrictUtf8 =
        new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    /// <param name="charset">As in <c>Content-Type</c>; null for UTF-8.</param>
    /// <returns>The body in UTF-8, without a byte order mark.</returns>
    /// <exception cref="ConnectException">The character set is unknown.</exception>
    public static ReadOnlyMemory<byte> ToUtf8(byte[] body, string? charset)
    {
        var encoding = Encodings.FindMarked(body) ?? GetEncoding(charset);
        var start = body.AsSpan().StartsWith(encoding.Preamble) ? encoding.Preamble.Length : 0;
        if (encoding.CodePage == StrictUtf8.CodePage)
        {
            return body.AsMemory(start);
        }

        var strict = Encodings.WithFallback(encoding, DecoderFallback.ExceptionFallback);
        return StrictUtf8.GetBytes(strict.GetString(body, start, body.Length - start));
    }

    /// <exception cref="DecoderFallbackException">The body is not in that character set.</exception>
    public static string ToText(byte[] body, string? charset) => StrictUtf8.GetString(ToUtf8(body, charset).Span);

    private static Encoding GetEncoding(string? charset)
    {
        var name = charset?.Trim('"', ' ') ?? "";
        if (name.Length == 0)
        {
            return StrictUtf8;
        }

        return Encodings.Find(name) ?? throw new ConnectException($"The character set '{name}' is unknown.");
    }
}
