using System.Text.Json.Nodes;
using Milena.Connect.Api;
using Milena.Connectors.Elasticsearch;
using Milena.Connectors.Tests.Http;
using Milena.Connectors.Tests.Mqtt;
using Milena.Support;

namespace Milena.Connectors.Tests.Elasticsearch;

/// <summary>Sink tests that run against both the mock and a real search engine.</summary>
public abstract class SearchSinkTests : IAsyncLifetime
{
    private SearchEngine? _engine;

    private protected SearchEngine Engine => _engine!;

    public async Task InitializeAsync() => _engine = await CreateEngine().StartAsync();

    public Task DisposeAsync() => _engine?.DisposeAsync().AsTask() ?? Task.CompletedTask;

    [SkippableFact]
    public async Task Structs_are_written_as_documents_with_a_mapping_derived_from_their_schema()
    {
        var place = Schema.OfStruct("Place", new Field("city", Schema.String));
        var schema = Schema.OfStruct(
            "Sale",
            new Field("id", Schema.Int64),
            new Field("price", LogicalTypes.DecimalSchema(2)),
            new Field("day", LogicalTypes.DateSchema),
            new Field("at", LogicalTypes.TimestampSchema),
            new Field("place", place),
            new Field("tags", Schema.OfArray(Schema.String)),
            new Field("stock", Schema.OfMap(Schema.String, Schema.Int32)),
            new Field("sizes", Schema.OfMap(Schema.Int32, Schema.Boolean)),
            new Field("note", Schema.String.Optional()),
            new Field("tries", Schema.Int16.WithDefault((short)3)));
        var value = new Struct(schema)
        {
            ["id"] = 7L,
            ["price"] = BigDecimal.Parse("12.50"),
            ["day"] = new DateOnly(2024, 5, 1),
            ["at"] = new DateTime(2024, 5, 1, 12, 0, 0, DateTimeKind.Utc),
            ["place"] = new Struct(place) { ["city"] = "Köln \"West\"" },
            ["tags"] = new object?[] { "a", "b" },
            ["stock"] = new Dictionary<object, object?> { ["x"] = 1 },
            ["sizes"] = new Dictionary<object, object?> { [5] = true },
        };
        await using var sink = await StartAsync();

        await sink.PutAsync(new SinkRecord(new RecordOrigin("Sales", 0, 0), Schema.Int32, 7, schema, value));
        await sink.FlushAsync();

        AssertJson(
            """{"id":7,"price":12.50,"day":1714521600000,"at":1714564800000,"place":{"city":"Köln \"West\""},"tags":["a","b"],"stock":{"x":1},"sizes":[{"key":5,"value":true}],"note":null,"tries":3}""",
            Engine.SourceOf("sales", "7"));
        var request = Assert.Single(Engine.Requests, request => request is { Method: "PUT", Path: "/sales/_mapping" });
        const string Text = """{"type":"text","fields":{"keyword":{"type":"keyword","ignore_above":256}}}""";
        AssertJson(
            ("""{"properties":{"id":{"type":"long"},"price":{"type":"double"},"day":{"type":"date"},"at":{"type":"date"},"place":{"properties":{"city":TEXT}},"tags":TEXT,"stock":{"type":"object"}"""
            + ""","sizes":{"properties":{"key":{"type":"integer"},"value":{"type":"boolean"}}},"note":TEXT,"tries":{"type":"short","null_value":3}}}""").Replace("TEXT", Text, StringComparison.Ordinal),
            request.Body);
        AssertJson(
            """{"type":"short","null_value":3}""", Engine.MappingOf("sales")["properties"]!["tries"]!.ToJsonString());
    }

