using Akka.Actor;
using Akka.Cluster;
using Milena.Metadata.Controller;
using Milena.Metadata.Quorum;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Host.Membership;

/// <summary>The identity that this node reports to others, filled in during startup. Thread-safe.</summary>
public sealed class NodeSelf(int nodeId, QuorumEndpoint quorum)
{
    /// <summary>How long the controller may take to give another node an id.</summary>
    public static readonly TimeSpan IdTimeout = TimeSpan.FromSeconds(3);

    private volatile Membership _membership = new(nodeId, "", Guid.Empty, VoterSet.Empty, "");
    private volatile Func<QuorumStatus>? _status;
    private volatile Func<bool>? _wouldVote;
    private volatile ControllerClient? _controller;

    private sealed record Membership(int NodeId, string ClusterId, Guid DirectoryId, VoterSet FirstVoters, string Join);

    public QuorumEndpoint Quorum { get; } = quorum;

    /// <summary>This node's metadata log lies in a directory of this id, and it belongs to no cluster yet.</summary>
    /// <param name="join">As <see cref="IAm.Join"/>.</param>
    public void IsEmpty(Guid directoryId, string join) => _membership = _membership with { DirectoryId = directoryId, Join = join };

    public void BelongsTo(string clusterId, Guid directoryId, VoterSet firstVoters, int id) =>
        _membership = new Membership(id, clusterId, directoryId, firstVoters, "");

    /// <param name="wouldVote">Whether the quorum's leader may make this node a voter automatically.</param>
    public void Knows(Func<QuorumStatus> status, Func<bool> wouldVote, ControllerClient controller) =>
        (_status, _wouldVote, _controller) = (status, wouldVote, controller);

    /// <summary>Asks this node's controller for the id of another node.</summary>
    public async Task<IdGiven> GiveIdAsync(Guid directoryId)
    {
        try
        {
            var answer = _controller is { } controller
                ? await controller.AskAsync<BrokerRegistrationResponse>(NodeIdDecision.Question(directoryId), IdTimeout)
                : null;
            return new IdGiven(answer is { ErrorCode: ErrorCode.None } ? (int)answer.BrokerEpoch : NodeIdDecision.NoId);
        }
        catch (Exception e) when (ControllerClient.IsNoAnswer(e))
        {
            // The other node logs that it waits, and asks again.
            return new IdGiven(NodeIdDecision.NoId);
        }
    }

    public IAm Answer(Cluster cluster, string asker)
    {
        var members = cluster.State.Members;
        var known = _membership;
        return new IAm(
            known.NodeId,
            known.DirectoryId,
            known.ClusterId,
            Quorum,
            IsMember: members.Any(member => member.Address == cluster.SelfAddress),
            KnowsAsker: members.Any(member => member.Status is not (MemberStatus.Down or MemberStatus.Removed) && member.Address.ToString() == asker),
            _status?.Invoke().LeaderId ?? -1,
            known.FirstVoters,
            known.Join,
            _wouldVote?.Invoke() ?? false,
            GivesIds: true);
    }
}

/// <summary>Answers other nodes' requests for this node's identity, and for an id of their own.</summary>
public sealed class Greeter : ReceiveActor
{
    /// <summary>Its name below <c>/user</c>, the same on every node.</summary>
    public const string Name = "greeter";

    public Greeter(NodeSelf self)
    {
        var cluster = Cluster.Get(Context.System);
        Receive<WhoAreYou>(question => Sender.Tell(self.Answer(cluster, question.Asker)));
        Receive<GiveId>(question => self.GiveIdAsync(question.DirectoryId).PipeTo(Sender));
    }

    public static Props Props(NodeSelf self) => Akka.Actor.Props.Create(() => new Greeter(self));

    /// <summary>Asks the node at an address; null if no Milena node answers in time.</summary>
    public static Task<IAm?> AskAsync(ActorSystem system, Address address, TimeSpan timeout) =>
        AskAsync<IAm>(system, address, new WhoAreYou(Cluster.Get(system).SelfAddress.ToString()), timeout);

    /// <summary>Asks the node at an address for a node id from its cluster; <see cref="NodeIdDecision.NoId"/> if it has none now.</summary>
    public static async Task<int> AskForIdAsync(ActorSystem system, Address address, Guid directoryId) =>
        (await AskAsync<IdGiven>(system, address, new GiveId(directoryId), NodeSelf.IdTimeout * 2))?.NodeId ?? NodeIdDecision.NoId;

    private static async Task<TAnswer?> AskAsync<TAnswer>(ActorSystem system, Address address, object question, TimeSpan timeout)
        where TAnswer : class
    {
        try
        {
            return await system.ActorSelection(new RootActorPath(address) / "user" / Name).Ask<TAnswer>(question, timeout);
        }
        catch (Exception e) when (e is AskTimeoutException or OperationCanceledException)
        {
            return null;
        }
    }
}
