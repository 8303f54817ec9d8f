using System.Net.Sockets;
using System.Text;
using Milena.Remoting;

namespace Milena.Host;

/// <summary>The eight bytes with which two nodes tell each other how they log in, such as <c>NODE/1TP</c>.</summary>
/// <remarks>
/// They need no protection, because a node accepts only its own kind of login. A node with open ports reads them as the
/// length of a frame that is too large, and closes the connection at once.
/// </remarks>
internal sealed record NodeGreeting(bool HasTls, bool HasPassword)
{
    private const int Length = 8;

    private static readonly NodeGreeting[] All = [new(true, true), new(true, false), new(false, true)];

    private byte[] Bytes => Encoding.ASCII.GetBytes($"NODE/1{(HasTls ? 'T' : '-')}{(HasPassword ? 'P' : '-')}");

    /// <summary>Waits for the first bytes of a connection, and leaves them unread.</summary>
    public static async Task<Opening> PeekAsync(NetworkStream plain, CancellationToken cancellation)
    {
        // The stream does the waiting, so that a thread of the quorum keeps its connection.
        _ = await plain.ReadAsync(Memory<byte>.Empty, cancellation);
        var bytes = new byte[2];
        var count = await plain.Socket.ReceiveAsync(bytes, SocketFlags.Peek, cancellation);
        if (count == 0)
        {
            return Opening.None;
        }

        // The length of a first frame is small. Its second byte is so in both Akka's byte order and the quorum's.
        if (count == bytes.Length && bytes[1] <= 1)
        {
            return Opening.WithoutLogin;
        }

        return bytes[0] == ClientGreeting.Bytes.Span[0] ? Opening.Client : Opening.Node;
    }

    /// <returns>Null if the peer sends other bytes, or closes the connection.</returns>
    public static async Task<NodeGreeting?> ReadAsync(Stream plain, CancellationToken cancellation)
    {
        var received = new byte[Length];
        try
        {
            await plain.ReadExactlyAsync(received, cancellation);
        }
        catch (IOException)
        {
            return null;
        }

        return Array.Find(All, greeting => greeting.Bytes.SequenceEqual(received));
    }

    public ValueTask WriteAsync(Stream plain, CancellationToken cancellation) => plain.WriteAsync(Bytes, cancellation);

    public override string ToString() => this switch
    {
        { HasPassword: false } => "a certificate",
        { HasTls: true } => "a password with TLS",
        _ => "a password without TLS",
    };
}

/// <summary>What the first bytes of a connection to the Akka or quorum port announce.</summary>
internal enum Opening
{
    /// <summary>The peer has closed the connection.</summary>
    None,
    WithoutLogin,
    Client,
    Node,
}