    [SkippableFact]
    public async Task Duplicate_and_out_of_order_records_do_not_change_documents()
    {
        await using var sink = await StartAsync(("behavior.on.null.values", "delete"), ("topic.key.ignore", "log"));
        var first = Record("orders", 0, "a", ("n", 1L));
        var second = Record("orders", 1, "a", ("n", 2L));
        var tombstone = new SinkRecord(new RecordOrigin("orders", 0, 3), null, "b", null, null);
        await sink.PutAsync(
            first, second, Record("orders", 2, "b", ("n", 3L)), tombstone, Record("log", 4, null, ("n", 4L)));
        await sink.FlushAsync();

        await using var next = await StartAsync(("behavior.on.null.values", "delete"), ("topic.key.ignore", "log"));
        await next.PutAsync(first, Record("orders", 2, "b", ("n", 3L)), Record("log", 4, null, ("n", 4L)));
        await next.FlushAsync();

        Assert.Equal(["a"], Engine.IdsOf("orders"));
        Assert.Equal("""{"n":2}""", Engine.SourceOf("orders", "a"));
        Assert.Equal(["log+0+4"], Engine.IdsOf("log"));
    }

    [SkippableFact]
    public async Task A_key_that_moves_to_a_partition_with_a_backlog_is_reported()
    {
        await using var sink = await StartAsync();
        var oldValue = new Dictionary<object, object?> { ["n"] = 1L };
        await sink.PutAsync(new SinkRecord(new RecordOrigin("orders", 1, 5), null, "moved", null, oldValue));
        await sink.FlushAsync();

        var backlog = Enumerable.Range(1, 9).Select(offset => Record("orders", offset, $"{offset}", ("n", 0L)));
        await sink.PutAsync([Record("orders", 0, "moved", ("n", 2L)), .. backlog]);
        await sink.FlushAsync();

        Assert.Equal("""{"n":1}""", Engine.SourceOf("orders", "moved"));
        Assert.Contains("updates are lost", sink.Reported.GetValueOrDefault("versions"), StringComparison.Ordinal);
    }

    [SkippableTheory]
    [InlineData(1)]
    [InlineData(7)]
    [InlineData(2000)]
    public async Task Records_that_overtake_each_other_or_are_read_again_are_not_reported(int batchSize)
    {
        SinkRecord[] records =
            [.. Enumerable.Range(0, 40).Select(offset => Record("orders", offset, $"{offset % 3}", ("n", 0L)))];
        for (var run = 0; run < 2; run++)
        {
            await using var sink = await StartAsync(("batch.size", $"{batchSize}"));
            await sink.PutAsync(records);
            await sink.FlushAsync();

            Assert.DoesNotContain("versions", sink.Reported);
        }
    }

    [SkippableFact]
    public async Task A_late_version_from_a_header_is_not_reported_if_it_equals_the_offset()
    {
        await using var sink = await StartAsync(("external.version.header", "v"));

        await sink.PutAsync(
            Record("orders", 0, "a", ("n", 1L)) with { Headers = [new Header("v", null, 9L)] },
            Record("orders", 1, "a", ("n", 2L)) with { Headers = [new Header("v", null, 1L)] });
        await sink.FlushAsync();

        Assert.Equal("""{"n":1}""", Engine.SourceOf("orders", "a"));
        Assert.DoesNotContain("versions", sink.Reported);
    }

    [SkippableFact]
    public async Task Topics_merged_by_a_transform_do_not_overwrite_each_others_documents()
    {
        await using var sink = await StartAsync(("topic.key.ignore", "eu,us"));
        await sink.PutAsync(
            Record("eu", 0, "a", ("n", 1L)) with { Topic = "orders" },
            Record("us", 0, "a", ("n", 2L)) with { Topic = "orders" });
        await sink.FlushAsync();

        Assert.Equal(["eu+0+0", "us+0+0"], Engine.IdsOf("orders"));
    }

    [SkippableFact]
    public async Task Data_streams_keep_all_records_of_a_key()
    {
        await using var sink = await StartAsync(("data.stream.type", "logs"), ("data.stream.dataset", "shop"));
        var time = DateTimeOffset.UnixEpoch;
        await sink.PutAsync(
            Record("orders", 0, "a", ("n", 1L)) with { Timestamp = time },
            Record("orders", 1, "a", ("n", 2L)) with { Timestamp = time });
        await sink.FlushAsync();

        Assert.Equal(["orders+0+0", "orders+0+1"], Engine.IdsOf("logs-shop-orders"));
    }

