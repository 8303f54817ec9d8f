using System.Net;
using System.Net.Sockets;

namespace Milena.Bench.Raw;

/// <summary>
/// A minimal server that shows the lowest possible cost (the floor) of serving a <see cref="RawLoad"/>. One thread
/// appends to files and responds.
/// </summary>
/// <remarks>
/// It checks nothing, keeps no index, and serves one topic at a time. It runs until its process is ended.
/// </remarks>
internal sealed class FloorServer(string folder)
{
    /// <summary>The command by which <c>bench compare</c> starts it.</summary>
    public const string Command = "serve-floor";

    private readonly Dictionary<int, FloorConnection> _connections = [];
    private readonly Dictionary<int, FloorLog> _logs = [];
    private readonly List<FloorConnection> _served = [];
    private string _topic = "";

    public void Serve(int port)
    {
        using var poller = new Poller();
        using var listener = new TcpListener(IPAddress.Loopback, port);
        listener.Start();
        var listening = (int)listener.Server.Handle;
        poller.WatchReads(listening);
        while (true)
        {
            foreach (var socket in poller.WaitForSockets(Timeout.Infinite))
            {
                if (socket == listening)
                {
                    AcceptConnection(listener, poller);
                }
                else
                {
                    ServeConnection(_connections[socket]);
                }
            }

            // Acknowledgements wait until here, so that one sync covers the appends of all connections.
            SyncLogs();
            _served.ForEach(connection => connection.AcknowledgeAppends());
            _served.Clear();
        }
    }

    private void AcceptConnection(TcpListener listener, Poller poller)
    {
        var connection = new FloorConnection(listener.AcceptSocket(), OpenLog);
        _connections.Add(connection.Descriptor, connection);
        poller.WatchReads(connection.Descriptor);
    }

    private void ServeConnection(FloorConnection connection)
    {
        if (connection.TryServeRequests())
        {
            _served.Add(connection);
            return;
        }

        _connections.Remove(connection.Descriptor);
        connection.Dispose();
    }

    private void SyncLogs()
    {
        foreach (var log in _logs.Values)
        {
            log.SyncAppends();
        }
    }

    private FloorLog OpenLog(string topic, int partition)
    {
        if (topic != _topic)
        {
            foreach (var outdated in _logs.Values)
            {
                outdated.Dispose();
            }

            _logs.Clear();
            _topic = topic;
        }

        if (!_logs.TryGetValue(partition, out var log))
        {
            log = new FloorLog(Path.Combine(folder, $"{partition}.log"));
            _logs.Add(partition, log);
        }

        return log;
    }
}
