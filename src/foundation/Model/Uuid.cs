using System.Buffers.Text;

namespace Milena.Model;

/// <summary>Kafka writes a UUID as the URL-safe base64 of its 16 big-endian bytes, without padding.</summary>
internal static class Uuid
{
    private const int Bytes = 16;

    /// <summary>The digit of base64 that is written as a dash.</summary>
    private const int DashDigit = 62;

    /// <summary>
    /// A random id whose text does not start with a dash, which Kafka's tools would take for an option, and which is
    /// not reserved.
    /// </summary>
    public static Guid New(Random random)
    {
        Span<byte> bytes = stackalloc byte[Bytes];
        // Reserved ids begin with a zero byte. The top six bits of the first byte form the first base64 digit.
        do random.NextBytes(bytes);
        while (bytes[0] == 0 || bytes[0] >> 2 == DashDigit);
        return new Guid(bytes, bigEndian: true);
    }

    /// <summary>The id as Kafka's tools show it: 22 characters of URL-safe Base64.</summary>
    public static string ToText(Guid id) => Base64Url.EncodeToString(id.ToByteArray(bigEndian: true));

    /// <summary>Reads what <see cref="ToText"/> writes. Returns false for other text.</summary>
    public static bool TryParse(ReadOnlySpan<char> text, out Guid id)
    {
        Span<byte> bytes = stackalloc byte[Bytes];
        id = default;
        if (!Base64Url.IsValid(text, out var length)
            || length != Bytes
            || !Base64Url.TryDecodeFromChars(text, bytes, out _))
        {
            return false;
        }

        id = new Guid(bytes, bigEndian: true);
        return true;
    }
}
