using Milena.Client;

namespace Milena.Operations.Tests.Releases.Features;

/// <summary>Settings of the cluster and of its broker, a subscription to client metrics, and a topic's note.</summary>
internal sealed class DynamicSettings(Fixture fixture) : Feature(fixture, "0.1.0")
{
    private const string Noted = "noted";

    private static readonly ConfigResource Subscription = ConfigResource.ClientMetrics("producers");

    public override async Task CreateAsync()
    {
        await Node.Admin.AlterConfigAsync(ConfigResource.AllBrokers, "message.max.bytes", "2000000");
        await Node.Admin.AlterConfigAsync(ConfigResource.Broker(1), "max.connections", "5000");
        if (Fixture.IsAtLeast("0.3.0"))
        {
            await Node.Admin.AlterConfigAsync(Subscription, "match", "client_id=till");
            await Node.CreateTopicAsync(Noted, partitions: 1, "milena.note=Belongs to the shop.");
        }
    }

    /// <summary>A new topic inherits the cluster's setting.</summary>
    public override async Task WorkAsync(int round)
    {
        var created = await Node.Admin.CreateTopicAsync($"inheriting-{round}");
        Assert.Equal("2000000", created.Configs!["max.message.bytes"]);
    }

    public override async Task DescribeAsync(Facts facts)
    {
        var ofCluster = await Node.ReadSettingsAsync(ConfigResource.AllBrokers, ConfigSource.AllBrokers);

        // Up to 0.5.0, a cluster has stored this default by itself. The upgrade removes it.
        ofCluster.Remove("min.insync.replicas=1");
        facts.AddSorted("settings of the cluster", ofCluster);
        if (Fixture.IsAtLeast("0.3.0"))
        {
            await Node.DescribeTopicAsync(facts, Noted, Fixture.IsRestored);

            // Backups have notes from 0.5.0 on.
            if (!Fixture.IsRestored || Fixture.IsAtLeast("0.5.0"))
            {
                await Node.DescribeUnlistedSettingAsync(facts, Noted, "milena.note");
            }
        }

        if (Fixture.IsRestored)
        {
            return;
        }

        facts["cluster id"] = [$"{(await Node.Admin.DescribeClusterAsync()).Id}"];
        facts.AddSorted(
            "settings of the broker", await Node.ReadSettingsAsync(ConfigResource.Broker(1), ConfigSource.Broker));
        if (Fixture.IsAtLeast("0.3.0"))
        {
            facts.AddSorted("client metrics", await Node.ReadSettingsAsync(Subscription, ConfigSource.ClientMetrics));
        }
    }
}
