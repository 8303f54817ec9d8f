using Microsoft.Extensions.Logging.Abstractions;
using Milena.Sql.Execution;
using Milena.Sql.Server.Running;

namespace Milena.Sql.Integration.Tests.ServerApi;

public sealed class QuerySettingsTests
{
    [Theory]
    [InlineData("heartbeat.interval.ms", "250", 250)]
    [InlineData("ksql.streams.consumer.heartbeat.interval.ms", "250", 250)]
    [InlineData("heartbeat.interval.ms", "60000", 15_000)]
    [InlineData("other", "1", 3000)]
    public void The_heartbeat_interval_takes_effect_up_to_a_third_of_the_session_timeout(string name, string value, int expectedMs)
    {
        var settings = new SqlSettings(KeyValuePair.Create(name, value));

        QueryOptions.Check(settings);

        Assert.Equal(expectedMs, QueryOptions.Of(settings, NullLoggerFactory.Instance).Consumer.HeartbeatInterval.TotalMilliseconds);
    }

    [Fact]
    public void The_purge_interval_takes_effect() => Assert.Equal(
        TimeSpan.FromSeconds(7),
        QueryOptions.Of(new SqlSettings(KeyValuePair.Create("repartition.purge.interval.ms", "7000")), NullLoggerFactory.Instance).PurgeInterval);

    [Theory]
    [InlineData("heartbeat.interval.ms", "soon")]
    [InlineData("repartition.purge.interval.ms", "0")]
    public void An_invalid_interval_is_refused_in_a_new_statement_and_ignored_in_a_stored_one(string name, string value)
    {
        var settings = new SqlSettings(KeyValuePair.Create(name, value));

        Assert.Contains(name, Assert.Throws<SqlException>(() => QueryOptions.Check(settings)).Message, StringComparison.Ordinal);
        var options = QueryOptions.Of(settings, NullLoggerFactory.Instance);
        Assert.Equal((3, 30), (options.Consumer.HeartbeatInterval.TotalSeconds, options.PurgeInterval.TotalSeconds));
    }
}
