using Milena.Host;
using Milena.Host.Configuration;
using Milena.Host.Services;
using Milena.Metadata.Controller;
using Milena.Metadata.Controller.Balancing;
using Milena.Metadata.Image;
using Milena.Metadata.Quorum;
using Milena.Operations.Diagnostics;

namespace Milena.Operations.Modules.Monitoring;

/// <summary>Provides this node's <see cref="MembershipFacts"/>.</summary>
internal sealed class MembershipReporter(LocalBroker broker, bool hasClusterTls, TimeProvider time) : INodeService
{
    private readonly InstabilityHistory _history = new(time);

    public string Name => "membership report";

    /// <summary>The broker has caught up by now, so the history takes no replayed record for a new event.</summary>
    public Task StartAsync(CancellationToken stopping)
    {
        broker.Metadata.ObserveAll(change => _history.Observe(change.Image, () => broker.Quorum.LeaderId));
        return Task.CompletedTask;
    }

    public MembershipFacts ReadFacts()
    {
        // Read before the quorum's status, because a node that gets its vote is no longer eligible for one.
        var isEligible = broker.CanBecomeVoter;
        var image = broker.Metadata.Current;
        var quorum = broker.Quorum;
        var safety = broker.CheckRestartSafety();
        return new MembershipFacts
        {
            Voters = [.. quorum.Voters.All.Select(voter => DescribeVoter(voter.Key, quorum, image))],
            WantedVoters = VoterLedger.FindWantedCount(image),
            Decommissions = [.. DecommissionProgress.Of(image).Select(DescribeDecommission)],
            PartitionsInFlight = BalancerSettings.PartitionsInFlight(image),
            HasClusterTls = hasClusterTls,
            ClaimedFrom = broker.ClaimedFrom,
            CanBecomeVoter = isEligible || quorum.IsVoter,
            IsNeededByQuorum = safety.LosesQuorum,
            PartitionsAtRisk = safety.PartitionsAtRisk,
            Elections = _history.CountElections(),
            Fencings = _history.CountFencings(),
        };
    }

    private static VoterFacts DescribeVoter(ReplicaKey voter, QuorumStatus quorum, MetadataImage image)
    {
        var endPoint = image.Brokers.GetValueOrDefault(voter.Id)?.EndPoint(BrokerEndPoint.ClusterListener);
        var address = endPoint is null ? null : new HostPort(endPoint.Host.Trim('[', ']'), endPoint.Port).ToString();
        return new VoterFacts(voter.Id, address, quorum.Replaced.Contains(voter));
    }

    private static DecommissionFacts DescribeDecommission(DecommissionProgress progress) =>
        new(progress.BrokerId, progress.Replicas, progress.IsStuck ? string.Join("; ", progress.Reasons) : null);
}
