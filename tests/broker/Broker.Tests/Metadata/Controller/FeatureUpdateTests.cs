using Milena.Metadata.Controller;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Protocol;
using Milena.Settings;

namespace Milena.Broker.Tests.Metadata.Controller;

public sealed class FeatureUpdateTests
{
    private const sbyte Upgrade = 1;
    private const sbyte SafeDowngrade = 2;
    private const sbyte UnsafeDowngrade = 3;

    [Theory]
    [InlineData("metadata.version", 29, Upgrade)]
    [InlineData("metadata.version", 29, SafeDowngrade)]
    [InlineData("metadata.version", 29, UnsafeDowngrade)]
    [InlineData("metadata.version", 31, Upgrade)]
    [InlineData("metadata.version", 6, SafeDowngrade)]
    [InlineData("metadata.version", 0, SafeDowngrade)]
    [InlineData("metadata.version", -1, Upgrade)]
    [InlineData("metadata.version", 30, 0)]
    [InlineData("metadata.version", 30, 4)]
    [InlineData("kraft.version", 2, Upgrade)]
    [InlineData("kraft.version", 0, SafeDowngrade)]
    [InlineData("no.such.version", 1, Upgrade)]
    [InlineData("no.such.version", 0, SafeDowngrade)]
    [InlineData("", 1, Upgrade)]
    public void An_invalid_feature_update_is_rejected(string feature, short level, sbyte type)
    {
        var decision = UpdateFeaturesDecision.Decide(
            ImageAtLevel(30), Request((feature, level, type)), Decisions.Context());
        Assert.Equal(ErrorCode.InvalidUpdateVersion, Error(decision));
        Assert.Empty(decision.Records);
    }

    [Theory]
    [InlineData("metadata.version", 30, Upgrade)]
    [InlineData("metadata.version", 30, SafeDowngrade)]
    [InlineData("kraft.version", 1, Upgrade)]
    public void An_update_to_the_current_level_writes_no_records(string feature, short level, sbyte type)
    {
        var decision = UpdateFeaturesDecision.Decide(
            ImageAtLevel(30), Request((feature, level, type)), Decisions.Context());
        Assert.Equal(ErrorCode.None, Error(decision));
        Assert.Empty(decision.Records);
    }

    [Fact]
    public void An_upgrade_that_every_broker_supports_is_applied()
    {
        var decision = UpdateFeaturesDecision.Decide(
            ImageAtLevel(20), Request(("metadata.version", 30, Upgrade)), Decisions.Context());
        Assert.Equal(ErrorCode.None, Error(decision));
        Assert.Equal(30, ImageAtLevel(20).Apply([.. decision.Records]).Features["metadata.version"]);
    }

    [Fact]
    public void ValidateOnly_checks_an_update_without_applying_it()
    {
        var request = Request(("metadata.version", 30, Upgrade));
        request.ValidateOnly = true;
        var decision = UpdateFeaturesDecision.Decide(ImageAtLevel(20), request, Decisions.Context());
        Assert.Equal(ErrorCode.None, Error(decision));
        Assert.Empty(decision.Records);
        request.FeatureUpdates[0].MaxVersionLevel = 31;
        Assert.Equal(
            ErrorCode.InvalidUpdateVersion,
            Error(UpdateFeaturesDecision.Decide(ImageAtLevel(20), request, Decisions.Context())));
    }

    [Theory]
    [InlineData(29, false, ErrorCode.InvalidUpdateVersion)]
    [InlineData(29, true, ErrorCode.InvalidUpdateVersion)]
    [InlineData(30, true, ErrorCode.None)]
    public void An_upgrade_requires_support_from_all_brokers_including_fenced_ones(
        short highest, bool isAway, ErrorCode expected)
    {
        var second = Images.Broker(2, fenced: isAway);
        second.Features[0].MaxSupportedVersion = highest;
        var decision = UpdateFeaturesDecision.Decide(
            ImageAtLevel(20).Apply(second), Request(("metadata.version", 30, Upgrade)), Decisions.Context());
        Assert.Equal(expected, Error(decision));
        Assert.Equal(expected == ErrorCode.None ? 1 : 0, decision.Records.Count);
    }

    [Fact]
    public void One_invalid_update_rejects_the_whole_request()
    {
        var decision = UpdateFeaturesDecision.Decide(
            ImageAtLevel(20),
            Request(("metadata.version", 30, Upgrade), ("no.such.version", 1, Upgrade)),
            Decisions.Context());
        Assert.Equal(ErrorCode.InvalidUpdateVersion, Error(decision));
        Assert.Empty(decision.Records);
    }

