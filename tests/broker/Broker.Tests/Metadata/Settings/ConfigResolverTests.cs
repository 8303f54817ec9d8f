using Milena.Metadata.Configs;
using Milena.Metadata.Image;
using Milena.Settings;

namespace Milena.Broker.Tests.Metadata.Settings;

public sealed class ConfigResolverTests
{
    private static readonly SettingDefinition Retention = SettingTable.Topic.Find("retention.ms")!;

    [Fact]
    public void A_topic_with_a_key_index_inherits_no_retention_and_keeps_its_own()
    {
        var events = ConfigResource.Topic("events");
        var configs = new ConfigResolver(new StaticSettings([new("log.retention.hours", "1")]), brokerId: 1);
        var image = Images.Of(
            Images.Config(events, "milena.key.index", "true"),
            Images.Config(ConfigResource.AllBrokers, "log.retention.bytes", "5"));
        var resolved = configs.Topic(image, events.Name, Retention);
        Assert.Equal(("-1", ConfigSource.Default), (resolved.Value, resolved.Source));
        Assert.Equal("-1", configs.TopicValue(image, events.Name, "retention.bytes"));

        image = image.Apply(Images.Config(events, Retention.Name, "7"));
        Assert.Equal("7", configs.TopicValue(image, events.Name, Retention.Name));
    }

    [Fact]
    public void The_most_specific_config_source_wins_and_synonyms_are_reported()
    {
        var configs = new ConfigResolver(new StaticSettings([new("log.retention.hours", "2")]), brokerId: 1);
        var image = MetadataImage.Empty;
        Assert.Equal(("7200000", ConfigSource.StaticBroker), ResolveRetention(configs, image));
        image = image.Apply(Images.Config(ConfigResource.AllBrokers, "log.retention.minutes", "3"));
        Assert.Equal(("180000", ConfigSource.DynamicDefaultBroker), ResolveRetention(configs, image));
        image = image.Apply(Images.Config(ConfigResource.Broker(1), "log.retention.minutes", "4"));
        Assert.Equal(("240000", ConfigSource.DynamicBroker), ResolveRetention(configs, image));
        image = image.Apply(Images.Config(ConfigResource.Broker(2), "log.retention.ms", "9"));
        Assert.Equal(("240000", ConfigSource.DynamicBroker), ResolveRetention(configs, image));
        image = image.Apply(Images.Config(ConfigResource.AllBrokers, "log.retention.ms", "5"));
        // Among synonyms, the one with the finest unit wins, regardless of its source.
        Assert.Equal(("5", ConfigSource.DynamicDefaultBroker), ResolveRetention(configs, image));
        image = image.Apply(Images.Config(ConfigResource.Topic("orders"), "retention.ms", "6"));
        Assert.Equal(("6", ConfigSource.Topic), ResolveRetention(configs, image));
        Assert.Equal(
            [
                new("retention.ms", "6", ConfigSource.Topic),
                new("log.retention.ms", "5", ConfigSource.DynamicDefaultBroker),
                new("log.retention.minutes", "3", ConfigSource.DynamicDefaultBroker),
                new("log.retention.hours", "2", ConfigSource.StaticBroker),
                new("log.retention.hours", "168", ConfigSource.Default),
            ],
            configs.Topic(image, "orders", Retention).Synonyms);
        // As in Kafka, the synonyms above omit sources that rank before the primary name's source: here, this broker's
        // log.retention.minutes=4.
        Assert.Equal("5", configs.TopicValue(image, "other", "retention.ms"));
    }

    [Fact]
    public void Unset_configs_resolve_to_their_defaults()
    {
        var configs = new ConfigResolver(StaticSettings.Defaults, 1);
        Assert.Equal(("604800000", ConfigSource.Default), ResolveRetention(configs, MetadataImage.Empty));
        foreach (var setting in SettingTable.Topic.All)
        {
            Assert.Equal(setting.Default, configs.TopicValue(MetadataImage.Empty, "orders", setting.Name));
        }
    }

    [Fact]
    public void Unit_conversion_preserves_minus_one_as_unlimited()
    {
        var configs = new ConfigResolver(new StaticSettings([new("log.retention.hours", "-1")]), 1);
        Assert.Equal("-1", configs.TopicValue(MetadataImage.Empty, "orders", "retention.ms"));
    }

    [Fact]
    public void Broker_configs_resolve_in_order_of_source_precedence()
    {
        var configs = new ConfigResolver(new StaticSettings([new("max.connections", "10")]), 1);
        var image = MetadataImage.Empty.Apply(
            Images.Config(ConfigResource.AllBrokers, "max.connections", "20"),
            Images.Config(ConfigResource.Broker(1), "max.connections", "30"));
        var resolved = configs.Broker(image, SettingTable.Broker.Find("max.connections")!);
        Assert.Equal(("30", ConfigSource.DynamicBroker), (resolved.Value, resolved.Source));
        Assert.Equal(
            [
                ConfigSource.DynamicBroker,
                ConfigSource.DynamicDefaultBroker,
                ConfigSource.StaticBroker,
                ConfigSource.Default,
            ],
            resolved.Synonyms.Select(synonym => synonym.Source));
        Assert.Equal("20", new ConfigResolver(StaticSettings.Defaults, 2).BrokerValue(image, "max.connections"));
    }

    private static (string? Value, ConfigSource Source) ResolveRetention(ConfigResolver configs, MetadataImage image)
    {
        var resolved = configs.Topic(image, "orders", Retention);
        return (resolved.Value, resolved.Source);
    }
}
