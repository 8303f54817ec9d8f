using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Milena.Host.Configuration;
using Milena.Host.Membership;
using Milena.Metadata.Quorum;
using static Milena.MultiNode.Tests.Recovery.Survivors;

namespace Milena.MultiNode.Tests.Recovery;

public sealed class SecondClusterGuardTests
{
    private static readonly VoterSet SoleVoter =
        VoterSet.Of(new Voter(new ReplicaKey(1, IdOf(1)), [new(VoterList.EndpointName, "node-1", 4054)]));

    private readonly FakeTimeProvider _time = new();
    private readonly List<string> _fencings = [];

    [Theory]
    [InlineData("other", null, 0, true)]
    [InlineData("own", "own", 0, true)]
    [InlineData("other", "own", 0, false)]
    [InlineData("other", null, 11, false)]
    [InlineData("own", "own", 11, false)]
    public void A_claim_is_reported_while_it_lasts_and_ends_only_a_new_cluster_that_may_be_a_mistake(
        string caller, string? configuredId, int ageMinutes, bool isFenced)
    {
        var guard = CreateGuard(SoleVoter, configuredId);
        _time.Advance(TimeSpan.FromMinutes(ageMinutes));
        var claim = CreateClaim(caller, directory: 9);

        guard.CheckClaim(claim);

        Assert.Equal(isFenced, _fencings.Count == 1);
        Assert.Equal(claim, guard.ForeignClaim);
        _time.Advance(SecondClusterGuard.ClaimDuration);
        Assert.Null(guard.ForeignClaim);
    }

    [Fact]
    public void The_own_cluster_may_call_a_voter_and_the_earlier_disk_of_a_node_that_has_joined()
    {
        var voter = CreateGuard(SoleVoter, configuredId: null);
        var joined = CreateGuard(VoterSet.Empty, configuredId: null);

        voter.CheckClaim(CreateClaim("own", directory: 1));
        joined.CheckClaim(CreateClaim("own", directory: 9));

        Assert.Empty(_fencings);
        Assert.Null(voter.ForeignClaim);
        Assert.Null(joined.ForeignClaim);
    }

    private static AddressClaim CreateClaim(string clusterId, int directory) =>
        new(clusterId, NodeId: 1, IdOf(directory), new HostPort("node-2", 4054));

    private SecondClusterGuard CreateGuard(VoterSet firstVoters, string? configuredId) =>
        new(new("own", 1, IdOf(1), firstVoters, []), beganEmpty: true, _fencings.Add, _time, NullLogger.Instance)
        {
            ConfiguredClusterId = configuredId,
        };
}
