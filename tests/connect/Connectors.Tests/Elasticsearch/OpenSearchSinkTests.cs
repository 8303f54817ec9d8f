using Milena.Connect.Api;

namespace Milena.Connectors.Tests.Elasticsearch;

/// <summary>
/// Runs the shared sink tests against a real OpenSearch server, and adds tests that a mock cannot cover.
/// </summary>
[Trait("Set", "Full")]
public sealed partial class OpenSearchSinkTests(OpenSearchServer server)
    : SearchSinkTests, IClassFixture<OpenSearchServer>
{
    private static readonly (string, string)[] Tolerant =
        [
            ("behavior.on.malformed.documents", "ignore"),
            ("drop.invalid.message", "true"),
            ("errors.log.enable", "true"),
        ];

    [SkippableTheory]
    [InlineData("orders", "NONE", "")]
    [InlineData("logs-shop-orders", "LOGS", "shop")]
    public async Task Mappings_defaults_and_values_of_every_type_are_accepted(
        string target, string streamType, string dataset)
    {
        (Schema Schema, object Value)[] samples =
        [
            (Schema.Int8, sbyte.MinValue),
            (Schema.Int16, short.MinValue),
            (Schema.Int32, int.MinValue),
            (Schema.Int64, long.MinValue),
            (Schema.Float32, float.MaxValue),
            (Schema.Float64, double.MinValue),
            (Schema.Boolean, true),
            (Schema.String, "Köln 😀"),
            (Schema.Bytes, new byte[] { 0, 255 }),
            (LogicalTypes.DecimalSchema(2), BigDecimal.Parse("-123456789012345678901234567890.25")),
            (LogicalTypes.DateSchema, new DateOnly(1960, 2, 3)),
            (LogicalTypes.TimeSchema, new TimeOnly(0, 0, 1, 999)),
            (LogicalTypes.TimestampSchema, new DateTime(2024, 5, 1, 12, 0, 0, DateTimeKind.Utc)),
        ];
        var schema = Schema.OfStruct(
            "All",
            [
                .. samples.Select(
                    (sample, at) => new Field($"f{at}", sample.Schema.Optional().WithDefault(sample.Value))),
            ]);
        await using var sink = await StartAsync(("data.stream.type", streamType), ("data.stream.dataset", dataset));

        await sink.PutAsync(
            new SinkRecord(
                new RecordOrigin("orders", 0, 0),
                Schema.Int32,
                7,
                schema,
                new Struct(schema),
                DateTimeOffset.UnixEpoch));
        await sink.FlushAsync();

        Assert.Null(sink.Reported[$"mapping of {target}"]);
        Assert.Single(Engine.IdsOf(target));
        // The time of day 1999 ms (f11) must not be parsed as the year 1999.
        var found = server.Run(
            "GET", $"/{target}/_search", """{"docvalue_fields": ["f10", "f11", "f12"]}""")["hits"]!["hits"]![0]!["fields"]!;
        AssertJson(
            """{"f10":["1960-02-03T00:00:00.000Z"],"f11":["1970-01-01T00:00:01.999Z"],"f12":["2024-05-01T12:00:00.000Z"]}""",
            $"{found}");
    }

    [SkippableFact]
    public async Task New_fields_are_added_to_a_data_stream_that_maps_a_time_field_with_the_default_format()
    {
        server.Run("PUT", "/_index_template/shop", """{"index_patterns": ["logs-shop-orders"], "data_stream": {}}""");
        server.Run("PUT", "/_data_stream/logs-shop-orders");
        server.Run("PUT", "/logs-shop-orders/_mapping", """{"properties": {"opens": {"type": "date"}}}""");
        var schema = Schema.OfStruct(
            "Shop", new Field("opens", LogicalTypes.TimeSchema.Optional()), new Field("doors", Schema.Int8.Optional()));
        await using var sink = await StartAsync(("data.stream.type", "logs"), ("data.stream.dataset", "shop"));

        await sink.PutAsync(
            new SinkRecord(
                new RecordOrigin("orders", 0, 0), null, null, schema, new Struct(schema), DateTimeOffset.UnixEpoch));
        await sink.FlushAsync();

        Assert.Null(sink.Reported["mapping of logs-shop-orders"]);
        Assert.Equal("byte", (string?)Engine.MappingOf("logs-shop-orders")["properties"]!["doors"]!["type"]);
    }

    [SkippableTheory]
    [InlineData("an alias without a write index")]
    [InlineData("a data stream")]
    [InlineData("closed")]
    [InlineData("read-only")]
    public async Task An_unwritable_target_fails_the_task_without_rejecting_records(string state)
    {
        switch (state)
        {
            case "an alias without a write index":
                server.Run("PUT", "/first", """{"aliases": {"orders": {}}}""");
                server.Run("PUT", "/second", """{"aliases": {"orders": {}}}""");
                break;
            case "a data stream":
                server.Run("PUT", "/_index_template/orders", """{"index_patterns": ["orders"], "data_stream": {}}""");
                server.Run("PUT", "/_data_stream/orders");
                break;
            case "closed":
                Engine.Create("orders", "{}");
                server.Run("POST", "/orders/_close");
                break;
            default:
                server.Run("PUT", "/orders", """{"settings": {"index.blocks.write": true}}""");
                break;
        }

        await using var sink = await StartAsync(Tolerant);

        var error = await Assert.ThrowsAsync<ConnectException>(async () =>
        {
            await sink.PutAsync(Record("orders", 0, "a", ("n", 1L)));
            await sink.FlushAsync();
        });

        Assert.Contains("orders", error.Message, StringComparison.Ordinal);
        Assert.Empty(sink.Rejected);
    }

    [SkippableTheory]
    [InlineData("insert")]
    [InlineData("upsert")]
    public async Task Invalid_records_are_rejected_without_affecting_the_rest_of_the_batch(string method)
    {
        await using var sink = await StartAsync([.. Tolerant, ("write.method", method)]);

        await sink.PutAsync(
            Record("orders", 0, "first", ("n", 1L)),
            Record("orders", 1, "", ("n", 1L)),
            Record("orders", 2, new string('k', 513), ("n", 1L)),
            Record("orders", 3, "text", ("n", "many")),
            Record("orders", 4, "object", ("n", new Dictionary<object, object?> { ["a"] = 1L })),
            Record("orders", 5, "metadata", ("_id", "other")),
            Record("orders", 6, "nameless", ("", 1L)),
            Record("orders", 7, "number") with { Value = 5L },
            Record("orders", 8, "last", ("n", 2L)));
        await sink.FlushAsync();

        Assert.Equal(["first", "last"], Engine.IdsOf("orders"));
        Assert.Equal([1, 2, 3, 4, 5, 6, 7], sink.Rejected.Select(rejected => rejected.Offset).Order());
    }

    private protected override SearchEngine CreateEngine() => server.CreateEngine();
}
