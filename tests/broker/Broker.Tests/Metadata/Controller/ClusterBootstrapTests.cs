using Milena.Metadata.Controller;
using Milena.Metadata.Image;
using Milena.Metadata.Snapshots;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Broker.Tests.Metadata.Controller;

public sealed class ClusterBootstrapTests
{
    /// <summary>The levels of releases are those of Kafka 4.3.1's <c>kafka-storage version-mapping</c>.</summary>
    [Theory]
    [InlineData(null, "", 30, 2, 1, 1)]
    [InlineData("4.3.1", "", 30, 2, 1, 1)]
    [InlineData("4.2-IV0", "", 28, 2, 1, 1)]
    [InlineData("4.1", "", 27, 2, 1, 0)]
    [InlineData("4.0", "", 25, 2, 0, 0)]
    [InlineData("4.0-IV1", "eligible.leader.replicas.version=1", 23, 0, 1, 0)]
    [InlineData("3.7", "", 19, 0, 0, 0)]
    [InlineData("3.3", "", 7, 0, 0, 0)]
    [InlineData(null, "share.version=0, transaction.version=1,kraft.version=1", 30, 1, 1, 0)]
    public void A_new_cluster_uses_the_feature_levels_of_a_release_with_explicit_overrides(
        string? release, string features, int metadata, int transactions, int eligibleLeaders, int shares)
    {
        var context = Decisions.Context() with { InitialFeatures = InitialFeatures.Choose(release, features) };
        var request = new BrokerRegistrationRequest
        {
            BrokerId = 1,
            ClusterId = "cluster",
            Features = Decisions.BrokerFeatures(),
        };
        var image = Images.Of(
            [.. RegisterBrokerDecision.Decide(MetadataImage.Empty, request, context, 42, "cluster").Records]);
        string[] names =
        [
            Features.MetadataVersionName,
            Features.TransactionVersionName,
            Features.EligibleLeadersName,
            Features.ShareVersionName,
        ];
        Assert.Equal(
            [metadata, transactions, eligibleLeaders, shares],
            names.Select(name => (int)image.Features.GetValueOrDefault(name)));
        Assert.Empty(image.ConfigOf(ConfigResource.AllBrokers));
    }

    [Theory]
    [InlineData("4.4", "", "no release")]
    [InlineData("4", "", "no release")]
    [InlineData("4.1-IV7", "", "no release")]
    [InlineData(null, "share.version", "NAME=LEVEL")]
    [InlineData(null, "share.version=2", "0 to 1")]
    [InlineData(null, "kraft.version=0", "1 to 1")]
    [InlineData(null, "no.such.version=1", "none of the features")]
    [InlineData(null, "metadata.version=20", "The release chooses")]
    [InlineData("3.9", "eligible.leader.replicas.version=1", "4.0-IV1")]
    public void Invalid_releases_and_feature_levels_are_rejected(string? release, string features, string reason) =>
        Assert.Contains(
            reason, Assert.Throws<FormatException>(() => InitialFeatures.Choose(release, features)).Message);

    [Fact]
    public void Assigned_node_ids_are_stable_per_directory_and_never_reused()
    {
        var image = Images.Of(
            Images.Broker(1001), Images.Topic("orders", Images.Orders), Images.Partition(Images.Orders, 0, 1001, 1002));
        var context = Decisions.Context() with { IsVoter = id => id == 1003 };
        Assert.Equal(1004, RequestNodeId(Images.Orders));
        Assert.Equal(1004, RequestNodeId(Images.Orders));

        image = image.Apply(Images.Broker(1004), new UnregisterBrokerRecord { BrokerId = 1004 });
        image = Images.Of([.. ImageRecords.Of(image)]);
        Assert.Equal(1005, RequestNodeId(Images.Payments));
        Assert.Equal(1004, RequestNodeId(Images.Orders));

        long RequestNodeId(Guid directory)
        {
            var decision = NodeIdDecision.Decide(image, NodeIdDecision.Request(directory), context);
            image = image.Apply([.. decision.Records]);

            // The response carries the assigned node id in its BrokerEpoch field.
            return ((BrokerRegistrationResponse)decision.Response).BrokerEpoch;
        }
    }

    [Fact]
    public void A_node_id_request_is_rejected_if_handled_as_a_broker_registration()
    {
        var decision = RegisterBrokerDecision.Decide(
            MetadataImage.Empty, NodeIdDecision.Request(Images.Orders), Decisions.Context(), 42, "cluster");
        Assert.Equal(ErrorCode.InconsistentClusterId, ((BrokerRegistrationResponse)decision.Response).ErrorCode);
        Assert.Empty(decision.Records);
    }
}
