using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;

namespace Milena.Operations.Tests.WebConsole;

/// <summary>Two addresses on loopback at which connectors fail.</summary>
internal sealed class BrokenServers : IDisposable
{
    private const int LengthOfTlsRequest = 8;

    private readonly Socket _unreachable = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
    private readonly TcpListener _rejecting = new(IPAddress.Loopback, 0);

    public BrokenServers()
    {
        _unreachable.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        _rejecting.Start();
        _ = AcceptAsync();
    }

    /// <summary>Bound and not listening: connections are refused, and no other process gets the port.</summary>
    public EndPoint Unreachable => _unreachable.LocalEndPoint!;

    /// <summary>Answers every login with PostgreSQL's wrong-password error.</summary>
    public EndPoint Rejecting => _rejecting.LocalEndpoint;

    public void Dispose()
    {
        _unreachable.Dispose();
        _rejecting.Dispose();
    }

    private static async Task RejectAsync(TcpClient client)
    {
        using var connection = client;
        var stream = client.GetStream();
        var request = new byte[4096];
        while (await stream.ReadAsync(request) == LengthOfTlsRequest)
        {
            // "N" declines encryption.
            await stream.WriteAsync("N"u8.ToArray());
        }

        // An ErrorResponse message: the type 'E', a 4-byte length, then the severity, SQLSTATE and message fields.
        byte[] error = [(byte)'E', 0, 0, 0, 0, .. "SFATAL\0VFATAL\0C28P01\0Mpassword authentication failed\0\0"u8];
        BinaryPrimitives.WriteInt32BigEndian(error.AsSpan(1), error.Length - 1);
        await stream.WriteAsync(error);
    }

    private async Task AcceptAsync()
    {
        // Ends with an exception when the listener is disposed.
        while (true)
        {
            _ = RejectAsync(await _rejecting.AcceptTcpClientAsync());
        }
    }
}
