using Milena.Metadata.Configs;
using Milena.Metadata.Controller;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Protocol;
using Milena.Settings;

namespace Milena.Broker.Tests.Metadata.Controller;

public sealed class AlterConfigsTests
{
    private const sbyte Set = 0;
    private const sbyte Delete = 1;
    private const sbyte Append = 2;
    private const sbyte Subtract = 3;

    private static readonly ConfigResource Topic = ConfigResource.Topic("orders");

    private static readonly MetadataImage Image = Images.WithBrokers((1, null)).Apply(
        Images.Topic("orders", Images.Orders), Images.Partition(Images.Orders, 0, 1),
        Images.Config(Topic, "retention.ms", "5"), Images.Config(Topic, "cleanup.policy", "delete"));

    [Fact]
    public void Incremental_changes_set_delete_and_append_configs()
    {
        var (error, image) = Alter(
            Topic,
            ("retention.bytes", Set, "7"),
            ("retention.ms", Delete, null),
            ("cleanup.policy", Append, "compact"));
        Assert.Equal(ErrorCode.None, error);
        Assert.Equal([new("cleanup.policy", "delete,compact"), new("retention.bytes", "7")], image.ConfigOf(Topic));
    }

    [Fact]
    public void Append_adds_no_duplicates_and_Subtract_removes_list_items()
    {
        Assert.Equal(
            "delete", Alter(Topic, ("cleanup.policy", Append, "delete")).Image.ConfigOf(Topic)["cleanup.policy"]);
        Assert.Equal("", Alter(Topic, ("cleanup.policy", Subtract, "delete")).Image.ConfigOf(Topic)["cleanup.policy"]);
        // Appending to an unset list starts from its default value.
        var (error, image) = Alter(ConfigResource.AllBrokers, ("log.cleanup.policy", Append, "compact"));
        Assert.Equal(
            (ErrorCode.None, "delete,compact"),
            (error, image.ConfigOf(ConfigResource.AllBrokers)["log.cleanup.policy"]));
    }

    [Fact]
    public void An_unchanged_value_writes_no_record()
    {
        var decision = AlterConfigsDecision.Decide(
            Image, Request(Topic, ("retention.ms", Set, "5"), ("retention.bytes", Delete, null)), Decisions.Context());
        Assert.Empty(decision.Records);
    }

    public static TheoryData<ConfigResourceType, string, string, sbyte, string?, ErrorCode> Rejected => new()
    {
        { ConfigResourceType.Topic, "orders", "no.such.setting", Set, "1", ErrorCode.InvalidConfig },
        { ConfigResourceType.Topic, "orders", "retention.ms", Set, "soon", ErrorCode.InvalidConfig },
        { ConfigResourceType.Topic, "orders", "retention.ms", Set, null, ErrorCode.InvalidRequest },
        { ConfigResourceType.Topic, "orders", "retention.ms", Append, "1", ErrorCode.InvalidConfig },
        { ConfigResourceType.Topic, "orders", "retention.ms", 9, "1", ErrorCode.InvalidConfig },
        { ConfigResourceType.Topic, "orders", "cleanup.policy", Append, "burn", ErrorCode.InvalidConfig },
        { ConfigResourceType.Topic, "orders", "max.compaction.lag.ms", Set, "0", ErrorCode.InvalidConfig },
        { ConfigResourceType.Topic, "nothing", "retention.ms", Set, "1", ErrorCode.UnknownTopicOrPartition },
        { ConfigResourceType.Topic, "bad name", "retention.ms", Set, "1", ErrorCode.InvalidTopicException },
        { ConfigResourceType.Broker, "9", "log.retention.ms", Set, "1", ErrorCode.BrokerIdNotRegistered },
        { ConfigResourceType.Broker, "one", "log.retention.ms", Set, "1", ErrorCode.BrokerIdNotRegistered },
        { ConfigResourceType.Broker, "1", "socket.request.max.bytes", Set, "1000", ErrorCode.InvalidRequest },
        { ConfigResourceType.Broker, "1", "retention.ms", Set, "1", ErrorCode.InvalidRequest },
        { ConfigResourceType.ClientMetrics, "x", "interval.ms", Set, "1", ErrorCode.InvalidRequest },
        { ConfigResourceType.ClientMetrics, "", "interval.ms", Set, "100", ErrorCode.InvalidRequest },
        { ConfigResourceType.ClientMetrics, "x", "no.such.setting", Set, "1", ErrorCode.InvalidRequest },
        { ConfigResourceType.ClientMetrics, "x", "match", Set, "user=alice", ErrorCode.InvalidConfig },
        { ConfigResourceType.ClientMetrics, "x", "match", Set, "client_id=(", ErrorCode.InvalidConfig },
        { ConfigResourceType.Broker, "given-ids", "log.retention.ms", Set, "1", ErrorCode.BrokerIdNotRegistered },
        { ConfigResourceType.Group, "", "consumer.session.timeout.ms", Set, "1", ErrorCode.InvalidRequest },
        { ConfigResourceType.Group, "x", "no.such.setting", Set, "1", ErrorCode.InvalidConfig },
        { ConfigResourceType.Group, "x", "share.auto.offset.reset", Set, "by_duration:1h", ErrorCode.InvalidConfig },
        // The brokers' settings bound those of groups.
        { ConfigResourceType.Group, "x", "consumer.session.timeout.ms", Set, "44999", ErrorCode.InvalidConfig },
        { ConfigResourceType.Group, "x", "consumer.session.timeout.ms", Set, "60001", ErrorCode.InvalidConfig },
        { ConfigResourceType.Group, "x", "streams.num.standby.replicas", Set, "3", ErrorCode.InvalidConfig },
    };

