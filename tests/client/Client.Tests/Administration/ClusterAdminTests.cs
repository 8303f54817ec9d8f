using Milena.Model;

namespace Milena.Client.Tests.Administration;

[Collection(MilenaServer.Collection)]
public sealed class ClusterAdminOnMilenaTests(MilenaServer server) : ClusterAdminTests(server)
{
    [SkippableFact]
    public async Task What_a_cluster_does_not_serve_has_an_error_of_its_own()
    {
        var unsupported = await Assert.ThrowsAsync<ClientException>(() => Admin.DescribeDelegationTokensAsync());
        Assert.Equal((ErrorCode.UnsupportedVersion, false), (unsupported.Code, unsupported.IsRetriable));
    }
}

[Collection(KafkaServer.Collection)]
[Trait("Set", "Full")]
public sealed class ClusterAdminOnKafkaTests(KafkaServer server) : ClusterAdminTests(server);

public abstract class ClusterAdminTests(IAdminServer server) : AdministrationTest(server)
{
    [SkippableFact]
    public async Task The_cluster_tells_its_brokers_voters_and_features()
    {
        var cluster = await Admin.DescribeClusterAsync(includeFenced: true);
        var broker = Assert.Single(cluster.Brokers);
        Assert.Equal(
            (Address, false, broker.Id), ($"{broker.Host}:{broker.Port}", broker.IsFenced, cluster.Controller));
        Assert.NotEmpty(cluster.Id!);

        var quorum = await Admin.DescribeQuorumAsync();
        var voter = Assert.Single(quorum.Voters);
        Assert.Equal((broker.Id, broker.Id), (quorum.Leader, voter.Id));
        Assert.True(quorum.HighWatermark > 0 && voter.LogEndOffset >= quorum.HighWatermark);
        Assert.NotEqual(Guid.Empty, voter.DirectoryId);

        var features = await Admin.DescribeFeaturesAsync();
        var level = features.Finalized["metadata.version"].Highest;
        Assert.InRange(
            level, features.Supported["metadata.version"].Lowest, features.Supported["metadata.version"].Highest);
        Assert.NotNull(features.Epoch);
    }

    [SkippableFact]
    public async Task A_level_that_no_broker_knows_is_refused()
    {
        var rejected = await Assert.ThrowsAsync<ClientException>(
            () => Admin.UpdateFeaturesAsync(
                new Dictionary<string, short> { ["metadata.version"] = 999 }, validateOnly: true));
        Assert.Equal(ErrorCode.InvalidUpdateVersion, rejected.Code);
        Assert.Contains("999", rejected.Message, StringComparison.Ordinal);
    }

    [SkippableFact]
    public async Task A_voter_cannot_be_added_twice()
    {
        var voter = (await Admin.DescribeQuorumAsync()).Voters.Single();
        var twice = await Assert.ThrowsAsync<ClientException>(
            () => Admin.AddVoterAsync(voter.Id, voter.DirectoryId, [new VoterEndpoint("CONTROLLER", "127.0.0.1", 9)]));
        Assert.Equal(ErrorCode.DuplicateVoter, twice.Code);
    }

    [SkippableFact]
    public async Task Brokers_and_voters_that_do_not_exist_cannot_be_removed()
    {
        Assert.Equal(
            ErrorCode.BrokerIdNotRegistered,
            (await Assert.ThrowsAsync<ClientException>(() => Admin.UnregisterBrokerAsync(4711))).Code);
        Assert.Equal(
            ErrorCode.VoterNotFound,
            (await Assert.ThrowsAsync<ClientException>(() => Admin.RemoveVoterAsync(4711, Guid.NewGuid()))).Code);
    }
}
