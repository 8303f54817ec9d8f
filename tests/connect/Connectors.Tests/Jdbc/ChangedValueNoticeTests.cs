using Milena.Connect.Api;

namespace Milena.Connectors.Tests.Jdbc;

[Collection(DatabaseServers.Name)]
[Trait("Set", "Full")]
public sealed class ChangedValueNoticeTests(DatabaseServers servers)
{
    [SkippableFact]
    public async Task The_source_names_exactly_the_columns_whose_values_change()
    {
        var database = servers.Create("postgresql");
        database.Run(
            """
            CREATE TABLE sales AS SELECT 1234567890123456.78::numeric(18, 2) AS long, 0.10::numeric(18, 2) AS short,
              timestamp '2020-01-01 00:00:00.000001' AS fine, timestamp '2020-01-01 00:00:00.001' AS coarse,
              time '10:00:00.000001' AS clock, date 'infinity' AS endless
            """);
        await using var source = await new TestSource(database.Url, ("numeric.mapping", "best_fit")).StartAsync();

        await source.ReadAsync(1);

        Assert.Equal(["clock", "endless", "fine", "long"], GetColumns(source.Reported.Keys));
    }

    [SkippableTheory]
    [InlineData("mariadb", "DATETIME")]
    [InlineData("postgresql", "TIMESTAMP(0)")]
    public async Task The_sink_names_exactly_the_columns_whose_values_change(string kind, string wholeSeconds)
    {
        var database = servers.Create(kind);
        database.Run($"CREATE TABLE sales (coarse {wholeSeconds}, fine {database.TimestampType}, n INT, body TEXT)");
        var schema = Schema.OfStruct(
            "sale",
            new Field("coarse", LogicalTypes.TimestampSchema),
            new Field("fine", LogicalTypes.TimestampSchema),
            new Field("n", Schema.Int32.Optional().WithDefault(7)),
            new Field("body", Schema.String));
        var time = DateTime.UnixEpoch.AddDays(1).AddMilliseconds(1);
        var value = new Struct(schema) { ["coarse"] = time, ["fine"] = time };
        value["body"] = "__debezium_unavailable_value";
        await using var sink = await TestSink.StartAsync(database);

        await sink.PutAsync(new SinkRecord(new RecordOrigin("sales", 0, 0), null, null, schema, value));

        Assert.Equal(["body", "coarse"], GetColumns(sink.Reported.Keys));
        Assert.Contains("replace.null.with.default=false", sink.Reported["field n"]);
    }

    private static IEnumerable<string> GetColumns(IEnumerable<string> subjects) => subjects
        .Where(subject => subject.StartsWith("column ", StringComparison.Ordinal))
        .Select(subject => subject.Split('.')[^1])
        .Order();
}
