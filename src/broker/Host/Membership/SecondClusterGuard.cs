using Microsoft.Extensions.Logging;
using Milena.Metadata.Quorum;

namespace Milena.Host.Membership;

/// <summary>
/// Notices that this node serves a second cluster in the place of a node that has lost its disk, because the first
/// cluster was down or cut off while this node bootstrapped. Thread-safe.
/// </summary>
/// <remarks>
/// Only a cluster that has just begun gives way. An older one reports the claim, which makes it unhealthy, and keeps
/// serving: the caller may as well be a retired node that was started by mistake, which must not stop a cluster in use.
/// </remarks>
/// <param name="beganEmpty">Whether this process has bootstrapped the cluster.</param>
/// <param name="fenceNode">Called with the reason when the node must end.</param>
internal sealed partial class SecondClusterGuard(
    ClusterIdentity identity, bool beganEmpty, Action<string> fenceNode, TimeProvider time, ILogger logger)
{
    public static readonly TimeSpan NewClusterAge = TimeSpan.FromMinutes(10);

    /// <summary>A cluster calls an absent node about every second.</summary>
    public static readonly TimeSpan ClaimDuration = TimeSpan.FromSeconds(20);

    private static readonly TimeSpan LogPause = TimeSpan.FromMinutes(1);

    private readonly Lock _lock = new();
    private readonly long _startedAt = time.GetTimestamp();
    private long? _reportedAt;
    private volatile ReceivedClaim? _latest;

    private sealed record ReceivedClaim(AddressClaim Claim, long At);

    /// <summary>The value of <c>milena.cluster-id</c>. The operator then wants no cluster with another id.</summary>
    public string? ConfiguredClusterId { get; init; }

    /// <summary>The claim of another cluster that still calls this node; null if none does.</summary>
    public AddressClaim? ForeignClaim =>
        _latest is { } latest && time.GetElapsedTime(latest.At) < ClaimDuration ? latest.Claim : null;

    private bool IsInitialVoter => identity.FirstVoters.Contains(new ReplicaKey(identity.NodeId, identity.DirectoryId));

    public void CheckClaim(AddressClaim claim)
    {
        if (!IsFromOtherCluster(claim))
        {
            return;
        }

        _latest = new ReceivedClaim(claim, time.GetTimestamp());
        if (!TryBeginReport())
        {
            return;
        }

        var problem = $"The cluster {claim.ClusterId} expects its node {claim.NodeId} at this address, and has called "
            + $"from {claim.Sender}. This node has begun another cluster. To join the first one, empty the data "
            + "directories, and name one of its nodes in --join.";
        if (MustGiveWay(claim))
        {
            fenceNode($"{problem} To keep the new cluster, delete the file {FenceFile.FileName}.");
        }
        else
        {
            AddressClaimed(logger, problem);
        }
    }

    private bool IsFromOtherCluster(AddressClaim claim)
    {
        if (claim.NodeId != identity.NodeId)
        {
            return false;
        }

        // With milena.cluster-id both clusters have the same id, but none knows an earlier disk of an initial voter.
        var isForOtherDisk = claim.DirectoryId != Guid.Empty && claim.DirectoryId != identity.DirectoryId;
        return claim.ClusterId != identity.ClusterId || (IsInitialVoter && isForOtherDisk);
    }

    private bool MustGiveWay(AddressClaim claim)
    {
        var isNewCluster = beganEmpty && IsInitialVoter && time.GetElapsedTime(_startedAt) < NewClusterAge;
        var mayBeWanted = ConfiguredClusterId is null || ConfiguredClusterId == claim.ClusterId;
        return isNewCluster && mayBeWanted;
    }

    private bool TryBeginReport()
    {
        lock (_lock)
        {
            if (_reportedAt is { } reportedAt && time.GetElapsedTime(reportedAt) < LogPause)
            {
                return false;
            }

            _reportedAt = time.GetTimestamp();
            return true;
        }
    }

    [LoggerMessage(Level = LogLevel.Error, Message = "{Problem} Otherwise remove this node from that cluster")]
    private static partial void AddressClaimed(ILogger log, string problem);
}
