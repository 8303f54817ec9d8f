using System.Text.Json.Nodes;
using Milena.Client;
using Milena.Model;
using Milena.Streams;
using static Milena.Sql.Integration.Tests.ServerApi.Views.ViewWarningTests;

namespace Milena.Sql.Integration.Tests.ServerApi.Views;

/// <summary>Idle partitions, and records whose times are late, old or far in the future.</summary>
[Trait("Set", "Full")]
public sealed class EventTimeTests(BrokerFixture broker) : IClassFixture<BrokerFixture>
{
    private const long MinuteMs = 60_000;
    private const long YearMs = 365 * TimeSpan.MillisecondsPerDay;

    private static readonly long BeginMs = DateTimeOffset.UtcNow.AddHours(-1).ToUnixTimeMilliseconds();

    [Fact]
    public async Task An_idle_partition_follows_the_others_and_its_late_record_is_warned_of()
    {
        await using var sql = await SqlInTest.StartAsync(broker, "idle_");
        await CreateStreamAsync(sql, "ticks", partitions: 2);
        await SendAsync("ticks", partition: 0, BeginMs + (10 * MinuteMs));
        await CreateCountAsync(sql, "closing", "ticks", idleTimeout: "200 milliseconds");
        await CreateCountAsync(sql, "patient", "ticks", idleTimeout: "never");
        await WhenReachedAsync(sql, "CLOSING", new TopicPartition("ticks", 1), BeginMs + (10 * MinuteMs));

        await SendAsync("ticks", partition: 1, BeginMs);
        await SendAsync("ticks", partition: 0, BeginMs);

        // The record of partition 0 is late as the user has defined it, so it causes no warning.
        Assert.Matches("dropped 1 record.*its partition was idle", await RefreshAsync(sql, "closing"));
        Assert.Equal("", await RefreshAsync(sql, "patient"));
        Assert.Equal(["[1]"], await sql.QueryAsync("SELECT SUM(n) FROM closing;"));
        Assert.Equal(["[2]"], await sql.QueryAsync("SELECT SUM(n) FROM patient;"));
    }

    [Fact]
    public async Task Records_that_wait_before_a_failed_query_are_not_late_behind_it()
    {
        await using var sql = await SqlInTest.StartAsync(broker, "held_");
        await CreateStreamAsync(sql, "brisk", partitions: 2);
        await CreateStreamAsync(sql, "blocked", partitions: 1);
        await broker.Client.SendAsync("blocked", "key", "no JSON");
        await SendAsync("blocked", partition: 0, BeginMs);
        await SendAsync("brisk", partition: 0, BeginMs + (10 * MinuteMs));
        const string Copy = "STREAM passed AS SELECT * FROM blocked;";
        await sql.RunAsync(
            $"SET 'auto.offset.reset'='earliest'; SET 'ksql.fail.on.deserialization.error'='true'; CREATE {Copy}");
        await sql.RunAsync("""
            CREATE MATERIALIZED VIEW joint WITH (grace_period = '0 seconds', idle_timeout = '200 milliseconds') AS
            SELECT count(*) AS n FROM (SELECT ms FROM brisk UNION ALL SELECT ms FROM passed) both_streams;
            """);
        await WhenWarnedAsync(sql, "joint", "feeds it has failed");
        await sql.WhenRowsAsync("SELECT n FROM joint;", "[1]");

        // A later view with the same timeout shows that the timeout has passed.
        await CreateCountAsync(sql, "later", "brisk", idleTimeout: "200 milliseconds");
        await WhenReachedAsync(sql, "LATER", new TopicPartition("brisk", 1), BeginMs + (10 * MinuteMs));

        await sql.RunAsync($"SET 'commit.interval.ms'='100'; CREATE OR REPLACE {Copy}");

        await sql.WhenRowsAsync("SELECT n FROM joint;", "[2]");
        await WhenReachedAsync(sql, "JOINT", new TopicPartition("PASSED", 0), BeginMs + (10 * MinuteMs));
    }