    [SkippableFact]
    public async Task A_request_is_retried_after_a_transient_failure()
    {
        Engine.Faults.Enqueue(_ => new TestResponse("busy", 503));
        // The engine applies the second attempt, but its response is lost.
        Engine.Faults.Enqueue(work =>
        {
            work();
            return TestResponse.None;
        });
        await using var sink = await StartAsync();
        await sink.PutAsync(Record("orders", 0, "a", ("n", 1L)), Record("orders", 1, "b", ("n", 2L)));
        await sink.FlushAsync();

        Assert.Equal(3, Engine.Bulks.Count());
        Assert.Equal(["a", "b"], Engine.IdsOf("orders"));
    }

    [SkippableFact]
    public async Task An_upsert_changes_only_the_fields_in_the_record()
    {
        await using var sink = await StartAsync(("write.method", "upsert"), ("behavior.on.null.values", "delete"));
        await sink.PutAsync(
            Record("orders", 0, "a", ("n", 1L), ("old", true)),
            Record("orders", 1, "b", ("n", 2L)),
            Record("orders", 2, "a", ("n", 3L)),
            Record("orders", 3, "b") with { Value = null },
            Record("orders", 4, "unknown") with { Value = null });
        await sink.FlushAsync();

        Assert.Equal(["a"], Engine.IdsOf("orders"));
        AssertJson("""{"n":3,"old":true}""", Engine.SourceOf("orders", "a"));
    }

    [SkippableFact]
    public async Task Floating_point_values_keep_their_decimal_point()
    {
        await using var sink = await StartAsync();
        await sink.PutAsync(Record("orders", 0, "a", ("price", 12.0), ("weight", 3f), ("count", 4L)));
        await sink.FlushAsync();

        Assert.Contains(
            """{"price":12.0,"weight":3.0,"count":4}""", Assert.Single(Engine.Bulks).Body, StringComparison.Ordinal);
    }

    [SkippableFact]
    public async Task Invalid_records_fail_the_task_by_default_and_are_dead_lettered_when_tolerated()
    {
        Engine.Create("orders", """{"properties": {"number": {"type": "long"}}}""");
        SinkRecord[] records =
        [
            Record("orders", 0, "a", ("number", "none")),
            Record("orders", 1, "b", ("number", 1L)),
            Record("orders", 2, null, ("number", 2L)),
            Record("orders", 3, "d", ("number", double.NaN))
        ];
        await using (var strict = await StartAsync())
        {
            var error = await Assert.ThrowsAsync<ConnectException>(async () =>
            {
                await strict.PutAsync(records[0]);
                await strict.FlushAsync();
            });
            Assert.Matches(
                "refuses the document of the record at orders-0@0: (document|mapper)_parsing_exception", error.Message);
            Assert.Contains(
                "drop.invalid.message",
                (await Assert.ThrowsAsync<ConnectException>(() => strict.PutAsync(records[2]))).Message,
                StringComparison.Ordinal);
        }

        await using var sink = await StartAsync(
            ("behavior.on.malformed.documents", "ignore"),
            ("drop.invalid.message", "true"),
            ("errors.tolerance", "all"),
            ("errors.deadletterqueue.topic.name", "dead"));
        await sink.PutAsync(records);
        await sink.FlushAsync();

        Assert.Equal(["b"], Engine.IdsOf("orders"));
        Assert.Equal([0L, 2L, 3L], sink.Rejected.Select(entry => entry.Offset).Order());
    }

    [SkippableFact]
    public async Task An_index_level_error_fails_the_task_even_when_malformed_documents_are_ignored()
    {
        Engine.Faults.Enqueue(
            _ => new TestResponse(
                """{"errors":true,"items":[{"index":{"status":400,"error":{"type":"illegal_argument_exception","reason":"no write index is defined for alias [orders]."}}}]}"""));
        await using var sink = await StartAsync(("behavior.on.malformed.documents", "ignore"));
        var error = await Assert.ThrowsAsync<ConnectException>(async () =>
        {
            await sink.PutAsync(Record("orders", 0, "a", ("n", 1L)));
            await sink.FlushAsync();
        });

        Assert.Contains("cannot write to 'orders'", error.Message, StringComparison.Ordinal);
    }

