using Microsoft.Extensions.Logging;
using Milena.Protocol;
using Milena.Security;
using Milena.Wire;

namespace Milena.Network;

/// <summary>
/// The listener for clients in the node's own process. Their requests reach the dispatcher as objects, without
/// encoding.
/// </summary>
/// <param name="name">
/// The TCP listener that this one stands in for. Clients find the other brokers by their addresses under this name.
/// </param>
/// <param name="host">The host that this TCP listener advertises.</param>
/// <param name="port">The port that it advertises.</param>
/// <param name="onDiskThread">As in <see cref="KafkaListener.BindAsync"/>.</param>
public sealed class InProcessListener(
    string name, string host, int port, IRequestDispatcher dispatcher, Func<Action, Task> onDiskThread, ILogger log)
    : IDisposable
{
    private readonly CancellationTokenSource _closed = new();
    private readonly Lazy<BrokerVersions> _versions = new(() => GetServedVersions(dispatcher));
    private volatile bool _isOpen;
    private int _connections;

    public string Host { get; } = host;

    public int Port { get; } = port;

    /// <summary>Begins to take clients.</summary>
    public void Open() => _isOpen = true;

    /// <summary>Accepts no more clients. Their pending requests fail.</summary>
    public void Dispose()
    {
        _isOpen = false;
        _closed.Cancel();
    }

    /// <exception cref="IOException">The node does not accept clients yet, or no longer does.</exception>
    internal InProcessConnection Connect(string? clientId, Requester client)
    {
        if (!_isOpen)
        {
            throw new IOException($"The node at {Host}:{Port} takes no clients: it starts, or has stopped.");
        }

        var id = $"{name}-in-process-{Interlocked.Increment(ref _connections)}";
        return new InProcessConnection(
            id, name, clientId, client, dispatcher, _versions.Value, onDiskThread, _closed.Token, log);
    }

    private static BrokerVersions GetServedVersions(IRequestDispatcher dispatcher)
    {
        var ranges = new List<ApiVersionsResponse.ApiVersion>();
        foreach (var api in ApiCatalog.All)
        {
            var served = Enumerable.Range(api.MinVersion, api.MaxVersion - api.MinVersion + 1)
                .Where(version => dispatcher.Serves(api.Key, (short)version))
                .ToList();
            if (served.Count > 0)
            {
                ranges.Add(new() { ApiKey = api.Key, MinVersion = (short)served[0], MaxVersion = (short)served[^1] });
            }
        }

        return new BrokerVersions(ranges);
    }
}
