using Milena.Metadata.Controller;
using Milena.Metadata.Controller.Balancing;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Protocol;
using Milena.Settings;

namespace Milena.Broker.Tests.Metadata.Controller.Balancing;

public sealed class BalancerSettingsTests
{
    private static readonly MetadataImage Image = Images.WithBrokers((1, null), (2, null));

    [Theory]
    [InlineData("", "milena.balancer.enable", "true", ErrorCode.None)]
    [InlineData("", "milena.balancer.enable", "perhaps", ErrorCode.InvalidRequest)]
    [InlineData("1", "milena.balancer.enable", "true", ErrorCode.InvalidRequest)]
    [InlineData("", "milena.balancer.partitions.in.flight", "1", ErrorCode.None)]
    [InlineData("", "milena.balancer.partitions.in.flight", "0", ErrorCode.InvalidRequest)]
    [InlineData("", "milena.balancer.settle.ms", "9223372036854775807", ErrorCode.None)]
    [InlineData("", "milena.leader.return.ms", "-1", ErrorCode.None)]
    [InlineData("", "milena.leader.return.ms", "-2", ErrorCode.InvalidRequest)]
    [InlineData("1", "milena.leader.return.ms", "0", ErrorCode.InvalidRequest)]
    [InlineData("1", "milena.broker.decommission", "TRUE", ErrorCode.None)]
    [InlineData("", "milena.broker.decommission", "true", ErrorCode.InvalidRequest)]
    [InlineData("9", "milena.broker.decommission", "true", ErrorCode.BrokerIdNotRegistered)]
    public void The_scope_and_value_of_each_setting_are_validated(
        string broker, string name, string value, ErrorCode expected)
    {
        var (error, image) = Set(broker, name, value);
        Assert.Equal(expected, error);
        Assert.Equal(
            expected == ErrorCode.None ? value.ToLowerInvariant() : null,
            image.ConfigOf(new ConfigResource(ConfigResourceType.Broker, broker)).GetValueOrDefault(name));
    }

    [Fact]
    public void Settings_return_the_configured_value_or_the_default()
    {
        Assert.Equal(
            (false, 10, TimeSpan.FromMinutes(1)),
            (BalancerSettings.IsEnabled(Image), BalancerSettings.PartitionsInFlight(Image),
                BalancerSettings.Settle(Image)));
        var image = Set("", "milena.balancer.settle.ms", "9223372036854775807").Image;
        Assert.InRange(BalancerSettings.Settle(image), TimeSpan.FromDays(20), TimeSpan.MaxValue);
        Assert.Equal([2], BalancerSettings.Leaving(Set("2", "milena.broker.decommission", "True").Image));
        Assert.Empty(BalancerSettings.Leaving(Set("2", "milena.broker.decommission", "false").Image));
    }

    [Fact]
    public void Each_setting_is_either_per_broker_or_cluster_wide() =>
        Assert.All(
            OwnBrokerSettings.All,
            setting => Assert.NotEqual(
                DynamicBrokerSettings.IsOfOneBroker(setting.Name), DynamicBrokerSettings.IsOfAllBrokers(setting.Name)));

    [Fact]
    public void The_settings_are_rejected_in_static_configuration() =>
        Assert.All(
            OwnBrokerSettings.All, setting => Assert.NotNull(StaticSettings.Check(setting.Name, setting.Default!)));

    private static (ErrorCode Error, MetadataImage Image) Set(string broker, string name, string value)
    {
        var request = new IncrementalAlterConfigsRequest
        {
            Resources =
            [
                new()
                {
                    ResourceType = (sbyte)ConfigResourceType.Broker,
                    ResourceName = broker,
                    Configs = [new() { Name = name, Value = value }],
                }
            ],
        };
        var decision = AlterConfigsDecision.Decide(Image, request, Decisions.Context());
        return (((IncrementalAlterConfigsResponse)decision.Response).Responses.Single().ErrorCode,
            Image.Apply([.. decision.Records]));
    }
}