    [Fact]
    public void The_last_update_wins_if_a_feature_is_listed_twice()
    {
        var decision = UpdateFeaturesDecision.Decide(
            ImageAtLevel(20),
            Request(("metadata.version", 31, Upgrade), ("metadata.version", 25, Upgrade)),
            Decisions.Context());
        Assert.Equal(25, ImageAtLevel(20).Apply([.. decision.Records]).Features["metadata.version"]);
    }

    [Fact]
    public void Registering_a_broker_does_not_change_the_feature_levels_of_an_existing_cluster()
    {
        var request = new BrokerRegistrationRequest
        {
            BrokerId = 2,
            ClusterId = "cluster",
            IncarnationId = Images.Orders,
            Features = Decisions.BrokerFeatures(),
        };
        var image = Images.Of(Images.Broker(1), new FeatureLevelRecord { Name = "another.version", FeatureLevel = 1 });
        request.Features.Add(new() { Name = "another.version", MinSupportedVersion = 0, MaxSupportedVersion = 1 });
        var decision = RegisterBrokerDecision.Decide(image, request, Decisions.Context(), nextOffset: 42, "cluster");
        Assert.Equal(ErrorCode.None, ((BrokerRegistrationResponse)decision.Response).ErrorCode);
        Assert.Empty(decision.Records.OfType<FeatureLevelRecord>());
        request.Features.RemoveAt(request.Features.Count - 1);
        var rejected = RegisterBrokerDecision.Decide(image, request, Decisions.Context(), nextOffset: 42, "cluster");
        Assert.Equal(ErrorCode.UnsupportedVersion, ((BrokerRegistrationResponse)rejected.Response).ErrorCode);
    }

    [Theory]
    [InlineData(null, "2")]
    [InlineData("3", "3")]
    public void Enabling_eligible_leaders_replaces_per_broker_min_insync_replicas_with_a_cluster_wide_value(
        string? before, string after)
    {
        var broker = Images.Broker(1);
        broker.Features.Add(new() { Name = Features.EligibleLeadersName, MaxSupportedVersion = 1 });
        var image = ImageAtLevel(30).Apply(
            broker, Images.Config(ConfigResource.Broker(1), "min.insync.replicas", "2"),
            Images.Config(ConfigResource.Broker(9), "min.insync.replicas", "2"),
            Images.Config(ConfigResource.AllBrokers, "min.insync.replicas", before));
        var context = Decisions.Context(new StaticSettings([new("min.insync.replicas", "2")]));
        var decision = UpdateFeaturesDecision.Decide(
            image, Request((Features.EligibleLeadersName, 1, Upgrade)), context);
        image = image.Apply([.. decision.Records]);
        Assert.Equal(1, image.Features[Features.EligibleLeadersName]);
        Assert.Equal([new("min.insync.replicas", after)], Assert.Single(image.Configs).Value);
        Assert.Empty(
            UpdateFeaturesDecision.Decide(
                image, Request((Features.EligibleLeadersName, 1, Upgrade)), Decisions.Context())
                .Records);
    }

    [Theory]
    [InlineData(Features.StreamsVersionName, ErrorCode.None)]
    [InlineData(Features.GroupVersionName, ErrorCode.InvalidUpdateVersion)]
    public void Group_features_upgrade_once_all_brokers_support_them_and_only_streams_can_be_downgraded(
        string feature, ErrorCode lowering)
    {
        Assert.Equal(
            ErrorCode.InvalidUpdateVersion,
            Error(
                UpdateFeaturesDecision.Decide(ImageAtLevel(30), Request((feature, 1, Upgrade)), Decisions.Context())));
        var upgraded = Images.Broker(1);
        upgraded.Features.Add(new() { Name = feature, MaxSupportedVersion = 1 });
        var image = ImageAtLevel(30).Apply(upgraded);
        image = image.Apply(
            [.. UpdateFeaturesDecision.Decide(image, Request((feature, 1, Upgrade)), Decisions.Context()).Records]);
        Assert.Equal(1, image.Features[feature]);
        Assert.Equal(
            lowering,
            Error(UpdateFeaturesDecision.Decide(image, Request((feature, 0, SafeDowngrade)), Decisions.Context())));
    }

    private static MetadataImage ImageAtLevel(short level) =>
        Images.Of(Images.Broker(1), new FeatureLevelRecord { Name = "metadata.version", FeatureLevel = level });

    private static UpdateFeaturesRequest Request(params (string Feature, short Level, sbyte Type)[] updates) => new()
    {
        FeatureUpdates =
        [
            .. updates.Select(
                update => new UpdateFeaturesRequest.FeatureUpdateKey
                {
                    Feature = update.Feature,
                    MaxVersionLevel = update.Level,
                    UpgradeType = update.Type,
                })
        ],
    };

    private static ErrorCode Error(Decision decision) => ((UpdateFeaturesResponse)decision.Response).ErrorCode;
}
