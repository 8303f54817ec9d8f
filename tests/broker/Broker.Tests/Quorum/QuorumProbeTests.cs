using Milena.Metadata.Quorum;
using Milena.Protocol;
using static Milena.Broker.Tests.Quorum.MachineFixture;

namespace Milena.Broker.Tests.Quorum;

public sealed class QuorumProbeTests
{
    private static readonly QuorumEndpoint Moved = new("QUORUM", "moved", 7000);

    [Theory]
    [InlineData(ClusterId, 1, ProbeResult.Responds)]
    [InlineData(ClusterId, 2, ProbeResult.OtherReplica)]
    [InlineData("other", 1, ProbeResult.OtherCluster)]
    public void A_probe_tells_which_replica_responds_and_changes_no_election(
        string clusterId, int addressee, ProbeResult expected)
    {
        var replica = new MachineFixture();

        var response = replica.Ask<BeginQuorumEpochResponse>(
            QuorumProbe.CreateRequest(
                clusterId, KeyOf(addressee), senderId: 2, [Moved], new(RecoveryEpoch: 0, LastEpoch: 5)));

        Assert.Equal(expected, QuorumProbe.ReadResult(response));
        Assert.Equal((QuorumRole.Unattached, 0), (replica.Machine.Role, replica.Machine.Epoch));
    }

    [Theory]
    [InlineData(ClusterId, "moved")]
    [InlineData("other", "127.0.0.1")]
    public void A_candidate_asks_a_voter_at_the_address_that_it_has_announced(string clusterId, string expectedHost)
    {
        var replica = new MachineFixture();
        replica.Ask<BeginQuorumEpochResponse>(
            QuorumProbe.CreateRequest(clusterId, KeyOf(1), senderId: 2, [Moved], log: default));

        replica.AdvanceMs(2 * replica.Settings.ElectionTimeoutMs);

        Assert.Equal([expectedHost, "127.0.0.1"], replica.TakeSends<VoteRequest>().Select(send => send.To.Host));
    }
}
