using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Milena.Host;
using Milena.Host.Configuration;
using Milena.Metadata.Quorum;
using Milena.Protocol;
using Milena.Testing;

namespace Milena.MultiNode.Tests.Specs.Kit;

/// <summary>The links between the nodes of a spec: Akka's, the quorum's and those of replication.</summary>
public sealed class SpecNetwork : IDisposable
{
    private readonly string _name = Guid.NewGuid().ToString("N");
    private readonly ConcurrentDictionary<int, NodeLink> _links = new();
    private readonly ConcurrentDictionary<int, TimeSpan> _delays = new();

    /// <summary>Cuts a node off from all other nodes. Clients over TCP still reach it.</summary>
    public void CutOff(int id) => GetLink(id).CutOff();

    /// <summary>Delays the response to each of a node's quorum requests.</summary>
    public void DelayQuorum(int id, TimeSpan delay) => _delays[id] = delay;

    public void Heal(int id)
    {
        _delays.TryRemove(id, out _);
        GetLink(id).Heal();
    }

    /// <summary>The settings that put a node's Akka connections on its link.</summary>
    public IEnumerable<string> SettingsFor(int id) => AkkaLink.SettingsFor($"{_name}-{id}", GetLink(id));

    public Task<MilenaNode> StartNodeAsync(
        NodeConfiguration configuration, ILoggerFactory logs, CancellationToken stopping)
    {
        var id = configuration.NodeId;
        var links = new NodeLinks(
            transport => new QuorumLink(new DelayedQuorum(transport, () => _delays.GetValueOrDefault(id)), GetLink(id)),
            connector => new LeaderLink(connector, id, GetLink));
        return MilenaNode.StartAsync(configuration, logs, TimeProvider.System, TimeProvider.System, links, stopping);
    }

    public void Dispose()
    {
        foreach (var id in _links.Keys)
        {
            AkkaLink.Forget($"{_name}-{id}");
        }
    }

    private NodeLink GetLink(int id) => _links.GetOrAdd(id, _ => new NodeLink());

    private sealed class DelayedQuorum(IQuorumTransport inner, Func<TimeSpan> readDelay) : IQuorumTransport
    {
        public event Action<QuorumPeer>? Rejected
        {
            add => inner.Rejected += value;
            remove => inner.Rejected -= value;
        }

        public void Serve(QuorumRequestHandler handler) => inner.Serve(handler);

        public async Task<IResponseMessage?> SendAsync(QuorumPeer to, IRequestMessage request, TimeSpan timeout)
        {
            var response = await inner.SendAsync(to, request, timeout);
            var delay = readDelay();
            if (delay >= timeout)
            {
                await Task.Delay(timeout);
                return null;
            }

            await Task.Delay(delay);
            return response;
        }

        public ValueTask DisposeAsync() => inner.DisposeAsync();
    }
}
