using Milena.Model;

namespace Milena.Client.Tests.Administration;

[Collection(MilenaServer.Collection)]
public sealed class ConfigAdminOnMilenaTests(MilenaServer server) : ConfigAdminTests(server);

[Collection(KafkaServer.Collection)]
[Trait("Set", "Full")]
public sealed class ConfigAdminOnKafkaTests(KafkaServer server) : ConfigAdminTests(server)
{
    [SkippableFact]
    public async Task A_group_config_can_be_altered_and_the_group_is_listed_as_a_config_resource()
    {
        var group = ConfigResource.Group("patient");
        await Admin.AlterConfigAsync(group, "consumer.session.timeout.ms", "50000");
        await Server.WhenAsync(
            async () => (await Admin.DescribeConfigsAsync(group))["consumer.session.timeout.ms"].Value == "50000",
            expected: "the group has its own time-out");
        Assert.Contains(group, await Admin.ListConfigResourcesAsync([ConfigResourceType.Group]));
    }
}

public abstract class ConfigAdminTests(IAdminServer server) : AdministrationTest(server)
{
    [SkippableFact]
    public async Task Altering_one_config_leaves_the_others_unchanged()
    {
        var topic = ConfigResource.Topic("set");
        await Admin.CreateTopicAsync(
            "set", partitions: 1, configs: new Dictionary<string, string> { ["max.message.bytes"] = "5000" });
        await Admin.AlterConfigAsync(topic, "retention.ms", "1234567");
        await Server.WhenAsync(
            async () => (await Admin.DescribeConfigsAsync(topic))["retention.ms"].Value == "1234567",
            expected: "the setting has changed");
        var settings = await Admin.DescribeConfigsAsync(topic);
        var retention = settings["retention.ms"];
        Assert.Equal(
            ("1234567", ConfigSource.Topic, ConfigType.Long, false),
            (retention.Value, retention.Source, retention.Type, retention.IsDefault));
        Assert.Equal("5000", settings["max.message.bytes"].Value);

        await Admin.AlterConfigsAsync(
            topic, [ConfigChange.Reset("retention.ms"), ConfigChange.Append("cleanup.policy", "compact")]);
        await Server.WhenAsync(
            async () => (await Admin.DescribeConfigsAsync(topic))["retention.ms"].IsDefault,
            expected: "the setting is back at its default");
        Assert.Equal("delete,compact", (await Admin.DescribeConfigsAsync(topic))["cleanup.policy"].Value);
        await Admin.AlterConfigsAsync(topic, [ConfigChange.Subtract("cleanup.policy", "delete")]);
        await Server.WhenAsync(
            async () => (await Admin.DescribeConfigsAsync(topic))["cleanup.policy"].Value == "compact",
            expected: "the list is shorter");
    }

    [SkippableFact]
    public async Task An_invalid_value_fails_only_its_own_resource()
    {
        await Admin.CreateTopicAsync("right", partitions: 1);
        await Admin.CreateTopicAsync("wrong", partitions: 1);
        var results = await Admin.AlterConfigsAsync(new Dictionary<ConfigResource, IReadOnlyCollection<ConfigChange>>
        {
            [ConfigResource.Topic("right")] = [ConfigChange.Set("retention.ms", "60000")],
            [ConfigResource.Topic("wrong")] = [ConfigChange.Set("retention.ms", "soon")],
            [ConfigResource.Topic("absent")] = [ConfigChange.Set("retention.ms", "60000")],
        });
        Assert.Equal([ConfigResource.Topic("right")], results.Succeeded);
        Assert.Equal(ErrorCode.InvalidConfig, results.Errors[ConfigResource.Topic("wrong")].Code);
        Assert.Equal(ErrorCode.UnknownTopicOrPartition, results.Errors[ConfigResource.Topic("absent")].Code);
        Assert.StartsWith(
            "Cannot change the settings of the topic 'wrong': ",
            results.Errors[ConfigResource.Topic("wrong")].Message,
            StringComparison.Ordinal);
    }

    [SkippableFact]
    public async Task Broker_configs_are_described_with_their_source_and_synonyms()
    {
        const string name = "log.cleaner.backoff.ms";
        var broker = ConfigResource.Broker((await Admin.DescribeClusterAsync()).Brokers.Single().Id);
        await Admin.AlterConfigAsync(ConfigResource.AllBrokers, name, "14000");
        await Admin.AlterConfigAsync(broker, name, "13000");
        async Task<ConfigEntry> Read() =>
            (await Admin.DescribeConfigsAsync(
                [broker], [name], includeSynonyms: true, includeDocumentation: true))[broker][name];
        await Server.WhenAsync(async () => (await Read()).Synonyms.Count >= 3, expected: "both values have arrived");
        var setting = await Read();
        Assert.Equal(("13000", ConfigSource.Broker), (setting.Value, setting.Source));
        Assert.Equal(["13000", "14000"], setting.Synonyms.Take(2).Select(synonym => synonym.Value));
        Assert.False(string.IsNullOrEmpty(setting.Documentation));

        var absent =
            await Assert.ThrowsAsync<ClientException>(() => Admin.DescribeConfigsAsync(ConfigResource.Broker(4711)));
        Assert.Equal(ErrorCode.BrokerNotAvailable, absent.Code);
    }

    [SkippableFact]
    public async Task Resources_that_have_settings_are_listed_by_type()
    {
        await Admin.CreateTopicAsync("configured", partitions: 1);
        await Server.WhenAsync(
            async () => (await Admin.ListConfigResourcesAsync([ConfigResourceType.Topic]))
                .Contains(ConfigResource.Topic("configured")),
            expected: "the topic is listed");
        Assert.All(
            await Admin.ListConfigResourcesAsync([ConfigResourceType.Topic]),
            resource => Assert.Equal(ConfigResourceType.Topic, resource.Type));
    }
}