    [Fact]
    public async Task One_time_far_in_the_future_drops_no_other_record_without_a_word()
    {
        await using var sql = await SqlInTest.StartAsync(broker, "future_");
        await CreateStreamAsync(sql, "dated", partitions: 1);
        await CreateCountAsync(sql, "viewed", "dated", idleTimeout: "never");
        foreach (var timeMs in new[] { BeginMs, BeginMs + (20 * YearMs), BeginMs + MinuteMs })
        {
            await SendAsync("dated", partition: 0, timeMs);
            Assert.Equal("", await RefreshAsync(sql, "viewed"));
        }

        Assert.Equal(["[3]"], await sql.QueryAsync("SELECT SUM(n) FROM viewed;"));

        // By default, the broker rejects the results of that record, and ksqlDB's query fails.
        await sql.Client.Admin.AlterConfigsAsync(
            ConfigResource.AllBrokers, [ConfigChange.Set("log.message.timestamp.after.max.ms", $"{long.MaxValue}")]);
        const string Count = "AS SELECT id, COUNT(*) AS n FROM dated "
            + "WINDOW TUMBLING (SIZE 1 MINUTE, GRACE PERIOD 1 SECOND) GROUP BY id;";
        await sql.RunAsync($"""
            SET 'auto.offset.reset'='earliest'; SET 'commit.interval.ms'='100';
            CREATE TABLE unbounded {Count}
            SET 'ksql.timestamp.after.max.ms'='3600000';
            CREATE TABLE bounded {Count}
            """);

        await sql.WhenRowsAsync("SELECT SUM(n) FROM bounded;", "[2]");
        await WhenWarnedAsync(sql, "unbounded", "a time far in the future has closed its window");
    }

    [Fact]
    public async Task A_join_counts_a_record_whose_partners_have_expired()
    {
        await using var sql = await SqlInTest.StartAsync(broker, "lonely_");
        await CreateStreamAsync(sql, "lefts", partitions: 1);
        await CreateStreamAsync(sql, "rights", partitions: 1);
        await SendAsync("rights", partition: 0, BeginMs);
        await SendAsync("rights", partition: 0, BeginMs + (10 * MinuteMs));
        await sql.RunAsync("""
            SET 'auto.offset.reset'='earliest'; SET 'commit.interval.ms'='100';
            CREATE STREAM paired AS SELECT l.id, r.ms FROM lefts l
              JOIN rights r WITHIN 1 SECOND GRACE PERIOD 1 SECOND ON l.id = r.id;
            """);
        await sql.WhenCommittedAsync();

        await SendAsync("lefts", partition: 0, BeginMs);
        await SendAsync("lefts", partition: 0, BeginMs + (11 * MinuteMs));
        await sql.WhenCommittedAsync();

        var dropped = (await sql.NodeAsync()).Dropped.Values.Single();
        Assert.Equal(1, dropped.Total);
        Assert.Equal(DroppedRecords.PartnersExpired, dropped.Last!.Cause);
    }

    private static Task<JsonArray> CreateStreamAsync(SqlInTest sql, string name, int partitions) => sql.RunAsync(
        $"CREATE STREAM {name} (id STRING KEY, ms BIGINT) "
            + $"WITH (KAFKA_TOPIC='{name}', VALUE_FORMAT='JSON', PARTITIONS={partitions}, TIMESTAMP='ms');");

    private static Task<JsonArray> CreateCountAsync(SqlInTest sql, string view, string stream, string idleTimeout) =>
        sql.RunAsync($"""
            CREATE MATERIALIZED VIEW {view} WITH (grace_period = '0 seconds', idle_timeout = '{idleTimeout}') AS
            SELECT window_start, count(*) AS n FROM tumble({stream}, rowtime, '1 minute') GROUP BY 1;
            """);

    /// <summary>Completes when the watermark of a partition's task is committed at this time.</summary>
    private static async Task WhenReachedAsync(SqlInTest sql, string view, TopicPartition partition, long timeMs)
    {
        var node = await sql.NodeAsync();
        var group = node.Options.GroupOf(node.Engine.Queries.Single(query => query.Sink.Name == view));
        await sql.WhenAsync(
            async () => (await sql.Client.Admin.ListGroupOffsetsAsync(group)).GetValueOrDefault(partition).Metadata,
            metadata => metadata?.Contains($":rows={timeMs}", StringComparison.Ordinal) == true);
    }

    private async Task SendAsync(string topic, int partition, long timeMs) =>
        await broker.Client.SendAsync(topic, "key", $$"""{"ms":{{timeMs}}}""", partition: partition);
}
