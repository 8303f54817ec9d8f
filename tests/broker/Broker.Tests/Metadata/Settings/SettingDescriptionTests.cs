using System.Globalization;
using Milena.Settings;
using Milena.Support;

namespace Milena.Broker.Tests.Metadata.Settings;

public sealed class SettingDescriptionTests
{
    private static readonly (string Kind, SettingTable Table, IEnumerable<SettingDefinition> Settings)[] Kinds =
    [
        ("broker", SettingTable.Broker, SettingTable.Broker.All.Concat(DynamicBrokerSettings.RunTimeOnly)),
        ("topic", SettingTable.Topic, SettingTable.Topic.All),
        ("group", SettingTable.Group, SettingTable.Group.All),
        ("client-metrics", SettingTable.ClientMetrics, SettingTable.ClientMetrics.All),
    ];

    [Fact]
    public void Each_setting_has_either_a_description_or_no_effect() => Assert.Empty(
        from kind in Kinds
        from setting in kind.Settings
        let isDescribed = SettingDescriptions.Find(kind.Table, setting.Name) is not null
        let hasEffect = kind.Table != SettingTable.Broker || !SettingsWithoutEffect.Contains(setting.Name)
        where isDescribed != hasEffect
        select $"{kind.Kind} {setting.Name}");

    [Fact]
    public void Each_line_of_the_table_is_one_sentence_about_a_known_setting()
    {
        var known = Kinds.SelectMany(kind => kind.Settings.Select(setting => $"{kind.Kind} {setting.Name}"))
            .ToHashSet();
        var lines = File.ReadLines(Checkout.InProject("Settings", "Descriptions.table"))
            .Where(line => !line.StartsWith('#'));
        Assert.All(lines.Select(line => line.Split(" | ")), cells =>
        {
            Assert.Contains(cells[0], known);

            // Starts with a capital, ends with a period, and contains no second sentence.
            Assert.Matches(@"^[A-Z](?!.*\. [A-Z]).*\.$", cells[1]);
        });
    }

    [Fact]
    public void The_description_of_a_topic_default_names_its_unit_and_overriding_settings() => Assert.EndsWith(
        " The default of each topic's retention.ms, in hours, unless log.retention.ms or log.retention.minutes is set.",
        SettingDescriptions.Find(SettingTable.Broker, "log.retention.hours")!.Text,
        StringComparison.Ordinal);

    [Fact]
    public void The_described_timeouts_of_failure_detectors_are_the_built_in_ones()
    {
        var timeouts = FailureTimeouts.Default;
        var builtIn = new Dictionary<string, TimeSpan>
        {
            ["broker.heartbeat.interval.ms"] = timeouts.HeartbeatInterval,
            ["broker.session.timeout.ms"] = timeouts.Session,
            ["controller.quorum.election.backoff.max.ms"] = timeouts.QuorumElectionBackoffMax,
            ["controller.quorum.election.timeout.ms"] = timeouts.QuorumElection,
            ["controller.quorum.fetch.timeout.ms"] = timeouts.QuorumFetch,
            ["controller.quorum.request.timeout.ms"] = timeouts.QuorumRequest,
            ["controller.quorum.retry.backoff.ms"] = timeouts.QuorumRetryBackoff,
        };
        Assert.All(builtIn, timeout => Assert.Equal(
            timeout.Value.TotalMilliseconds.ToString(CultureInfo.InvariantCulture),
            SettingDescriptions.Find(SettingTable.Broker, timeout.Key)!.UnsetValue));
    }
}
