using System.Buffers.Binary;

namespace Milena.Remoting;

/// <summary>
/// A message between a client and a node's gateway. <see cref="SessionSerializer"/> defines the wire format.
/// </summary>
internal interface ISessionMessage;

/// <summary>
/// A client's request for a session. The client repeats it until it is served, and the gateway gives a known client the
/// same response again.
/// </summary>
/// <param name="MinVersion">The oldest version of these messages that the client understands.</param>
/// <param name="MaxVersion">The newest one.</param>
/// <param name="Window">How many bytes the gateway may send before the client must report them as consumed.</param>
internal sealed record OpenSession(short MinVersion, short MaxVersion, int Window) : ISessionMessage;

/// <summary>The gateway has opened a session. The client sends its pieces to the sender of this message.</summary>
/// <param name="Version">The newest version that both understand.</param>
/// <param name="Window">How many bytes the client may send before the gateway must report them as consumed.</param>
internal sealed record SessionOpened(short Version, int Window) : ISessionMessage;

/// <summary>
/// Ends a session; either side may send it. The gateway also sends it instead of <see cref="SessionOpened"/> to reject
/// a session.
/// </summary>
/// <param name="Reason">A sentence for the log of the other side, without a full stop.</param>
internal sealed record SessionEnded(string Reason) : ISessionMessage;

/// <summary>
/// The total bytes consumed in this session. The other side may send one window beyond that. Also serves as a
/// heartbeat.
/// </summary>
internal sealed record BytesTaken(long Bytes) : ISessionMessage;

/// <summary>A message of a later version, which is ignored.</summary>
internal sealed record UnknownMessage(string Manifest) : ISessionMessage;

/// <summary>
/// A chunk of a session's byte stream in one direction. The stream contains Kafka frames, as on a TCP connection.
/// </summary>
/// <remarks>
/// The header is in the same array as the body, so that the array goes to the transport unchanged.
/// <code>
/// byte  type  field
/// 0     u8    header length, n
/// 1     i64   position, big-endian
/// 9           header fields of later versions, which are skipped
/// n           body
/// </code>
/// </remarks>
internal sealed class Piece : ISessionMessage
{
    /// <summary>
    /// The maximum size of a piece, including its header. It is small because a heartbeat between nodes may have to
    /// wait behind one piece, and because arrays of this size are cheap for the garbage collector.
    /// </summary>
    public const int MaxBytes = 64 * 1024;

    /// <summary>The size of the header that this version writes, in bytes.</summary>
    public const int HeaderBytes = 1 + sizeof(long);

    private readonly byte[] _bytes;

    private Piece(byte[] bytes) => _bytes = bytes;

    /// <summary>The offset of the body in the byte stream.</summary>
    public long Position => BinaryPrimitives.ReadInt64BigEndian(_bytes.AsSpan(1));

    /// <summary>The bytes behind the header.</summary>
    public ReadOnlyMemory<byte> Body => _bytes.AsMemory(_bytes[0]);

    /// <summary>Wraps an array in a piece without copying it.</summary>
    /// <param name="bytes">
    /// The piece takes ownership of this array, and overwrites its first <see cref="HeaderBytes"/> bytes.
    /// </param>
    public static Piece Of(long position, byte[] bytes)
    {
        bytes[0] = HeaderBytes;
        BinaryPrimitives.WriteInt64BigEndian(bytes.AsSpan(1), position);
        return new Piece(bytes);
    }

    /// <returns>Null if the bytes are not a valid piece.</returns>
    internal static Piece? TryRead(byte[] bytes)
    {
        if (bytes.Length < HeaderBytes)
        {
            return null;
        }

        var headerLength = bytes[0];
        if (headerLength < HeaderBytes || headerLength > bytes.Length)
        {
            return null;
        }

        return new Piece(bytes);
    }

    internal byte[] ToBytes() => _bytes;
}
