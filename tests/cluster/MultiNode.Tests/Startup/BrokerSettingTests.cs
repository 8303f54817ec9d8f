using Milena.Coordinators.Groups;
using Milena.Host.Configuration;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Node;
using Milena.Protocol;
using Milena.Support;
using Milena.Support.Nodes;

namespace Milena.MultiNode.Tests.Startup;

public sealed class BrokerSettingTests
{
    [Fact]
    public async Task A_setting_without_effect_is_accepted_and_reported_in_the_log_and_in_its_description()
    {
        using var logs = new CapturedLogs();
        await using var cluster = new InProcessCluster(1);
        await cluster.StartAsync(1, logs, more: ["--set", "listener.name.apps.ssl.provider=other"]);
        Assert.Contains(
            logs.Messages,
            message => message.EndsWith("of Milena: listener.name.apps.ssl.provider", StringComparison.Ordinal));
        (string Name, string Value, bool HasEffect)[] settings =
        [
            ("producer.id.expiration.ms", "3600000", true),
            ("ssl.client.auth", "required", true),
            ("num.io.threads", "9", false),
            ("listener.name.apps.plain.sasl.jaas.config", "secret", false),
            ("listener.name.apps.max.connections", "5", false),
            ("unclean.leader.election.enable", "true", false),
        ];
        foreach (var (name, value, hasEffect) in settings)
        {
            Assert.Equal(ErrorCode.None, cluster.ConfigureBroker(1, broker: 1, name, value));
            var described = cluster.Ask<DescribeConfigsResponse>(
                1, ApiKey.DescribeConfigs, 4, new DescribeConfigsRequest
                {
                    IncludeDocumentation = true,
                    Resources =
                    [
                        new()
                        {
                            ResourceType = (sbyte)ConfigResourceType.Broker,
                            ResourceName = "1",
                            ConfigurationKeys = [name],
                        },
                    ],
                }).Results[0].Configs.Single();
            Assert.Equal((name, value == "secret" ? null : value), (described.Name, described.Value));
            Assert.Equal(!hasEffect, described.Documentation!.StartsWith("No effect", StringComparison.Ordinal));
            Assert.Equal(
                hasEffect ? 0 : 1,
                logs.Messages.Count(
                    message => message.Contains($"{name} is stored. No effect", StringComparison.Ordinal)));
        }
    }

    [Fact]
    public async Task DescribeConfigs_includes_documentation_on_request_for_every_resource_type()
    {
        await using var cluster = await InProcessCluster.StartedAsync();
        cluster.CreateTopic(1, "orders", replicationFactor: 1);
        const string ListenerSetting = "listener.name.apps.ssl.client.auth";
        Assert.Equal(ErrorCode.None, cluster.ConfigureBroker(1, broker: 1, ListenerSetting, "required"));
        (ConfigResourceType Type, string Resource, string Name, string Text)[] samples =
        [
            (ConfigResourceType.Topic, "orders", "retention.ms", "How long records are kept"),
            (ConfigResourceType.Broker, "1", "log.retention.hours", "retention.ms, in hours"),
            (ConfigResourceType.Broker, "1", "broker.session.timeout.ms", "If it is not set, 1500 applies."),
            (ConfigResourceType.Broker, "1", ListenerSetting, "show a certificate"),
            (ConfigResourceType.Group, "billing", "share.auto.offset.reset", "Where a share group begins"),
            (ConfigResourceType.ClientMetrics, "producers", "interval.ms", "push their metrics"),
        ];
        foreach (var (type, resource, name, text) in samples)
        {
            var documented = Describe(type, resource, includeDocumentation: true);
            Assert.DoesNotContain(null, documented.Values);
            Assert.Contains(text, documented[name], StringComparison.Ordinal);
            Assert.All(Describe(type, resource, includeDocumentation: false).Values, Assert.Null);
        }

        Dictionary<string, string?> Describe(ConfigResourceType type, string resource, bool includeDocumentation) =>
            cluster.Ask<DescribeConfigsResponse>(1, ApiKey.DescribeConfigs, 4, new DescribeConfigsRequest
            {
                IncludeDocumentation = includeDocumentation,
                Resources = [new() { ResourceType = (sbyte)type, ResourceName = resource, ConfigurationKeys = null }],
            }).Results[0].Configs.ToDictionary(config => config.Name, string? (config) => config.Documentation);
    }

    [Fact]
    public async Task Records_of_partitions_with_one_replica_are_deleted_with_a_timeout_of_zero()
    {
        const int partitions = 20;
        await using var cluster = await InProcessCluster.StartedAsync();
        cluster.CreateTopic(1, "orders", replicationFactor: 1, partitions);
        var request = new DeleteRecordsRequest { TimeoutMs = 0, Topics = [new() { Name = "orders" }] };
        for (var partition = 0; partition < partitions; partition++)
        {
            Assert.Equal(ErrorCode.None, cluster.Produce(1, "orders", partition));
            request.Topics[0].Partitions.Add(new() { PartitionIndex = partition, Offset = 1 });
        }

        var results = cluster.Ask<DeleteRecordsResponse>(1, ApiKey.DeleteRecords, 2, request).Topics[0].Partitions;
        Assert.Equal(
            Enumerable.Repeat((ErrorCode.None, 1L), partitions),
            results.Select(result => (result.ErrorCode, result.LowWatermark)));
    }

    [Fact]
    public void The_assignment_interval_of_a_group_overrides_the_broker_which_overrides_the_cluster_default()
    {
        var settings = GroupSettings.From(Configure("--node-id", "7").Kafka);
        var store = new MetadataStore();
        (ConfigResource Resource, string Prefix, int Ms)[] layers =
            [
                (ConfigResource.AllBrokers, "group.", 300),
                (ConfigResource.Broker(7), "group.", 200),
                (new(ConfigResourceType.Group, "g"), "", 100),
            ];
        foreach (var (resource, prefix, ms) in layers)
        {
            var records = new[] { "consumer", "share", "streams" }.Select(kind => new ConfigRecord
            {
                ResourceType = (sbyte)resource.Type,
                ResourceName = resource.Name,
                Name = $"{prefix}{kind}.assignment.interval.ms",
                Value = $"{ms}",
            });
            store.Apply([.. records], store.Current.Offset + 3, epoch: 1, isSnapshot: false);
            Assert.Equal(ms, settings.Consumer.AssignmentIntervalOf("g", store.Current).TotalMilliseconds);
            Assert.Equal(ms, settings.Share.AssignmentIntervalOf("g", store.Current).TotalMilliseconds);
            Assert.Equal(ms, settings.Streams.AssignmentIntervalOf("g", store.Current).TotalMilliseconds);
        }
    }

    [Theory]
    [InlineData("org.apache.kafka.coordinator.group.assignor.RangeAssignor,uniform", "range,uniform", 0)]
    [InlineData("com.example.Assignor,range", "range", 1)]
    [InlineData("com.example.Assignor", "uniform,range", 1)]
    public void Assignors_are_found_by_their_class_names_and_unknown_ones_are_reported(
        string given, string used, int corrections)
    {
        var configuration = Configure("--set", $"group.consumer.assignors={given}");
        Assert.Equal(
            (used, corrections),
            (configuration.Kafka.GetString("group.consumer.assignors"), configuration.Corrections.Count));
    }

    private static NodeConfiguration Configure(params string[] arguments) =>
        NodeConfiguration.Load(CommandLine.Parse(NodeModules.All, ["start", .. arguments]), []);
}