    [SkippableFact]
    public async Task Bulk_requests_respect_the_batch_size_and_are_split_when_too_large()
    {
        await using var sink = await StartAsync(
            ("batch.size", "3"),
            ("max.in.flight.requests", "2"),
            ("max.buffered.records", "6"),
            ("linger.ms", "60000"),
            ("key.ignore", "true"),
            ("connection.compression", "false"));
        await sink.PutAsync(
            [.. Enumerable.Range(0, 10).Select(offset => Record("orders", offset, null, ("n", (long)offset)))]);
        await sink.FlushAsync();

        Assert.Equal(10, Engine.IdsOf("orders").Length);
        Assert.Equal([1, 3, 3, 3], Engine.Bulks.Select(request => request.Body.Split('\n').Length / 2).Order());

        // A request that the server rejects as too large (413) is split.
        Engine.Faults.Enqueue(_ => new TestResponse("", 413));
        await using var large = await StartAsync(("key.ignore", "true"));
        await large.PutAsync(
            [.. Enumerable.Range(10, 4).Select(offset => Record("orders", offset, null, ("n", (long)offset)))]);
        await large.FlushAsync();
        Assert.Equal(14, Engine.IdsOf("orders").Length);
    }

    [SkippableFact]
    public async Task Data_stream_documents_get_a_timestamp_and_are_not_duplicated()
    {
        await using var sink = await StartAsync(
            ("data.stream.type", "logs"),
            ("data.stream.dataset", "shop"),
            ("data.stream.timestamp.field", "made,at"),
            ("key.ignore", "true"));
        var record = Record("Orders", 0, null, ("at", 5L), ("@timestamp", "wrong"));
        await sink.PutAsync(record, record);
        await sink.FlushAsync();

        Assert.Equal("""{"at":5,"@timestamp":5}""", Engine.SourceOf("logs-shop-orders", "Orders+0+0"));
        Assert.Contains(
            Engine.Requests, request => request is { Method: "PUT", Path: "/_data_stream/logs-shop-orders" });
    }

    [SkippableFact]
    public async Task A_topic_name_with_a_wildcard_is_rejected_before_any_request()
    {
        await using var sink = await StartAsync(
            ("data.stream.type", "logs"),
            ("data.stream.dataset", "shop"),
            ("key.ignore", "true"),
            ("drop.invalid.message", "true"),
            ("errors.log.enable", "true"));
        await sink.PutAsync(Record("orders", 0, null, ("n", 1L)) with { Topic = "*" });
        await sink.FlushAsync();

        Assert.Equal(0, Assert.Single(sink.Rejected).Offset);
        Assert.Empty(Engine.Requests);
    }

    [SkippableFact]
    public async Task Topics_can_be_mapped_to_existing_aliases_with_versions_from_a_header()
    {
        await using var sink = await StartAsync(
            ("external.resource.usage", "alias_index"),
            ("topic.to.external.resource.mapping", "orders:shop"),
            ("external.version.header", "v"),
            ("drop.invalid.message", "true"),
            ("errors.log.enable", "true"));
        SinkRecord VersionedRecord(long offset, object version) =>
            Record("orders", offset, "a", ("n", offset)) with { Headers = [new Header("v", null, version)] };
        Assert.Contains(
            "has no 'shop'",
            (await Assert.ThrowsAsync<ConnectException>(() => sink.PutAsync(VersionedRecord(0, 9L)))).Message,
            StringComparison.Ordinal);
        Engine.Create("shop", "{}");
        await sink.PutAsync(
            VersionedRecord(0, 9L),
            VersionedRecord(1, "8"),
            VersionedRecord(2, "new"),
            Record("orders", 3, "a", ("n", 3L)));
        await sink.FlushAsync();

        Assert.Equal("""{"n":0}""", Engine.SourceOf("shop", "a"));
        Assert.Equal([2L, 3L], sink.Rejected.Select(entry => entry.Offset));
        Assert.DoesNotContain(Engine.Requests, request => request.Method == "PUT");
        await Assert.ThrowsAsync<ConnectException>(() => sink.PutAsync(Record("other", 0, "a", ("n", 1L))));
    }

