using Microsoft.Extensions.Logging;
using Milena.Metadata.Image;

namespace Milena.Replication;

/// <summary>The broker services that fetchers depend on.</summary>
/// <param name="Broker">The committed registration of a broker.</param>
internal sealed record FetcherContext(
    int BrokerId,
    ReplicationSettings Settings,
    ILeaderConnector Connector,
    Func<int, BrokerRegistration?> Broker,
    ReplicaLogs Logs,
    ReplicationThrottle Throttle,
    TimeProvider Time,
    ILogger Logger);

/// <summary>The fetchers of this broker, one per leader, and which fetcher has which replica.</summary>
/// <remarks>Thread-safe. Replica actors add and remove themselves, and never wait for a fetcher.</remarks>
internal sealed class ReplicaFetchers(FetcherContext context) : IDisposable
{
    private readonly Lock _gate = new();
    private readonly Dictionary<int, ReplicaFetcher> _byLeader = [];
    private readonly Dictionary<Replica, ReplicaFetcher> _byReplica = [];

    /// <summary>
    /// The outages of stopped fetchers. A failover stops a fetcher, and may be over before clients ask for the new
    /// leader.
    /// </summary>
    private readonly List<LeaderOutage> _outages = [];
    private bool _disposed;

    /// <summary>Makes the replica follow this leader from a position, and stops any earlier following.</summary>
    /// <param name="isInSync">Whether the metadata lists the replica in the ISR.</param>
    public void Follow(Replica replica, int leader, FetchPosition position, bool isInSync)
    {
        lock (_gate)
        {
            RemoveFromFetcher(replica);
            if (_disposed)
            {
                return;
            }

            if (!_byLeader.TryGetValue(leader, out var fetcher))
            {
                fetcher = new ReplicaFetcher(leader, context);
                _byLeader.Add(leader, fetcher);
            }

            _byReplica.Add(replica, fetcher);
            fetcher.Add(replica, position, isInSync);
        }
    }

    public void Unfollow(Replica replica)
    {
        lock (_gate)
        {
            RemoveFromFetcher(replica);
        }
    }

    /// <summary>
    /// Reports the replica's log start offset to the leader with the next fetch. Does nothing if the replica is not
    /// following.
    /// </summary>
    public void ReportLogStart(Replica replica)
    {
        lock (_gate)
        {
            if (_byReplica.TryGetValue(replica, out var fetcher))
            {
                fetcher.ReportLogStart(replica);
            }
        }
    }

    /// <summary>The follower throttle has a new rate or applies to other replicas.</summary>
    public void ThrottleChanged()
    {
        lock (_gate)
        {
            foreach (var fetcher in _byLeader.Values)
            {
                fetcher.ThrottleChanged();
            }
        }
    }

    /// <summary>The leaders whose connections have just broken.</summary>
    public List<LeaderOutage> FindOutages()
    {
        lock (_gate)
        {
            _outages.RemoveAll(outage => !outage.IsOngoing);
            return [.. _outages, .. _byLeader.Values.Select(fetcher => fetcher.FindOutage()).OfType<LeaderOutage>()];
        }
    }

    public void Dispose()
    {
        lock (_gate)
        {
            _disposed = true;
            foreach (var fetcher in _byLeader.Values)
            {
                fetcher.Stop();
            }

            _byLeader.Clear();
            _byReplica.Clear();
        }
    }

    private void RemoveFromFetcher(Replica replica)
    {
        if (!_byReplica.Remove(replica, out var fetcher))
        {
            return;
        }

        var isFetcherEmpty = fetcher.Remove(replica);
        if (!isFetcherEmpty)
        {
            return;
        }

        if (fetcher.FindOutage() is { } outage)
        {
            _outages.RemoveAll(earlier => earlier.Leader == outage.Leader);
            _outages.Add(outage);
        }

        // Nothing is left to fetch from that leader.
        fetcher.Stop();
        _byLeader.Remove(fetcher.Leader);
    }
}
