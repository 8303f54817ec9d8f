using Akka.Cluster;
using Milena.Metadata.Controller;
using Milena.Metadata.Quorum;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Host.Membership;

/// <summary>The identity that this node reports to others, filled in during startup. Thread-safe.</summary>
public sealed class LocalNodeIdentity(int nodeId, QuorumEndpoint quorum, ExpiryClock clock)
{
    /// <summary>How long the controller may take to give another node an id.</summary>
    public static readonly TimeSpan IdTimeout = TimeSpan.FromSeconds(3);

    private volatile Membership _membership = new(nodeId, ClusterId: "", Guid.Empty, VoterSet.Empty, Join: "");
    private volatile Func<QuorumStatus>? _status;
    private volatile Func<bool>? _wouldVote;
    private volatile ControllerClient? _controller;

    private sealed record Membership(int NodeId, string ClusterId, Guid DirectoryId, VoterSet FirstVoters, string Join);

    public QuorumEndpoint Quorum { get; } = quorum;

    public ExpiryClock Clock { get; } = clock;

    /// <summary>Records that this node has a metadata directory, but belongs to no cluster yet.</summary>
    /// <param name="join">As <see cref="HandshakeResponse.Join"/>.</param>
    public void IsEmpty(Guid directoryId, string join) =>
        _membership = _membership with { DirectoryId = directoryId, Join = join };

    /// <summary>Records the cluster that this node belongs to.</summary>
    public void BelongsTo(string clusterId, Guid directoryId, VoterSet firstVoters, int id) =>
        _membership = new Membership(id, clusterId, directoryId, firstVoters, Join: "");

    /// <summary>Supplies the quorum's status and the controller, once they are available.</summary>
    /// <param name="wouldVote">Whether the quorum's leader may make this node a voter automatically.</param>
    public void Knows(Func<QuorumStatus> status, Func<bool> wouldVote, ControllerClient controller)
    {
        _status = status;
        _wouldVote = wouldVote;
        _controller = controller;
    }

    /// <summary>Asks the controller to allocate an id for another node.</summary>
    public async Task<NodeIdResponse> AllocateIdAsync(Guid directoryId)
    {
        if (_controller is not { } controller)
        {
            return new NodeIdResponse(NodeIdDecision.NoId);
        }

        try
        {
            var request = NodeIdDecision.Request(directoryId);
            var response = await controller.RequestAsync<BrokerRegistrationResponse>(request, IdTimeout);

            // The controller returns the new id in the field of the broker epoch.
            var allocatedId = response.ErrorCode == ErrorCode.None ? (int)response.BrokerEpoch : NodeIdDecision.NoId;
            return new NodeIdResponse(allocatedId);
        }
        catch (Exception e) when (ControllerClient.IsNoResponse(e))
        {
            // No logging is needed here: the requesting node logs that it is waiting, and retries.
            return new NodeIdResponse(NodeIdDecision.NoId);
        }
    }

    public HandshakeResponse Respond(Cluster cluster, string asker)
    {
        var members = cluster.State.Members;
        var membership = _membership;
        return new HandshakeResponse(
            membership.NodeId,
            membership.DirectoryId,
            membership.ClusterId,
            Quorum,
            IsMember: members.Any(member => member.Address == cluster.SelfAddress),
            KnowsAsker: members.Any(
                member => member.Status is not (MemberStatus.Down or MemberStatus.Removed)
                    && member.Address.ToString() == asker),
            _status?.Invoke().LeaderId ?? -1,
            membership.FirstVoters,
            membership.Join,
            _wouldVote?.Invoke() ?? false,
            Clock.SteadyTime);
    }
}
