using System.Buffers;
using System.Buffers.Binary;
using Milena.Sql.Parsing;

namespace Milena.Sql.Execution;

/// <summary>
/// The window of a key. Topics store both ends of a session window, but only the start of other windows, which are
/// therefore equal if their starts are equal.
/// </summary>
/// <remarks>
/// The bytes of a windowed key, with big-endian times:
/// <code>
/// session windows   key | end (8 bytes) | start (8 bytes)
/// other windows     key | start (8 bytes)
/// </code>
/// </remarks>
/// <param name="Start">In milliseconds since 1970.</param>
internal sealed record KeyWindow(long Start, long End, bool IsSession)
{
    public bool Equals(KeyWindow? other) =>
        other is not null && Start == other.Start && (!IsSession || End == other.End);

    public override int GetHashCode() => Start.GetHashCode();

    /// <summary>The number of bytes that the window adds after the key.</summary>
    public static int LengthOf(WindowClause window) => window.IsSession ? 2 * sizeof(long) : sizeof(long);

    /// <summary>Reads the window that Kafka Streams appends to a key.</summary>
    /// <exception cref="FormatException">The bytes are too few to hold a window.</exception>
    public static KeyWindow Read(ReadOnlySpan<byte> key, WindowClause window)
    {
        var length = LengthOf(window);
        if (key.Length < length)
        {
            throw new FormatException($"A key of {key.Length} bytes has no window.");
        }

        var start = BinaryPrimitives.ReadInt64BigEndian(key[^sizeof(long)..]);
        if (window.IsSession)
        {
            return new KeyWindow(start, BinaryPrimitives.ReadInt64BigEndian(key[^length..]), IsSession: true);
        }

        return new KeyWindow(start, start + (long)window.Size.TotalMilliseconds, IsSession: false);
    }

    public void Write(IBufferWriter<byte> destination)
    {
        if (IsSession)
        {
            Write(End, destination);
        }

        Write(Start, destination);
    }

    private static void Write(long number, IBufferWriter<byte> destination)
    {
        BinaryPrimitives.WriteInt64BigEndian(destination.GetSpan(sizeof(long)), number);
        destination.Advance(sizeof(long));
    }
}
