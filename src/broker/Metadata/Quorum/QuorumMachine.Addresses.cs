using Milena.Protocol;

namespace Milena.Metadata.Quorum;

/// <summary>Finding replicas whose addresses the log does not have.</summary>
/// <remarks>
/// Only a leader can write a new address, and an election needs the addresses. So voters without a leader announce
/// theirs in probes. A wrong address cannot win a vote, because each request names the directory of its voter.
/// </remarks>
public sealed partial class QuorumMachine
{
    /// <summary>By voter id. An announcement holds until the log has another voter set.</summary>
    private readonly Dictionary<int, (QuorumPeer Peer, long VotersOffset)> _announcements = [];

    /// <summary>A node to ask for the leader. A replica with a new disk may know no other.</summary>
    private QuorumPeer? _lastCaller;

    /// <summary>Where a voter is reached: at the address that it has announced, or else at the log's.</summary>
    public QuorumPeer AddressOf(Voter voter) =>
        _announcements.TryGetValue(voter.Key.Id, out var announced) && announced.VotersOffset == _log.VotersOffset
            ? announced.Peer
            : voter.Peer;

    private void RecordSenderAddress(BeginQuorumEpochRequest request, BeginQuorumEpochRequest.PartitionData partition)
    {
        if (request.ClusterId != _self.ClusterId || request.LeaderEndpoints is not [var endpoint, ..])
        {
            return;
        }

        var sender = new QuorumPeer(partition.LeaderId, endpoint.Host, endpoint.Port);
        var isProbe = QuorumProbe.IsProbe(partition);
        if (isProbe && _log.Voters.Find(sender.Id) is not null)
        {
            _announcements[sender.Id] = (sender, _log.VotersOffset);
        }
        else if (isProbe || partition.VoterDirectoryId != _self.Key.DirectoryId)
        {
            _lastCaller = sender;
        }
    }

    private List<QuorumPeer> ListDiscoveryPeers()
    {
        List<QuorumPeer> peers = [.. OtherVoters.Select(AddressOf), .. _bootstrap];
        if (_lastCaller is { } caller && !peers.Exists(peer => peer.Host == caller.Host && peer.Port == caller.Port))
        {
            peers.Add(caller);
        }

        return peers.FindAll(peer => !_self.Endpoints.Any(own => own.Host == peer.Host && own.Port == peer.Port));
    }
}
