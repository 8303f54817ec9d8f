using Milena.Metadata.Configs;
using Milena.Metadata.Image;
using Milena.Metadata.Quorum;
using Milena.Settings;

namespace Milena.Broker.Tests.Metadata.Settings;

public sealed class FailureTimeoutsTests
{
    private const string Session = "broker.session.timeout.ms";
    private const string Fetch = "controller.quorum.fetch.timeout.ms";
    private const string Election = "controller.quorum.election.timeout.ms";

    private static readonly string[] Names =
    [
        Session, Fetch, Election, "broker.heartbeat.interval.ms", "controller.quorum.request.timeout.ms",
        "controller.quorum.retry.backoff.ms",
        "controller.quorum.election.backoff.max.ms",
    ];

    [Fact]
    public void Without_settings_the_timeouts_are_the_built_in_ones()
    {
        var timeouts = FailureTimeouts.Default;
        var second = TimeSpan.FromSeconds(1);
        Assert.Equal(new QuorumSettings(), QuorumSettings.From(timeouts));
        Assert.Equal((second * 1.5, second), (timeouts.Session, timeouts.ControllerContact));
        Assert.Equal((second, second), (timeouts.ForSilence(second), timeouts.ForResponse(second)));
        Assert.Empty(timeouts.Corrections);
    }

    [Fact]
    public void The_Kafka_defaults_need_no_corrections()
    {
        var timeouts = new FailureTimeouts(
            new StaticSettings(Names.ToDictionary(name => name, StaticSettings.Defaults.GetString)));
        var expected = new QuorumSettings
        {
            ElectionTimeoutMs = 1000,
            FetchTimeoutMs = 2000,
            ElectionBackoffMaxMs = 1000,
            RequestTimeoutMs = 2000,
            RetryBackoffMs = 20,
        };
        Assert.Equal(expected, QuorumSettings.From(timeouts));
        Assert.Equal(
            (TimeSpan.FromSeconds(9), TimeSpan.FromSeconds(2)), (timeouts.Session, timeouts.HeartbeatInterval));
        Assert.Empty(timeouts.Corrections);
    }

    [Fact]
    public void A_session_timeout_below_the_quorum_timeouts_is_raised_and_reported()
    {
        var timeouts = new FailureTimeouts(
            new StaticSettings(new Dictionary<string, string> { [Fetch] = "20000", [Session] = "9000" }));
        Assert.StartsWith(
            $"{Session} is 32000 instead of 9000", Assert.Single(timeouts.Corrections), StringComparison.Ordinal);
    }

    [Fact]
    public void A_broker_describes_the_timeouts_that_are_in_force()
    {
        var given = new Dictionary<string, string> { [Fetch] = "20000", [Session] = "9000" };
        var configs = new ConfigResolver(new StaticSettings(given), brokerId: 1);

        var session = configs.Broker(MetadataImage.Empty, SettingTable.Broker.Find(Session)!);

        Assert.Equal(("32000", "9000"), (session.Value, session.Synonyms[0].Value));
        Assert.Equal("500", configs.BrokerValue(MetadataImage.Empty, Election));
    }

    [Fact]
    public void With_any_raised_timeouts_an_isolated_broker_stops_before_it_is_fenced()
    {
        int[] values = [int.MinValue, 0, 1, 499, 501, 1001, 1501, 2000, 9000, 60_000, 3_600_000, int.MaxValue];
        var random = new Random(1);
        for (var round = 0; round < 5000; round++)
        {
            var given = Names.Where(_ => random.Next(2) == 0)
                .ToDictionary(name => name, _ => values[random.Next(values.Length)]);
            var timeouts =
                new FailureTimeouts(new StaticSettings(given.ToDictionary(pair => pair.Key, pair => $"{pair.Value}")));
            var quorum = QuorumSettings.From(timeouts);
            var sessionMs = timeouts.Session.TotalMilliseconds;
            var scenario = string.Join(' ', given);
            Assert.True(sessionMs >= Math.Clamp(given.GetValueOrDefault(Session), 1500, 3_600_000), scenario);
            Assert.True(timeouts.ControllerContact >= timeouts.QuorumElection * 2, scenario);
            Assert.True(
                quorum.RetryBackoffMs * 4 <= quorum.FetchTimeoutMs
                    && quorum.CheckQuorumTimeoutMs > quorum.FetchTimeoutMs,
                scenario);
            if (timeouts.Session != FailureTimeouts.Default.Session
                || quorum.FetchTimeoutMs > 1000
                || quorum.ElectionTimeoutMs > 500)
            {
                // The quorum leader is the last node to notice a network partition. When the partition begins, a
                // follower's last fetch may already be FetchMaxWaitMs old.
                var stopsMs = quorum.CheckQuorumTimeoutMs + timeouts.ControllerContact.TotalMilliseconds;
                Assert.True(stopsMs + quorum.FetchMaxWaitMs < sessionMs, scenario);
            }
        }
    }
}
