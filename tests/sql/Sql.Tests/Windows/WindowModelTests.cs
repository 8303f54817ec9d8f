using System.Text.Json;
using System.Text.Json.Nodes;
using Milena.Sql.Testing;

namespace Milena.Sql.Tests.Windows;

/// <summary>Compares windowed aggregations of random records with the model <see cref="PlainWindows"/>.</summary>
[Trait("Set", "Full")]
public sealed class WindowModelTests
{
    private const int Seeds = 60;

    [Theory]
    [InlineData("TUMBLING", false)]
    [InlineData("TUMBLING", true)]
    [InlineData("HOPPING", false)]
    [InlineData("HOPPING", true)]
    [InlineData("SESSION", false)]
    [InlineData("SESSION", true)]
    public void Windowed_aggregates_match_the_reference_model(string kind, bool isFinal)
    {
        var late = 0;
        for (var seed = 1; seed <= Seeds; seed++)
        {
            var model = new PlainWindows(seed, kind, isFinal);
            // Even seeds group by the record key, and odd seeds by a value column.
            var group = seed % 2 == 0 ? "id" : "sensor";
            var query = $"{model.Clause}, seed {seed}";
            var reported = Run(
                model,
                $"CREATE TABLE groups AS SELECT {group}, {PlainWindows.Aggregates} FROM readings {model.Clause} GROUP BY {group} EMIT {(isFinal ? "FINAL" : "CHANGES")};");
            var wanted = model.Output;
            if (isFinal)
            {
                // Windows that end together have no order.
                wanted = Sorted(wanted);
                reported = Sorted(reported);
            }

            Assert.True(wanted.SequenceEqual(reported),
                $"{query}\nLoop: {string.Join("\n      ", wanted)}\nSQL:  {string.Join("\n      ", reported)}");
            late += model.Late;
        }

        Assert.NotEqual(0, late);
    }

    private static List<Reported> Sorted(List<Reported> reported) =>
        [.. reported.OrderBy(emitted => emitted.Start).ThenBy(emitted => emitted.End)
            .ThenBy(emitted => emitted.Sensor, StringComparer.Ordinal)];

    private static List<Reported> Run(PlainWindows model, string query)
    {
        var jsonObject = new JsonObject
        {
            ["statements"] = new JsonArray(
                "CREATE STREAM readings (id STRING KEY, sensor STRING, val INT) WITH (KAFKA_TOPIC='readings', VALUE_FORMAT='JSON', PARTITIONS=1);",
                query),
            ["inputs"] = new JsonArray([.. model.Input.Select(reading => new JsonObject
            {
                ["topic"] = "readings",
                ["key"] = reading.Sensor,
                ["value"] = new JsonObject { ["SENSOR"] = reading.Sensor, ["VAL"] = reading.Value },
                ["timestamp"] = reading.Time,
            })]),
        };
        using var result = JsonDocument.Parse(SqlTests.Run(jsonObject.ToJsonString()));
        Assert.True(
            result.RootElement.GetProperty("error").ValueKind == JsonValueKind.Null, result.RootElement.GetRawText());
        return [.. result.RootElement.GetProperty("records").EnumerateArray().Select(record => new Reported(
            record.GetProperty("key").GetString()!,
            record.GetProperty("window").GetProperty("start").GetInt64(),
            record.GetProperty("window").GetProperty("end").GetInt64(),
            record.GetProperty("value") is { ValueKind: JsonValueKind.Object } value
                ? string.Join(' ', "ABCDEF".Select(column => value.GetProperty($"{column}").GetRawText()))
                : null,
            record.GetProperty("timestamp").GetInt64()))];
    }
}