    [SkippableFact]
    public async Task Configurations_of_Aivens_connector_work()
    {
        await using var sink = await RunningSink.StartAsync(
            new OpenSearchSinkConnector(),
            ("connection.url", $"{Engine.Address}"),
            ("data.stream.enabled", "true"),
            ("data.stream.prefix", "shop"),
            ("key.ignore", "true"),
            ("read.timeout.ms", "60000"),
            ("connection.timeout.ms", "60000"),
            ("behavior.on.malformed.documents", "report"),
            ("errors.log.enable", "true"));
        await sink.PutAsync(
            Record("Orders", 0, null, ("@timestamp", 5L), ("number", 1L)),
            Record("Orders", 1, null, ("number", "none")) with { Timestamp = DateTimeOffset.UnixEpoch },
            Record("Orders", 2, null, ("n", 1L)) with { Timestamp = DateTimeOffset.FromUnixTimeMilliseconds(7) });
        await sink.FlushAsync();

        AssertJson("""{"@timestamp":5,"number":1}""", Engine.SourceOf("shop-orders", "Orders+0+0"));
        Assert.Equal("""{"n":1,"@timestamp":7}""", Engine.SourceOf("shop-orders", "Orders+0+2"));
        Assert.Equal(1, Assert.Single(sink.Rejected).Offset);
    }

    [SkippableFact]
    public async Task The_sink_fails_over_to_a_second_server_with_TLS_and_basic_authentication()
    {
        using var certificates = new TestCertificates();
        using var certificate = certificates.IssueForTls("CN=search");
        await using var engine = await CreateEngine().StartAsync(certificate);
        await using var sink = await RunningSink.StartAsync(
            new ElasticsearchSinkConnector(),
            ("connection.url", $"https://127.0.0.1:{FreePorts.One()},{engine.Address}"),
            ("connection.username", "elastic"),
            ("connection.password", "sécret"),
            ("connection.compression", "true"),
            ("elastic.security.protocol", "SSL"),
            ("elastic.https.ssl.truststore.location", certificates.Authority),
            ("retry.backoff.ms", "1"),
            ("read.timeout.ms", "60000"),
            ("connection.timeout.ms", "60000"));

        await sink.PutAsync(Record("orders", 0, "a", ("n", 1L)));
        await sink.FlushAsync();

        Assert.Equal(["a"], engine.IdsOf("orders"));
        Assert.All(
            engine.Requests, request => Assert.Equal("Basic ZWxhc3RpYzpzw6ljcmV0", request.Headers["Authorization"]));
    }

    [SkippableFact]
    public async Task Requests_go_through_the_configured_proxy()
    {
        var unreachableUrl = $"http://127.0.0.1:{FreePorts.One()}";
        await using var sink = await StartAsync(
            ("connection.url", unreachableUrl),
            ("proxy.host", "127.0.0.1"),
            ("proxy.port", $"{Engine.Address.Port}"),
            ("proxy.username", "me"),
            ("proxy.password", "secret"));
        Engine.Faults.Enqueue(_ => new TestResponse("", 407, null, ("Proxy-Authenticate", "Basic realm=\"proxy\"")));
        await sink.PutAsync(Record("orders", 0, "a", ("n", 1L)));
        await sink.FlushAsync();

        Assert.Equal(["a"], Engine.IdsOf("orders"));
        Assert.Equal("Basic bWU6c2VjcmV0", Engine.Bulks.Last().Headers["Proxy-Authorization"]);
    }

    private protected static SinkRecord Record(
        string topic, long offset, string? key, params (string Name, object? Value)[] fields) =>
        new(new RecordOrigin(topic, 0, offset), null, key, null, fields.ToDictionary(
            field => (object)field.Name, field => field.Value));

    private protected static void AssertJson(string expected, string? actual) =>
        Assert.True(
            JsonNode.DeepEquals(JsonNode.Parse(expected), JsonNode.Parse(actual!)),
            $"Expected: {expected}\nActual:   {actual}");

    private protected abstract SearchEngine CreateEngine();

    private protected Task<RunningSink> StartAsync(params (string Name, string Value)[] settings)
    {
        (string Name, string Value)[] defaults =
        [
            ("connection.url", $"{Engine.Address}"),
            ("retry.backoff.ms", "1"),
            ("read.timeout.ms", "60000"),
            ("connection.timeout.ms", "60000")
        ];
        return RunningSink.StartAsync(
            new ElasticsearchSinkConnector(),
            [.. defaults.ExceptBy(settings.Select(setting => setting.Name), entry => entry.Name), .. settings]);
    }
}
