using System.Collections.Immutable;
using Akka.Actor;
using Akka.Cluster;
using Microsoft.Extensions.Logging;
using Milena.Metadata.Controller;
using Milena.Metadata.Quorum;
using Milena.Model;
using Milena.Host.Configuration;
using Milena.Storage;

namespace Milena.Host.Membership;

/// <summary>The identity of a node and its cluster, as known before the metadata log is available.</summary>
/// <param name="NodeId"><see cref="NodeIdDecision.NoId"/> only while a joining node waits for its id.</param>
/// <param name="FirstVoters">
/// The voters until the metadata log lists them. Equal on all initial voters; empty on a node that joins later.
/// </param>
/// <param name="Bootstrap">Where to look for the quorum's leader.</param>
public sealed record ClusterIdentity(
    string ClusterId, int NodeId, Guid DirectoryId, VoterSet FirstVoters, ImmutableArray<QuorumPeer> Bootstrap);

/// <summary>
/// Finds the cluster that this node belongs to: a single-node cluster, its previous one, an existing one that it joins,
/// or one that it bootstraps with other nodes.
/// </summary>
/// <remarks>
/// An identity stored in the directory takes precedence over <c>--join</c>. A seed node (one listed in <c>--join</c>)
/// without data contacts the other seeds. If any seed belongs to a cluster, the node joins that cluster. If all seeds
/// respond and have no data, they bootstrap a cluster, and each computes the same voters and cluster id. A node that is
/// not a seed can only join. Initial voters persist the result before they act on it, so a crash at any point is safe.
/// No node bootstraps while an existing cluster claims its address: it has lost its disk, and joins that cluster.
/// A node without an id gets one during the bootstrap, or from the controller of the cluster that it joins.
/// </remarks>
/// <param name="directory">The directory of the metadata log.</param>
/// <param name="knownClusterId">
/// The cluster that another directory of this node belongs to; null where all are new.
/// </param>
internal sealed class ClusterBootstrap(
    ActorSystem system,
    NodeConfiguration configuration,
    LocalNodeIdentity self,
    AddressClaims claims,
    string directory,
    string? knownClusterId,
    IDisk disk,
    TimeProvider time,
    ILogger logger)
{
    private const int UnknownPeerId = -1;

    private static readonly TimeSpan RetryBackoff = TimeSpan.FromMilliseconds(200);

    /// <exception cref="StartupException">
    /// Another node has this node's id, or the files of the directory contradict each other.
    /// </exception>
    public async Task<ClusterIdentity> FindAsync(CancellationToken cancel)
    {
        disk.CreateFolder(directory);
        var meta = MetaProperties.TryRead(disk, directory, out var problem);
        if (problem.Length > 0)
        {
            throw new StartupException(problem);
        }

        var bootstrap = ReadBootstrapFile();
        if (bootstrap is not null && bootstrap.ClusterId.Length > 0)
        {
            var id = HasNodeId ? configuration.NodeId : bootstrap.NodeId;
            if (id == NodeIdDecision.NoId)
            {
                throw new StartupException(
                    $"'{directory}' belongs to a node that was started with an id. Name that id with --node-id.");
            }

            return AdoptIdentity(
                new ClusterIdentity(
                    bootstrap.ClusterId, id, bootstrap.DirectoryId, bootstrap.FirstVoters, GetSeedQuorumPeers()),
                meta);
        }

        if (meta is not null)
        {
            return AdoptIdentity(CreateSoleVoterIdentity(meta.ClusterId, meta.DirectoryId, GetSeedQuorumPeers()), meta);
        }

        if (configuration.Join.Count == 0 || IsSeedNode)
        {
            await claims.WaitForCallsAsync(cancel);
        }

        var isOnlySeed = configuration.Join.Count == 1 && IsSeedNode;
        if (configuration.Join.Count == 0 || isOnlySeed)
        {
            return AdoptIdentity(FindIdentityWithoutSeeds(), meta);
        }

        var directoryId = bootstrap?.DirectoryId ?? CreateAndPersistDirectoryId();
        var identity = await NegotiateIdentityAsync(directoryId, cancel);
        return AdoptIdentity(identity, meta);
    }

    private bool IsSeedNode => configuration.Join.Contains(configuration.ClusterListen);

    private bool HasNodeId => configuration.NodeId != NodeIdDecision.NoId;

    /// <summary>
    /// The settings that must match on all initial voters: the seed list, feature levels and cluster id.
    /// </summary>
    private string BootstrapSettings
    {
        get
        {
            var seeds = configuration.Join.Select(seed => seed.ToString()).Distinct().Order(StringComparer.Ordinal);
            var terms = string.Join(',', seeds);
            if (configuration.NewCluster.Features is { } levels)
            {
                terms += " with " + string.Join(',', levels.Select(level => $"{level.Key}={level.Value}"));
            }

            if (configuration.NewCluster.Id is { } id)
            {
                terms += $" with {NodeKeys.ClusterId}={id}";
            }

            return terms;
        }
    }

    private BootstrapFile? ReadBootstrapFile()
    {
        try
        {
            return BootstrapFile.TryRead(disk, directory);
        }
        catch (Exception e) when (e is InvalidDataException or FormatException)
        {
            throw new StartupException(e.Message);
        }
    }

    private ClusterIdentity FindIdentityWithoutSeeds()
    {
        var directoryId = Uuid.New(Random.Shared);
        if (FindClaimedIdentity(directoryId) is { } claimed)
        {
            PersistIdentity(claimed);
            return claimed;
        }

        var clusterId = knownClusterId ?? configuration.NewCluster.Id ?? Uuid.ToText(Uuid.New(Random.Shared));
        return CreateSoleVoterIdentity(clusterId, directoryId, []);
    }

    /// <summary>The identity in a cluster that expects this node with an earlier disk; null if none does.</summary>
    private ClusterIdentity? FindClaimedIdentity(Guid directoryId)
    {
        // A claim for this directory comes from an initial voter that has completed the bootstrap first.
        if (claims.Latest is not { } claim || claim.DirectoryId == directoryId)
        {
            return null;
        }

        var isOtherNode = HasNodeId && claim.NodeId != configuration.NodeId;
        var expectedClusterId = knownClusterId ?? configuration.NewCluster.Id ?? claim.ClusterId;
        if (isOtherNode || claim.ClusterId != expectedClusterId)
        {
            return null;
        }

        MembershipLog.JoinsClaimingCluster(logger, claim.ClusterId, claim.NodeId, claim.Sender);
        var sender = new QuorumPeer(UnknownPeerId, claim.Sender.Host, (ushort)claim.Sender.Port);
        return new ClusterIdentity(
            claim.ClusterId, claim.NodeId, directoryId, VoterSet.Empty, [.. GetSeedQuorumPeers().Union([sender])]);
    }

    private void PersistIdentity(ClusterIdentity identity) =>
        new BootstrapFile(identity.DirectoryId, identity.ClusterId, identity.NodeId, identity.FirstVoters)
            .Write(disk, directory);

    private Guid CreateAndPersistDirectoryId()
    {
        var id = Uuid.New(Random.Shared);
        new BootstrapFile(id, ClusterId: "", NodeIdDecision.NoId, VoterSet.Empty).Write(disk, directory);
        return id;
    }

    private ClusterIdentity AdoptIdentity(ClusterIdentity identity, MetaProperties? meta)
    {
        if (meta is null)
        {
            new MetaProperties(identity.ClusterId, identity.NodeId, identity.DirectoryId).Write(disk, directory);
        }
        else if (meta.ClusterId != identity.ClusterId || meta.DirectoryId != identity.DirectoryId)
        {
            throw new StartupException(
                $"'{directory}' holds files of two clusters. Empty it to start this node as a new one.");
        }

        if (configuration.NewCluster.Id is { } configuredId && configuredId != identity.ClusterId)
        {
            MembershipLog.KeepsClusterId(logger, configuredId, identity.ClusterId);
        }

        self.BelongsTo(identity.ClusterId, identity.DirectoryId, identity.FirstVoters, identity.NodeId);
        return identity;
    }

    private async Task<ClusterIdentity> NegotiateIdentityAsync(Guid directoryId, CancellationToken cancel)
    {
        self.IsEmpty(directoryId, BootstrapSettings);
        var seeds = configuration.Join.Where(address => address != configuration.ClusterListen).ToList();
        var timeout = configuration.Timeouts.QuorumRequest;
        while (true)
        {
            var responses =
                await Task.WhenAll(
                    seeds.Select(
                        other => HandshakeActor.RequestAsync(system, NodeAddress.Of(other, configuration), timeout)));
            var identity = TryAgreeOnIdentity(directoryId, responses);
            if (identity is { NodeId: NodeIdDecision.NoId })
            {
                var members = seeds.Where((_, index) => responses[index]?.ClusterId == identity.ClusterId).ToList();
                identity = identity with { NodeId = await RequestNodeIdAsync(members, directoryId) };
            }

            if (identity is { NodeId: not NodeIdDecision.NoId })
            {
                PersistIdentity(identity);
                configuration.Wait.End();
                return identity;
            }

            var silentSeeds = seeds.Where((_, index) => responses[index] is null).ToList();
            configuration.Wait.Report(ExplainWait(identity, silentSeeds), logger, time);
            await Task.Delay(RetryBackoff, time, cancel);
        }
    }

    /// <param name="identity">Null until a cluster is found.</param>
    private static string ExplainWait(ClusterIdentity? identity, List<HostPort> silentSeeds)
    {
        if (identity is not null)
        {
            return $"It needs a node id from the cluster {identity.ClusterId}. Its controller and a node in --join "
                + "must run";
        }

        var silence = silentSeeds.Count > 0 ? $", and there is no response from {string.Join(", ", silentSeeds)}" : "";
        return $"It has no data, and needs a cluster to join{silence}. Start the nodes in --join, or correct that "
            + "list: a new cluster needs all of them";
    }

    /// <summary>
    /// Requests a node id through all members in parallel, because some may be cut off from the controller. All
    /// successful requests return the same id.
    /// </summary>
    private async Task<int> RequestNodeIdAsync(List<HostPort> members, Guid directoryId)
    {
        var requests = members.Select(
            member => HandshakeActor.RequestIdAsync(system, NodeAddress.Of(member, configuration), directoryId));
        var ids = await Task.WhenAll(requests);
        return ids.Append(NodeIdDecision.NoId).Max();
    }

    private ClusterIdentity? TryAgreeOnIdentity(Guid directoryId, HandshakeResponse?[] responses)
    {
        // Ignore nodes that have not read their directory yet: their identity is unknown.
        var peers = responses.OfType<HandshakeResponse>()
            .Where(response => response.DirectoryId != Guid.Empty)
            .ToList();
        RequireDistinctIdentities(directoryId, peers);
        if (peers.Find(response => response.ClusterId.Length > 0) is { } member)
        {
            return CreateJoiningIdentity(member.ClusterId, directoryId, peers);
        }

        if (!IsSeedNode)
        {
            return null;
        }

        if (FindClaimedIdentity(directoryId) is { } claimed)
        {
            return claimed;
        }

        RequireSameBootstrapSettings(peers);
        if (peers.Count < responses.Length)
        {
            return null;
        }

        List<HandshakeResponse> allNodes = [.. peers, self.Respond(Cluster.Get(system), asker: "")];
        var initialVoters = InitialVoters.ComputeVoterSet(allNodes);
        var clusterId = configuration.NewCluster.Id ?? InitialVoters.DeriveClusterId(allNodes);
        var nodeId = FindOwnVoterId(initialVoters, directoryId)!.Value;
        return new ClusterIdentity(clusterId, nodeId, directoryId, initialVoters, GetSeedQuorumPeers());
    }

    private ClusterIdentity CreateJoiningIdentity(string clusterId, Guid directoryId, List<HandshakeResponse> peers)
    {
        ImmutableArray<QuorumPeer> quorumPeers =
            [.. peers.Select(peer => new QuorumPeer(UnknownPeerId, peer.Quorum.Host, peer.Quorum.Port))];

        // Another node may have completed the bootstrap first, with this node as an initial voter.
        foreach (var peer in peers)
        {
            if (FindOwnVoterId(peer.FirstVoters, directoryId) is { } voterId)
            {
                return new ClusterIdentity(clusterId, voterId, directoryId, peer.FirstVoters, quorumPeers);
            }
        }

        return new ClusterIdentity(clusterId, configuration.NodeId, directoryId, VoterSet.Empty, quorumPeers);
    }

    private int? FindOwnVoterId(VoterSet voters, Guid directoryId)
    {
        foreach (var voter in voters.All)
        {
            var matchesNodeId = !HasNodeId || voter.Key.Id == configuration.NodeId;
            if (voter.Key.DirectoryId == directoryId && matchesNodeId)
            {
                return voter.Key.Id;
            }
        }

        return null;
    }

    private void RequireDistinctIdentities(Guid directoryId, List<HandshakeResponse> peers)
    {
        if (peers.Exists(response => response.DirectoryId == directoryId))
        {
            throw new StartupException(
                $"--join names this node by another address than its --cluster-listen, {configuration.ClusterListen}. Write it the same in both.");
        }

        var ids = peers.Select(response => response.NodeId)
            .Append(configuration.NodeId)
            .Where(id => id != NodeIdDecision.NoId);
        if (ids.GroupBy(id => id).FirstOrDefault(group => group.Count() > 1) is { } duplicate)
        {
            throw new StartupException(
                $"Two of the nodes in --join have the id {duplicate.Key}. Give every node an id of its own with --node-id.");
        }
    }

    /// <summary>
    /// Fails if the seeds disagree. With different seed lists they would bootstrap different clusters. With different
    /// feature levels, the result would depend on which node wins the first election.
    /// </summary>
    private void RequireSameBootstrapSettings(List<HandshakeResponse> initialVoters)
    {
        if (initialVoters.Find(initialVoter => initialVoter.Join != BootstrapSettings) is { } other)
        {
            var name = other.NodeId == NodeIdDecision.NoId
                ? $"the node on {other.Quorum.Host}"
                : $"node {other.NodeId}";
            throw new StartupException(
                $"--join is {BootstrapSettings} here, and {other.Join} at {name}. Write the same list at every node, and the same feature levels.");
        }
    }

    /// <summary>Creates the identity of a cluster's only initial voter. The node id defaults to 1.</summary>
    private ClusterIdentity CreateSoleVoterIdentity(
        string clusterId, Guid directoryId, ImmutableArray<QuorumPeer> bootstrap)
    {
        var id = HasNodeId ? configuration.NodeId : 1;
        return new ClusterIdentity(
            clusterId,
            id,
            directoryId,
            VoterSet.Of(new Voter(new ReplicaKey(id, directoryId), [self.Quorum])),
            bootstrap);
    }

    /// <summary>By convention the quorum listens one port above the cluster.</summary>
    private ImmutableArray<QuorumPeer> GetSeedQuorumPeers() =>
        [.. configuration.Join.Where(seed => seed != configuration.ClusterListen)
            .Select(seed => new QuorumPeer(UnknownPeerId, seed.Host, (ushort)(seed.Port + 1)))];
}
