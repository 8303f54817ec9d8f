using System.Net;
using System.Net.Sockets;
using Milena.Wire;

namespace Milena.Client.Tests.Producing;

/// <summary>
/// Connects through a TCP relay that can stop reading requests, to simulate a frozen broker process.
/// </summary>
internal sealed class StallingTransport : ITransport
{
    private readonly TcpTransport _transport = new();
    private readonly TaskCompletionSource _disposed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile bool _isStalled;

    public bool RespondsInOrder => true;

    /// <summary>Stops forwarding requests, on existing and on new connections.</summary>
    public void Stall() => _isStalled = true;

    public async Task<IBrokerConnection> ConnectAsync(
        string host, int port, string? clientId, TimeSpan timeout, CancellationToken cancellation)
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var connecting = _transport.ConnectAsync(
            "127.0.0.1", ((IPEndPoint)listener.LocalEndpoint).Port, clientId, timeout, cancellation);
        _ = RelayAsync(listener.AcceptTcpClientAsync(CancellationToken.None).AsTask(), host, port);
        return await connecting;
    }

    public ValueTask DisposeAsync()
    {
        _disposed.TrySetResult();
        return _transport.DisposeAsync();
    }

    /// <remarks>Any error closes both sockets, so the client sees a lost connection.</remarks>
    private async Task RelayAsync(Task<TcpClient> accepting, string host, int port)
    {
        using var client = await accepting;
        using var broker = new TcpClient();
        await broker.ConnectAsync(host, port);
        await Task.WhenAny(
            broker.GetStream().CopyToAsync(client.GetStream()),
            ForwardAsync(client.GetStream(), broker.GetStream()),
            _disposed.Task);
    }

    private async Task ForwardAsync(Stream client, Stream broker)
    {
        var buffer = new byte[4096];
        for (var read = await client.ReadAsync(buffer); read > 0; read = await client.ReadAsync(buffer))
        {
            await (_isStalled ? _disposed.Task : broker.WriteAsync(buffer.AsMemory(0, read)).AsTask());
        }
    }
}