    [Theory]
    [MemberData(nameof(Rejected))]
    public void An_invalid_change_is_rejected(
        ConfigResourceType type, string resource, string name, sbyte operation, string? value, ErrorCode error)
    {
        var (actual, image) = Alter(new ConfigResource(type, resource), (name, operation, value));
        Assert.Equal(error, actual);
        Assert.Equal(Image.Describe(), image.Describe());
    }

    [Fact]
    public void An_invalid_change_rejects_all_changes_to_its_resource_but_not_to_others()
    {
        var request = Request(Topic, ("retention.bytes", Set, "7"), ("retention.ms", Set, "soon"));
        request.Resources.Add(Request(ConfigResource.AllBrokers, ("log.retention.ms", Set, "9")).Resources[0]);
        var decision = AlterConfigsDecision.Decide(Image, request, Decisions.Context());
        Assert.Equal(
            [ErrorCode.InvalidConfig, ErrorCode.None],
            ((IncrementalAlterConfigsResponse)decision.Response).Responses.Select(response => response.ErrorCode));
        Assert.Equal("log.retention.ms", Assert.IsType<ConfigRecord>(Assert.Single(decision.Records)).Name);
    }

    [Fact]
    public void Duplicate_keys_and_duplicate_resources_are_rejected()
    {
        Assert.Equal(
            ErrorCode.InvalidRequest, Alter(Topic, ("retention.ms", Set, "1"), ("retention.ms", Set, "2")).Error);
        var request = Request(Topic, ("retention.ms", Set, "1"));
        request.Resources.Add(Request(Topic, ("retention.bytes", Set, "1")).Resources[0]);
        var decision = AlterConfigsDecision.Decide(Image, request, Decisions.Context());
        Assert.All(((IncrementalAlterConfigsResponse)decision.Response).Responses,
            response => Assert.Equal(ErrorCode.InvalidRequest, response.ErrorCode));
        Assert.Empty(decision.Records);
    }

    [Fact]
    public void Validating_only_writes_nothing()
    {
        var request = Request(Topic, ("retention.ms", Set, "1"));
        request.ValidateOnly = true;
        Assert.Empty(AlterConfigsDecision.Decide(Image, request, Decisions.Context()).Records);
    }

    [Fact]
    public void A_new_value_is_validated_against_related_existing_settings()
    {
        var image = Image.Apply(Images.Config(Topic, "min.compaction.lag.ms", "100"));
        var decision = AlterConfigsDecision.Decide(
            image, Request(Topic, ("max.compaction.lag.ms", Set, "50")), Decisions.Context());
        Assert.Equal(
            ErrorCode.InvalidConfig, ((IncrementalAlterConfigsResponse)decision.Response).Responses[0].ErrorCode);
    }

    [Theory]
    [InlineData("1", Set, "3", ErrorCode.InvalidConfig)]
    [InlineData("1", Delete, null, ErrorCode.InvalidConfig)]
    [InlineData("", Delete, null, ErrorCode.None)]
    [InlineData("", Set, "3", ErrorCode.None)]
    public void With_eligible_leader_replicas_min_insync_replicas_cannot_differ_between_brokers(
        string broker, sbyte operation, string? value, ErrorCode expected)
    {
        var request = Request(
            new ConfigResource(ConfigResourceType.Broker, broker), ("min.insync.replicas", operation, value));
        Assert.Equal(ErrorCode.None, Error(AlterConfigsDecision.Decide(Image, request, Decisions.Context())));
        var image = Image.Apply(
            new FeatureLevelRecord { Name = Features.EligibleLeadersName, FeatureLevel = 1 },
            Images.Config(ConfigResource.AllBrokers, "min.insync.replicas", "2"));
        Assert.Equal(expected, Error(AlterConfigsDecision.Decide(image, request, Decisions.Context())));
    }

