using System.Text.Json.Nodes;
using Milena.Sql.Tests.Windows;

namespace Milena.Sql.Integration.Tests.ServerApi;

/// <summary>Runs the input of the window unit tests through a real query, with its topics and state stores.</summary>
public sealed class WindowedQueryTests(BrokerFixture broker) : IClassFixture<BrokerFixture>
{
    [Theory]
    [InlineData(3, "TUMBLING")]
    [InlineData(4, "HOPPING")]
    [InlineData(6, "SESSION")]
    public async Task Windowed_aggregates_match_the_reference_model(int seed, string kind)
    {
        await using var sql = await SqlInTest.StartAsync(broker, $"windows_{kind}");
        var model = new PlainWindows(seed, kind, isFinal: false);
        await sql.RunAsync($"""
            CREATE STREAM readings (sensor STRING, val INT) WITH (KAFKA_TOPIC='readings_{kind}', VALUE_FORMAT='JSON', PARTITIONS=1);
            CREATE TABLE groups WITH (KAFKA_TOPIC='groups_{kind}', RETENTION_MS=-1) AS SELECT sensor, {PlainWindows.Aggregates} FROM readings {model.Clause} GROUP BY sensor;
            """);
        foreach (var reading in model.Input)
        {
            var value = new JsonObject { ["sensor"] = reading.Sensor, ["val"] = reading.Value };
            await sql.Client.SendAsync(
                $"readings_{kind}",
                (string?)null,
                value.ToJsonString(),
                timestamp: DateTimeOffset.FromUnixTimeMilliseconds(reading.Time));
        }

        var rows = model.Output.GroupBy(reported => (reported.Sensor, reported.Start, reported.End))
            .Select(reported => reported.Last())
            .Where(reported => reported.Results is not null)
            .OrderBy(reported => reported.Sensor, StringComparer.Ordinal).ThenBy(reported => reported.Start)
            .Select(
                reported =>
                    $"""["{reported.Sensor}",{reported.Start},{reported.End},{reported.Results!.Replace(' ', ',')}]""");
        await sql.WhenRowsAsync(
            "SELECT sensor, WINDOWSTART AS s, WINDOWEND AS e, a, b, c, d, e AS m, f FROM groups ORDER BY sensor, s;",
            [.. rows]);
    }
}
