using System.Collections.Concurrent;
using Milena.Host.Configuration;
using Milena.Protocol;
using Milena.Wire;

namespace Milena.Host.Remote;

/// <summary>Remembers the first cluster that it reaches, and rejects brokers of any other. Thread-safe.</summary>
/// <remarks>
/// Without this check, the services would not notice if another cluster took over the address, and would write their
/// schemas and results into the wrong cluster.
/// </remarks>
internal sealed class PinnedTransport(ITransport inner) : ITransport
{
    /// <summary>The reason for each address whose last response came from another cluster.</summary>
    private readonly ConcurrentDictionary<string, string> _rejections = new(StringComparer.OrdinalIgnoreCase);
    private string? _clusterId;

    public bool RespondsInOrder => inner.RespondsInOrder;

    public Task<IBrokerConnection> ConnectAsync(
        string host, int port, string? clientId, TimeSpan timeout, CancellationToken cancellation) =>
        ConnectAndVerifyAsync(inner, host, port, clientId, timeout, cancellation);

    /// <summary>Pins a transport with another login to the same cluster.</summary>
    public ITransport Pin(ITransport other) => new OtherLogin(this, other);

    /// <returns>Null unless the last response at each of the addresses came from another cluster.</returns>
    public string? FindRejectionOfAll(IEnumerable<string> addresses)
    {
        var reasons = addresses.Select(address => _rejections.GetValueOrDefault(address)).ToList();
        return reasons.Contains(null) ? null : reasons[0];
    }

    /// <summary>
    /// Does nothing: all clients of the node share this transport, and each closes its own connections.
    /// </summary>
    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    private async Task<IBrokerConnection> ConnectAndVerifyAsync(
        ITransport transport, string host, int port, string? clientId, TimeSpan timeout, CancellationToken cancellation)
    {
        var connection = await transport.ConnectAsync(host, port, clientId, timeout, cancellation);
        try
        {
            var request = new MetadataRequest { Topics = [], AllowAutoTopicCreation = false };
            using var response =
                await connection.AskAsync<MetadataResponse>(ApiKey.Metadata, request, timeout, cancellation);
            PinOrVerifyClusterId(new HostPort(host, port).ToString(), response.Message.ClusterId);
            return connection;
        }
        catch (NotSupportedException e)
        {
            await connection.DisposeAsync();
            throw new IOException(
                $"{host}:{port} does not serve Metadata requests. If that is a controller's port, name a broker's instead.",
                e);
        }
        catch
        {
            await connection.DisposeAsync();
            throw;
        }
    }

    private void PinOrVerifyClusterId(string address, string? clusterId)
    {
        if (clusterId is null)
        {
            return;
        }

        var pinnedId = Interlocked.CompareExchange(ref _clusterId, clusterId, null);
        if (pinnedId is not null && pinnedId != clusterId)
        {
            var reason = $"{address} belongs to the cluster {clusterId}, and this node's services have the state of the cluster {pinnedId}.";
            _rejections[address] = reason;
            throw new IOException(reason);
        }

        _rejections.TryRemove(address, out _);
    }

    private sealed class OtherLogin(PinnedTransport pinned, ITransport inner) : ITransport
    {
        public bool RespondsInOrder => inner.RespondsInOrder;

        public Task<IBrokerConnection> ConnectAsync(
            string host, int port, string? clientId, TimeSpan timeout, CancellationToken cancellation) =>
            pinned.ConnectAndVerifyAsync(inner, host, port, clientId, timeout, cancellation);

        public ValueTask DisposeAsync() => inner.DisposeAsync();
    }
}