    [Theory]
    [InlineData("leader.replication.throttled.rate")]
    [InlineData("follower.replication.throttled.rate")]
    [InlineData("replica.alter.log.dirs.io.max.bytes.per.second")]
    public void Replication_throttles_can_be_set_and_deleted_only_dynamically(string name)
    {
        Assert.NotNull(StaticSettings.Check(name, "1000"));
        Assert.Equal(ErrorCode.InvalidRequest, Alter(ConfigResource.Broker(1), (name, Set, "-1")).Error);
        var (error, image) = Alter(ConfigResource.Broker(1), (name, Set, "1000"));
        Assert.Equal(
            (ErrorCode.None, "1000"), (error, new ConfigResolver(StaticSettings.Defaults, 1).BrokerValue(image, name)));
        Assert.Equal(
            long.MaxValue.ToString(System.Globalization.CultureInfo.InvariantCulture),
            new ConfigResolver(StaticSettings.Defaults, 2).BrokerValue(image, name));
        Assert.Equal(
            ErrorCode.None,
            Error(
                AlterConfigsDecision.Decide(
                    image, Request(ConfigResource.Broker(1), (name, Delete, null)), Decisions.Context())));
    }

    [Fact]
    public void Legacy_AlterConfigs_replaces_all_configs_of_a_resource()
    {
        var request = new AlterConfigsRequest
        {
            Resources =
            [
                new()
                {
                    ResourceType = (sbyte)Topic.Type,
                    ResourceName = Topic.Name,
                    Configs = [new() { Name = "retention.bytes", Value = "7" }],
                }
            ],
        };
        var decision = AlterConfigsDecision.Decide(Image, request, Decisions.Context());
        Assert.Equal(ErrorCode.None, ((AlterConfigsResponse)decision.Response).Responses[0].ErrorCode);
        Assert.Equal([new("retention.bytes", "7")], Image.Apply([.. decision.Records]).ConfigOf(Topic));

        request.Resources[0].Configs[0].Value = "many";
        decision = AlterConfigsDecision.Decide(Image, request, Decisions.Context());
        Assert.Equal(ErrorCode.InvalidConfig, ((AlterConfigsResponse)decision.Response).Responses[0].ErrorCode);
        Assert.Empty(decision.Records);
    }

    [Fact]
    public void Legacy_AlterConfigs_rejects_a_duplicate_resource()
    {
        AlterConfigsRequest.AlterConfigsResource Resource(string value) =>
            new()
            {
                ResourceType = (sbyte)Topic.Type,
                ResourceName = Topic.Name,
                Configs = [new() { Name = "retention.bytes", Value = value }],
            };
        var decision = AlterConfigsDecision.Decide(
            Image, new AlterConfigsRequest { Resources = [Resource("1"), Resource("2")] }, Decisions.Context());
        Assert.All(
            ((AlterConfigsResponse)decision.Response).Responses,
            response => Assert.Equal(ErrorCode.InvalidRequest, response.ErrorCode));
        Assert.Empty(decision.Records);
    }

    private static IncrementalAlterConfigsRequest Request(
        ConfigResource resource, params (string Name, sbyte Operation, string? Value)[] changes) =>
        new()
        {
            Resources =
        [
            new()
            {
                ResourceType = (sbyte)resource.Type,
                ResourceName = resource.Name,
                Configs = [.. changes.Select(change => new IncrementalAlterConfigsRequest.AlterableConfig
                {
                    Name = change.Name,
                    ConfigOperation = change.Operation,
                    Value = change.Value,
                })],
            },
        ],
        };

    private static ErrorCode Error(Decision decision) =>
        Assert.Single(((IncrementalAlterConfigsResponse)decision.Response).Responses).ErrorCode;

    private static (ErrorCode Error, MetadataImage Image) Alter(
        ConfigResource resource, params (string Name, sbyte Operation, string? Value)[] changes)
    {
        var decision = AlterConfigsDecision.Decide(Image, Request(resource, changes), Decisions.Context());
        return (Assert.Single(((IncrementalAlterConfigsResponse)decision.Response).Responses).ErrorCode,
            Image.Apply([.. decision.Records]));
    }
}
