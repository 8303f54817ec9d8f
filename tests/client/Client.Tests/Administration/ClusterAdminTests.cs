using Milena.Model;

namespace Milena.Client.Tests.Administration;

[Collection(MilenaServer.Collection)]
public sealed class ClusterAdminOnMilenaTests(MilenaServer server) : ClusterAdminTests(server)
{
    [SkippableFact]
    public async Task An_unsupported_API_fails_with_a_non_retriable_UnsupportedVersion()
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
    public async Task Brokers_voters_and_features_are_described()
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
    public async Task An_unsupported_feature_level_is_rejected()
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
