using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using System.Text;
using Milena.Protocol;

namespace Milena.Coordinators.Groups;

/// <summary>
/// Upper bounds for the sizes of records in a batch. They allow the coordinator to reject a request whose batch would
/// be too large before any state changes.
/// </summary>
internal static class RecordSizes
{
    /// <summary>
    /// The bytes of a record apart from its strings and byte arrays. The value is generous, because it must be an upper
    /// bound.
    /// </summary>
    public const int MaxOverheadBytes = 96;

    public static long OfText(string? text) => text is null ? 0 : Encoding.UTF8.GetByteCount(text);
}

/// <summary>Keys and values of records begin with an int16: a key's type, or a value's version.</summary>
internal static class RecordPrefix
{
    /// <returns>False if the value is malformed, or of an unknown version.</returns>
    public static bool TryReadValue<T>(byte[] bytes, [NotNullWhen(true)] out T? value)
        where T : class, IMessage<T>
    {
        value = null;
        return TrySplit(bytes, out var version, out var body) && T.TryRead(body, version, out value);
    }

    public static bool TrySplit(ReadOnlyMemory<byte> bytes, out short prefix, out ReadOnlyMemory<byte> body)
    {
        prefix = -1;
        body = default;
        if (bytes.Length < sizeof(short))
        {
            return false;
        }

        prefix = BinaryPrimitives.ReadInt16BigEndian(bytes.Span);
        body = bytes[sizeof(short)..];
        return true;
    }
}
