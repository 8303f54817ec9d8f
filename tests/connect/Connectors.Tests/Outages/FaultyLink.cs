using System.Net;
using System.Net.Sockets;
using Milena.Support;

namespace Milena.Connectors.Tests.Outages;

/// <summary>
/// A TCP proxy that makes a local server appear down or unresponsive to one client, without affecting other tests.
/// </summary>
internal sealed class FaultyLink : IDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly CancellationTokenSource _ending = new();
    private readonly List<TcpClient> _clients = [];
    private readonly int _serverPort;
    private Outage? _outage;

    public FaultyLink(int serverPort)
    {
        _serverPort = serverPort;
        _listener.Start();
        _ = AcceptAsync(_ending.Token);
    }

    public int Port => ((IPEndPoint)_listener.LocalEndpoint).Port;

    /// <summary>
    /// Closes all connections. New ones are closed at once for <see cref="Outage.Gone"/>, and otherwise get no
    /// response.
    /// </summary>
    public ActiveOutage Begin(Outage outage, (string Name, string Value)[]? settings = null)
    {
        SetOutageAndCloseClients(outage);
        return new ActiveOutage(EndAsync, settings);
    }

    public void Dispose()
    {
        _ending.Cancel();
        SetOutageAndCloseClients(Outage.Gone);
        _listener.Dispose();
        _ending.Dispose();
    }

    /// <summary>
    /// Ends the outage. Drains the accept backlog first, so that requests the client has abandoned aren't forwarded.
    /// </summary>
    private async Task EndAsync()
    {
        SetOutageAndCloseClients(Outage.Gone);
        using var last = new TcpClient();
        await last.ConnectAsync(IPAddress.Loopback, Port);
        Assert.Equal(0, await last.GetStream().ReadAsync(new byte[1], Wait.Token()));
        SetOutageAndCloseClients(null);
    }

    private void SetOutageAndCloseClients(Outage? outage)
    {
        lock (_clients)
        {
            _outage = outage;
            _clients.ForEach(client => client.Dispose());
            _clients.Clear();
        }
    }

    private async Task AcceptAsync(CancellationToken ending)
    {
        while (true)
        {
            var client = await _listener.AcceptTcpClientAsync(ending);
            lock (_clients)
            {
                _clients.Add(client);
                if (_outage is null)
                {
                    _ = ForwardAsync(client);
                }
                else if (_outage == Outage.Gone)
                {
                    client.Dispose();
                }
            }
        }
    }

    private async Task ForwardAsync(TcpClient client)
    {
        using (client)
        {
            using var server = new TcpClient { NoDelay = true };
            client.NoDelay = true;
            await server.ConnectAsync(IPAddress.Loopback, _serverPort);
            await Task.WhenAny(
                client.GetStream().CopyToAsync(server.GetStream()), server.GetStream().CopyToAsync(client.GetStream()));
        }
    }
}
