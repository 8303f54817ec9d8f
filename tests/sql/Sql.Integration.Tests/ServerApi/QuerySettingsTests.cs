using Microsoft.Extensions.Logging.Abstractions;
using Milena.Sql.Execution;
using Milena.Sql.Server.Running;

namespace Milena.Sql.Integration.Tests.ServerApi;

public sealed class QuerySettingsTests
{
    [Theory]
    [InlineData("ksql.streams.session.timeout.ms", "20000", 20_000)]
    [InlineData("consumer.session.timeout.ms", "1", 6000)]
    [InlineData("session.timeout.ms", "soon", 45_000)]
    public void The_session_timeout_takes_effect_within_the_range_of_brokers(string name, string value, int expectedMs)
    {
        var options = QueryOptions.Of(new SqlSettings(KeyValuePair.Create(name, value)), NullLoggerFactory.Instance);

        Assert.Equal(expectedMs, options.Consumer.SessionTimeout.TotalMilliseconds);
    }

    [Theory]
    [InlineData("heartbeat.interval.ms", "250", 250)]
    [InlineData("ksql.streams.consumer.heartbeat.interval.ms", "250", 250)]
    [InlineData("heartbeat.interval.ms", "60000", 15_000)]
    [InlineData("other", "1", 3000)]
    public void The_heartbeat_interval_takes_effect_up_to_a_third_of_the_session_timeout(
        string name, string value, int expectedMs)
    {
        var settings = new SqlSettings(KeyValuePair.Create(name, value));

        QueryOptions.Check(settings);

        Assert.Equal(
            expectedMs,
            QueryOptions.Of(settings, NullLoggerFactory.Instance).Consumer.HeartbeatInterval.TotalMilliseconds);
    }

    [Theory]
    [InlineData("7000", 7000)]
    [InlineData("0", 100)]
    [InlineData("9223372036854775807", 3_600_000)]
    [InlineData("soon", 30_000)]
    public void The_purge_interval_takes_effect_within_bounds_and_no_value_is_refused(string value, int expectedMs)
    {
        var settings = new SqlSettings(KeyValuePair.Create("repartition.purge.interval.ms", value));

        QueryOptions.Check(settings);

        Assert.Equal(expectedMs, QueryOptions.Of(settings, NullLoggerFactory.Instance).PurgeInterval.TotalMilliseconds);
    }
}
