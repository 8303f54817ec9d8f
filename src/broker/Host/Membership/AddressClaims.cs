using Milena.Host.Configuration;
using Milena.Metadata.Quorum;
using Milena.Protocol;

namespace Milena.Host.Membership;

/// <summary>A request on the quorum's port which shows that a cluster expects one of its nodes here.</summary>
/// <param name="DirectoryId">Empty unless the cluster expects a voter.</param>
internal sealed record AddressClaim(string ClusterId, int NodeId, Guid DirectoryId, HostPort Sender)
{
    /// <summary>Null for a request that names no node, such as one to an address in <c>--join</c>.</summary>
    public static AddressClaim? Of(IRequestMessage request)
    {
        if (request is not BeginQuorumEpochRequest { ClusterId: { } clusterId, VoterId: >= 0 } begin)
        {
            return null;
        }

        if (begin is not { Topics: [{ Partitions: [var partition] }], LeaderEndpoints: [var sender, ..] })
        {
            return null;
        }

        return new AddressClaim(
            clusterId, begin.VoterId, partition.VoterDirectoryId, new HostPort(sender.Host, sender.Port));
    }
}

/// <summary>
/// Listens for the cluster of a node that has lost its disk. Such a node knows nothing, and its settings may name no
/// other node, but its cluster keeps calling it. Thread-safe.
/// </summary>
internal sealed class AddressClaims
{
    /// <summary>Several intervals of <see cref="QuorumProber"/>, and of a leader's attempts to connect.</summary>
    private static readonly TimeSpan ListeningTime = TimeSpan.FromSeconds(2);

    private readonly TcpQuorumTransport _transport;
    private readonly HostPort _address;
    private readonly TimeProvider _time;
    private long? _listeningSince;
    private volatile AddressClaim? _latest;

    public AddressClaims(TcpQuorumTransport transport, NodeConfiguration configuration, TimeProvider time)
    {
        _transport = transport;
        _address = configuration.QuorumListen ?? configuration.ClusterListen;
        _time = time;

        // A port that the system has chosen can have been any other node's.
        if (_address.Port != 0)
        {
            transport.Received += RecordClaim;
        }
    }

    /// <summary>Raised on any thread, also for the claims of this node's own cluster.</summary>
    public event Action<AddressClaim>? Received;

    public AddressClaim? Latest => _latest;

    /// <summary>Opens the quorum's port before the quorum runs. Call it early, so that less waiting remains.</summary>
    public void Listen()
    {
        _listeningSince ??= _time.GetTimestamp();
        _transport.Listen();
    }

    /// <summary>
    /// Waits until a cluster would have called. A node on loopback is nearly always alone, and does not wait.
    /// </summary>
    public async Task WaitForCallsAsync(CancellationToken cancellationToken)
    {
        Listen();
        if (_address.Port == 0 || _address.Host is "127.0.0.1" or "::1" or "localhost")
        {
            return;
        }

        var remaining = ListeningTime - _time.GetElapsedTime(_listeningSince!.Value);
        if (remaining > TimeSpan.Zero && _latest is null)
        {
            await Task.Delay(remaining, _time, cancellationToken);
        }
    }

    private void RecordClaim(IRequestMessage request)
    {
        if (AddressClaim.Of(request) is { } claim)
        {
            _latest = claim;
            Received?.Invoke(claim);
        }
    }
}
