using Akka.Actor;
using Akka.Cluster;
using Milena.Metadata.Image;
using Milena.Metadata.Quorum;

namespace Milena.Host.Membership;

/// <summary>
/// Restarts this node when it is outside of the leader's Akka cluster. Only the membership actor uses it.
/// </summary>
internal sealed class ExclusionDetector(MembershipActor.Dependencies node, Cluster cluster)
{
    private static readonly TimeSpan DenialBeforeRejoin = TimeSpan.FromSeconds(1);

    /// <summary>
    /// On overloaded machines, gossip about a leader that has just joined may take this long to spread.
    /// </summary>
    private static readonly TimeSpan SplitBeforeRejoin = TimeSpan.FromSeconds(5);

    /// <summary>
    /// An overloaded leader may serve quorum fetches while it leaves Akka requests unanswered. This timeout is much
    /// longer than such a phase.
    /// </summary>
    private static readonly TimeSpan SilenceBeforeRejoin = TimeSpan.FromSeconds(10);

    private readonly QuarantinedBy _quarantinedBy = new(node.Time);
    private long? _deniedSince;
    private long? _splitSince;
    private long? _silentSince;

    private bool IsFenced =>
        node.Metadata.Current.Brokers.TryGetValue(node.Configuration.NodeId, out var self) && self.Fenced;

    /// <summary>Whether there is a sign that this node may be outside of the leader's Akka cluster.</summary>
    public bool IsInDoubt(Address leader) => IsFenced || !IsInOwnCluster(leader);

    /// <summary>Evaluates a handshake with the quorum's leader, made while this node is in an Akka cluster.</summary>
    /// <param name="response">Null if the leader has not responded in time.</param>
    public void OnLeaderHandshake(Address leader, HandshakeResponse? response, QuorumStatus status)
    {
        CheckMembershipDenied(response);
        CheckSplitCluster(leader, response);
        CheckSilentLeader(response, status);
    }

    private void CheckMembershipDenied(HandshakeResponse? response)
    {
        // A missing response is no denial, even for a fenced broker: one of the two nodes may only be slow.
        var isDenied = response is { IsMember: true, KnowsAsker: false };
        if (!isDenied)
        {
            _deniedSince = null;
            return;
        }

        _deniedSince ??= node.Time.GetTimestamp();
        // A new leader may not have heard yet that its predecessor admitted this node.
        if (HasLasted(_deniedSince, DenialBeforeRejoin + GossipPacer.EstimateSpreadTime(cluster)))
        {
            node.Rejoin("the others have gone on without this node");
        }
    }

    private void CheckSplitCluster(Address leader, HandshakeResponse? response)
    {
        // The leader counts this node as a member while this node is in another Akka cluster. This happens when a node
        // asks to join, and then briefly leads the quorum and forms its own cluster. It then ignores the messages of
        // the leader's cluster.
        var isSplit = response is { IsMember: true, KnowsAsker: true } && !IsInOwnCluster(leader);
        if (!isSplit)
        {
            _splitSince = null;
            return;
        }

        _splitSince ??= node.Time.GetTimestamp();
        var timeout = node.Configuration.Timeouts.ForResponse(SplitBeforeRejoin);
        if (HasLasted(_splitSince, timeout + GossipPacer.EstimateSpreadTime(cluster)))
        {
            node.Rejoin("the leader of the metadata quorum is in another Akka cluster");
        }
    }

    private void CheckSilentLeader(HandshakeResponse? response, QuorumStatus status)
    {
        // The leader serves quorum traffic but not Akka, because one of the two nodes has quarantined the other. This
        // happens when a downed node returns and leads the quorum before it learns that it was downed: it then downs
        // the others.
        var lacksResponse = response is null && status.HasLeaderContact;
        if (!lacksResponse)
        {
            _silentSince = null;
            return;
        }

        _silentSince ??= node.Time.GetTimestamp();
        var timeout = node.Configuration.Timeouts.ForSilence(SilenceBeforeRejoin);
        if (HasLasted(_silentSince, timeout + GossipPacer.EstimateSpreadTime(cluster)))
        {
            node.Rejoin("the leader of the metadata quorum does not respond, and is heard by the quorum's own channel");
        }
    }

    /// <summary>Called after a handshake with any other node. Only consecutive leader handshakes count.</summary>
    public void Reset()
    {
        _deniedSince = null;
        _splitSince = null;
        _silentSince = null;
    }

    /// <summary>
    /// Restarts this node if a majority of the other nodes has downed it. Otherwise this node could become the quorum's
    /// leader, find all those nodes unreachable, and down them in turn.
    /// </summary>
    public void OnQuarantined(Address by)
    {
        _quarantinedBy.Add(by);
        if (_quarantinedBy.IsRejectedByMajority([.. GetOtherBrokerAddresses(_ => true)]))
        {
            node.Rejoin("most of the others have downed this node");
        }
    }

    /// <summary>
    /// Restarts a fenced follower as soon as any active broker has quarantined it. No majority is needed, because a
    /// fenced broker serves nothing that a restart would interrupt.
    /// </summary>
    public void CheckQuarantine(QuorumStatus status)
    {
        if (status.HasLeaderContact
            && IsFenced
            && _quarantinedBy.IsRejectedByAny(GetOtherBrokerAddresses(broker => !broker.Fenced)))
        {
            node.Rejoin("a node of the cluster has downed this node");
        }
    }

    private bool IsInOwnCluster(Address address) => cluster.State.Members.Any(member => member.Address == address);

    private bool HasLasted(long? since, TimeSpan time) => since is { } start && node.Time.GetElapsedTime(start) > time;

    private IEnumerable<Address> GetOtherBrokerAddresses(Func<BrokerRegistration, bool> filter) =>
        node.Metadata.Current.Brokers.Values
            .Where(broker => broker.Id != node.Configuration.NodeId && filter(broker))
            .Select(NodeAddress.Of)
            .OfType<Address>();
}
