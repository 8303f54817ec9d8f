using System.Buffers.Binary;

namespace Milena.Remoting;

/// <summary>What a client and a node's gateway send each other. <see cref="SessionSerializer"/> has the form in bytes.</summary>
public interface ISessionMessage;

/// <summary>A client asks the gateway for a session. It asks again until it is answered: the gateway answers a client that it knows as it did before.</summary>
/// <param name="MinVersion">The oldest version of these messages that the client understands.</param>
/// <param name="MaxVersion">The newest one.</param>
/// <param name="Window">How many bytes the client takes before it has told that it took them.</param>
public sealed record OpenSession(short MinVersion, short MaxVersion, int Window) : ISessionMessage;

/// <summary>The gateway has made a session. Its sender is where the client's pieces go.</summary>
/// <param name="Version">The newest version that both understand.</param>
/// <param name="Window">As in <see cref="OpenSession"/>, for the gateway.</param>
public sealed record SessionOpened(short Version, int Window) : ISessionMessage;

/// <summary>There is no session, or there is none any more. Either side may say so, also instead of <see cref="SessionOpened"/>.</summary>
/// <param name="Reason">A sentence for the log of the other side, without a full stop.</param>
public sealed record SessionEnded(string Reason) : ISessionMessage;

/// <summary>So many bytes of the session were taken so far: the other side may send as many again as its window has. Also the sign that the sender is alive.</summary>
public sealed record BytesTaken(long Bytes) : ISessionMessage;

/// <summary>A message of a later version, which is passed over.</summary>
public sealed record UnknownMessage(string Manifest) : ISessionMessage;

/// <summary>The next bytes of one direction of a session, in which Kafka's frames follow each other as on a TCP connection.</summary>
/// <remarks>
/// Its header lies in front of the bytes in the same array, which goes to the transport as it is: u8 length of the header, i64 position (big-endian). A later version may add to
/// the header; what it adds is passed over.
/// </remarks>
public sealed class Piece : ISessionMessage
{
    /// <summary>Of a piece with its header. Heartbeats between nodes wait for no more than that, and arrays of this size are no load for the garbage collector.</summary>
    public const int MaxBytes = 64 * 1024;

    public const int HeaderBytes = 1 + sizeof(long);

    private readonly byte[] _bytes;

    private Piece(byte[] bytes) => _bytes = bytes;

    /// <summary>How many bytes of this direction came before.</summary>
    public long Position => BinaryPrimitives.ReadInt64BigEndian(_bytes.AsSpan(1));

    public ReadOnlyMemory<byte> Body => _bytes.AsMemory(_bytes[0]);

    /// <param name="bytes">Belongs to the piece from now on. Its first <see cref="HeaderBytes"/> bytes are written here.</param>
    public static Piece Of(long position, byte[] bytes)
    {
        bytes[0] = HeaderBytes;
        BinaryPrimitives.WriteInt64BigEndian(bytes.AsSpan(1), position);
        return new Piece(bytes);
    }

    /// <returns>Null where the bytes are no piece.</returns>
    internal static Piece? TryRead(byte[] bytes) => bytes.Length >= HeaderBytes && bytes[0] >= HeaderBytes && bytes[0] <= bytes.Length ? new Piece(bytes) : null;

    internal byte[] ToBytes() => _bytes;
}
