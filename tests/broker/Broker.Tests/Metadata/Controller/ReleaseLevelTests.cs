using Milena.Metadata.Controller;
using Milena.Metadata.Image;
using Milena.Metadata.Releases;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Broker.Tests.Metadata.Controller;

public sealed class ReleaseLevelTests
{
    private const sbyte Upgrade = 1;
    private const sbyte Downgrade = 2;

    private static readonly ConfigResource Orders = ConfigResource.Topic("orders");

    /// <summary>Each use with the release that it needs.</summary>
    public static TheoryData<string, int> Uses() => new()
    {
        { "a group's ACL", 3 },
        { "remote.log.copy.disable=true", 3 },
        { "a listener's limit", 4 },
        { "milena.key.index=true", 4 },
        { "milena.schedule.target=orders cleanup.policy=compact", 4 },
        { "milena.forks=1700000000:0", 4 },
        { "milena.key.index=true milena.key.partitioner=crc32", 5 },
        { "milena.log.id=MkU3OEVBNTcwNTJENDM2Qg", 5 },
        { "milena.log.incomplete=true", 5 },
        { "milena.standby=restoring", 5 },
        { "milena.standby=superseded", 5 },
    };

    [Theory]
    [MemberData(nameof(Uses))]
    public void A_use_is_refused_while_an_earlier_broker_is_registered(string use, int release)
    {
        var image = CreateCluster(5, release - 1);

        var (error, after) = Use(image, use);

        Assert.Contains($"needs release 0.{release}.0, and broker 2 runs an earlier", error, StringComparison.Ordinal);
        Assert.Equal(image.Offset, after.Offset);
    }

    [Theory]
    [MemberData(nameof(Uses))]
    public void A_use_keeps_out_exactly_the_releases_that_would_mishandle_it(string use, int release)
    {
        var image = CreateCluster(5, 5);
        Assert.Equal(ErrorCode.None, Register(image, release - 1));

        var (error, after) = Use(image, use);

        Assert.True(string.IsNullOrEmpty(error), error);
        Assert.Equal(release, ReleaseFeatures.GetClusterLevel(after));
        Assert.Equal(ErrorCode.UnsupportedVersion, Register(after, release - 1));
        Assert.All(Enumerable.Range(release, 6 - release).Select(later => Register(after, later)),
            code => Assert.Equal(ErrorCode.None, code));
        Assert.Contains("would mishandle", Update(after, 0, Downgrade).Error, StringComparison.Ordinal);
    }

    [Fact]
    public void An_upgraded_cluster_can_return_to_the_release_whose_features_it_uses()
    {
        var image = CreateCluster(5, 5).Apply(
            Images.Config(Orders, KeyIndexes.Setting, "true"), Images.Config(Orders, "milena.standby", "followed:7"));

        image = Reconcile(image);

        Assert.Equal(4, ReleaseFeatures.GetClusterLevel(image));
        Assert.Equal(ErrorCode.None, Register(image, 4));
    }

    [Fact]
    public void The_level_waits_for_the_last_broker_so_that_it_can_restart()
    {
        var image = Reconcile(CreateCluster(5, 3).Apply(Images.Config(Orders, "milena.forks", "1700000000:0")));
        Assert.Equal(0, ReleaseFeatures.GetClusterLevel(image));

        image = Reconcile(image.Apply(CreateBroker(2, release: 4)));

        Assert.Equal(4, ReleaseFeatures.GetClusterLevel(image));
    }

    [Fact]
    public void An_operator_lowers_the_level_once_nothing_needs_it()
    {
        var image = Use(CreateCluster(5, 5), "milena.standby=superseded").Image;
        Assert.EndsWith("would mishandle milena.standby of the topic events.", Update(image, 4, Downgrade).Error);
        image = Reconcile(image.Apply(Images.Config(ConfigResource.Topic("events"), "milena.standby", null)));
        Assert.Equal(5, ReleaseFeatures.GetClusterLevel(image));
        Assert.EndsWith("has to be asked for as one.", Update(image, 4, Upgrade).Error);

        image = Update(image, 4, Downgrade).Image;

        Assert.Equal((ErrorCode.UnsupportedVersion, ErrorCode.None), (Register(image, 3), Register(image, 4)));
    }

    [Theory]
    [InlineData(4, 4, null)]
    [InlineData(4, 5, "broker 2 runs an earlier version")]
    [InlineData(5, 2, "knows the levels")]
    [InlineData(5, 6, "broker 1 runs an earlier version")]
    [InlineData(5, 7, "knows the levels")]
    public void An_operator_raises_the_level_as_far_as_all_brokers_go(int secondRelease, short level, string? expected)
    {
        var (error, image) = Update(CreateCluster(5, secondRelease), level, Upgrade);

        Assert.Contains(expected ?? "", error ?? "", StringComparison.Ordinal);
        Assert.Equal(expected is null ? level : 0, ReleaseFeatures.GetClusterLevel(image));
    }

    /// <summary>The features that each release registers, besides Kafka's that all have.</summary>
    private static List<Feature> ListFeatures(int release)
    {
        string[] names = release switch
        {
            3 => ["milena.mirrors"],
            4 => ["milena.mirrors", "milena.listener.limits", "milena.schedules", "milena.key-index"],
            _ => [],
        };
        var own = release >= 5
            ? ReleaseFeatures.Registered.Select(feature => feature with { Max = Math.Min(feature.Max, (short)release) })
            : names.Select(name => new Feature(name, 0, 1));
        return [.. Features.Supported, .. own];
    }

    private static RegisterBrokerRecord CreateBroker(int id, int release)
    {
        var broker = Images.Broker(id);
        broker.Features = ListFeatures(release).ConvertAll(
            feature => new RegisterBrokerRecord.BrokerFeature
            {
                Name = feature.Name,
                MinSupportedVersion = feature.Min,
                MaxSupportedVersion = feature.Max,
            });
        return broker;
    }

    private static MetadataImage CreateCluster(int firstRelease, int secondRelease) => Images.Of(
        CreateBroker(1, firstRelease),
        CreateBroker(2, secondRelease),
        Images.Topic("orders", Images.Orders),
        Images.Partition(Images.Orders, 0, 1));

    private static MetadataImage Reconcile(MetadataImage image) =>
        image.Apply([.. new ReleaseDecisions().Reconcile(image, Decisions.Context())]);

    private static ErrorCode Register(MetadataImage image, int release)
    {
        var request = new BrokerRegistrationRequest
        {
            BrokerId = 3,
            ClusterId = "cluster",
            Features = ListFeatures(release).ConvertAll(
                feature => new BrokerRegistrationRequest.Feature
                {
                    Name = feature.Name,
                    MinSupportedVersion = feature.Min,
                    MaxSupportedVersion = feature.Max,
                }),
        };
        var decision = RegisterBrokerDecision.Decide(image, request, Decisions.Context(), image.Offset + 1, "cluster");
        return ((BrokerRegistrationResponse)decision.Response).ErrorCode;
    }

    private static (string? Error, MetadataImage Image) Update(MetadataImage image, short level, sbyte type)
    {
        var request = new UpdateFeaturesRequest
        {
            FeatureUpdates = [new() { Feature = "milena.version", MaxVersionLevel = level, UpgradeType = type }],
        };
        var decision = UpdateFeaturesDecision.Decide(image, request, Decisions.Context());
        return (((UpdateFeaturesResponse)decision.Response).ErrorMessage, image.Apply([.. decision.Records]));
    }

    private static (string? Error, MetadataImage Image) Use(MetadataImage image, string use)
    {
        var (decision, error) = use switch
        {
            "a group's ACL" => CreateGroupAcl(image),
            "a listener's limit" => SetListenerLimit(image),
            _ => CreateTopic(image, use),
        };
        var records = ReleaseDecisions.AddLevelRecords(image, decision.Records, Decisions.Context());
        return (error, image.Apply([.. records]));
    }

    private static (Decision, string?) CreateGroupAcl(MetadataImage image)
    {
        // Denies reading the topic with this literal name.
        var creation = new CreateAclsRequest.AclCreation
        {
            ResourceType = 2,
            ResourceName = "orders",
            ResourcePatternType = 3,
            Principal = "Group:interns",
            Host = "*",
            Operation = 3,
            PermissionType = 2,
        };
        var decision = CreateAclsDecision.Decide(image, new() { Creations = [creation] }, Decisions.Context());
        return (decision, ((CreateAclsResponse)decision.Response).Results[0].ErrorMessage);
    }

    private static (Decision, string?) SetListenerLimit(MetadataImage image)
    {
        var request = new IncrementalAlterConfigsRequest
        {
            Resources =
            [
                new()
                {
                    ResourceType = (sbyte)ConfigResourceType.Broker,
                    ResourceName = "",
                    Configs = [new() { Name = "listener.name.plaintext.max.connections", Value = "5" }],
                },
            ],
        };
        var decision = AlterConfigsDecision.Decide(image, request, Decisions.Context());
        return (decision, ((IncrementalAlterConfigsResponse)decision.Response).Responses[0].ErrorMessage);
    }

    private static (Decision, string?) CreateTopic(MetadataImage image, string settings)
    {
        var configs = settings.Split(' ').Select(setting => setting.Split('='))
            .Select(parts => new CreateTopicsRequest.CreatableTopicConfig { Name = parts[0], Value = parts[1] });
        var request = new CreateTopicsRequest
        {
            Topics = [new() { Name = "events", NumPartitions = 1, ReplicationFactor = 1, Configs = [.. configs] }],
        };
        var decision = CreateTopicsDecision.Decide(image, request, Decisions.Context());
        return (decision, ((CreateTopicsResponse)decision.Response).Topics[0].ErrorMessage);
    }
}
