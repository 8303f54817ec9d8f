using System.Collections.Concurrent;
using System.Text;
using System.Text.RegularExpressions;
using Milena.Connect.Api;
using Milena.Connectors.ClickHouse;
using Milena.Connectors.Tests.Http;
using Milena.Connectors.Tests.Mqtt;

namespace Milena.Connectors.Tests.ClickHouse;

public sealed partial class ClickHouseSinkTests(ClickHouseProcess server) : IClassFixture<ClickHouseProcess>
{
    private long _offset;

    [SkippableFact]
    [Trait("Set", "Full")]
    public async Task Values_are_converted_to_their_column_types()
    {
        await using var sink = await StartAsync();
        await server.RunAsync(
            "CREATE TABLE `all` (u UInt64, i Nullable(Int32), a Array(Nullable(String)), t DateTime, d Date, m Decimal(18, 4), g UUID, e Enum8('x' = 1, 'y' = 2), l LowCardinality(String), f Float64, p Tuple(Int32, String), b String, o Int8 DEFAULT 5, c String MATERIALIZED 'made') ENGINE = Memory");

        await sink.PutAsync(Record("all",
            ("u", "18446744073709551615"),
            ("i", null),
            ("a", new object?[] { "ä\"", null }),
            ("t", new DateTime(2024, 5, 1, 12, 0, 0, DateTimeKind.Utc)),
            ("d", new DateOnly(2024, 5, 1)),
            ("m", BigDecimal.Parse("-12.50")),
            ("g", "61f0c404-5cb3-11e7-907b-a6006ad3dba0"),
            ("e", "y"),
            ("l", "low"),
            ("f", 1.5e300),
            ("p", new object?[] { 7L, "seven" }),
            ("b", new byte[] { 0xFF, 0, 0x22 }),
            ("o", null)));

        Assert.Empty(sink.Rejected);
        Assert.Equal(
            "18446744073709551615\t\\N\t['ä\"',NULL]\t1714564800\t2024-05-01\t-12.5000\t61f0c404-5cb3-11e7-907b-a6006ad3dba0\ty\tlow\t1.5e300\t(7,'seven')\tFF0022\t5\tmade",
            await server.RunAsync("SELECT u, i, a, toUInt32(t), d, m, g, e, l, f, p, hex(b), o, c FROM `all`"));
    }

    [SkippableFact]
    [Trait("Set", "Full")]
    public async Task The_last_record_of_a_key_wins_whichever_fields_the_records_have()
    {
        await using var sink = await StartAsync();
        await server.RunAsync(
            "CREATE TABLE latest (id Int64, n Int64, note String DEFAULT 'none') ENGINE = ReplacingMergeTree() ORDER BY id");
        var random = new Random(1);
        var changes = Enumerable.Range(0, 40)
            .Select(n => (Id: random.NextInt64(8), N: (long)n, Note: random.Next(2) == 0 ? null : "set"))
            .ToList();

        await sink.PutAsync(
            [.. changes.Select(change => Record("latest", ("id", change.Id), ("n", change.N), ("note", change.Note)))]);

        var latest = changes.GroupBy(change => change.Id).Select(key => key.Last()).OrderBy(change => change.Id);
        Assert.Equal(
            string.Join('\n', latest.Select(change => $"{change.Id}\t{change.N}\t{change.Note ?? "none"}")),
            await server.RunAsync("SELECT id, n, note FROM latest FINAL ORDER BY id"));
    }

    /// <remarks>Debian's ClickHouse version lacks this setting, so a mock simulates a newer server.</remarks>
    [Fact]
    public async Task A_server_that_fills_in_defaults_gets_rows_with_different_fields_in_one_statement()
    {
        await using var service = await TestService.StartAsync(request => new TestResponse(
            request.Body.Contains("system.settings", StringComparison.Ordinal)
                ? """{"data":[["input_format_defaults_for_omitted_fields","1"]]}"""
            : """{"data":[["a","Int64"],["b","Int64"]]}"""));
        await using var sink = await RunningSink.StartAsync(
            new ClickHouseSinkConnector(),
            ("hostname", "127.0.0.1"),
            ("port", $"{service.Address.Port}"),
            ("ssl", "false"));

        await sink.PutAsync(Record("t", ("a", 1L)), Record("t", ("b", 2L)), Record("t", ("a", 3L)));

        var insert = Assert.Single(
            service.Requests, request => request.Body.StartsWith("INSERT", StringComparison.Ordinal));
        Assert.Equal("INSERT INTO `t` (`a`, `b`) FORMAT JSONEachRow\n{\"a\":1}\n{\"b\":2}\n{\"a\":3}\n", insert.Body);
    }

    [SkippableFact]
    [Trait("Set", "Full")]
    public async Task Invalid_records_are_rejected_without_affecting_the_rest_of_the_batch()
    {
        await using var sink = await StartAsync(("topic2TableMap", "orders=`odd` name\\"));
        await server.RunAsync("CREATE TABLE `\\`odd\\` name\\\\` (id UInt8, kind Enum8('x' = 1)) ENGINE = Memory");

        await sink.PutAsync(
            Record("orders", ("id", 1L), ("kind", "x"), ("colour", "red")),
            Record("orders", ("id", 256L), ("kind", "x")),
            Record("orders", ("id", 3L), ("kind", "unheard of")),
            Record("orders", ("id", 4L), ("kind", "x")),
            Record("orders", ("other", 4L)));

        Assert.Equal("1\n4", await server.RunAsync("SELECT id FROM `\\`odd\\` name\\\\` ORDER BY id"));
        Assert.Equal([1L, 2L, 4L], sink.Rejected.Select(entry => entry.Offset).Order());
        Assert.Contains(
            sink.Rejected,
            entry => entry.Cause.Contains(
                "The column 'id' is of the type UInt8: 256 is not between 0 and 255.", StringComparison.Ordinal));
        Assert.Contains(sink.Rejected, entry => entry.Cause.Contains("Unknown element", StringComparison.Ordinal));
        Assert.EndsWith("left out: colour, other", sink.Reported["columns of `odd` name\\"], StringComparison.Ordinal);
    }

    [SkippableFact]
    [Trait("Set", "Full")]
    public async Task Out_of_range_times_are_rejected_or_clamped()
    {
        await using var sink = await StartAsync();
        await using var clamping = await StartAsync(("milena.clamp.times", "true"));
        await server.RunAsync("CREATE TABLE far (id Int64, d Date, t DateTime) ENGINE = Memory");
        (string, object?)[] values =
        [
            ("d", new DateOnly(9999, 12, 31)),
            ("d", "2200-01-01"),
            ("d", -7305L),
            ("t", new DateTime(2200, 1, 1)),
            ("t", "1950-01-01 00:00:00"),
        ];
        SinkRecord[] records = [.. values.Select((value, id) => Record("far", ("id", (long)id), value))];

        await sink.PutAsync(
            [.. records, Record("far", ("id", 5L), ("d", "2105-12-31"), ("t", "2105-12-31T00:00:00Z"))]);
        Assert.Equal("2105-12-31\t4291660800", await server.RunAsync("SELECT d, toUInt32(t) FROM far"));
        Assert.Equal(
            ["9999-12-31", "2200-01-01", "1950-01-01", "2200-01-01", "1950-01-01"],
            sink.Rejected.Select(
                entry => Regex.Match(entry.Cause, @"(\d{4}-\d\d-\d\d).*milena.clamp.times").Groups[1].Value));

        await clamping.PutAsync(records);
        Assert.Equal(
            "49672\t0\n49672\t0\n0\t0\n0\t4291747199\n0\t0",
            await server.RunAsync("SELECT toUInt16(d), toUInt32(t) FROM far WHERE id < 5 ORDER BY id"));
        Assert.Contains("9999-12-31", clamping.Reported["times of d"], StringComparison.Ordinal);
    }

    [SkippableFact]
    [Trait("Set", "Full")]
    public async Task A_timestamp_before_the_year_1_is_not_mistaken_for_another_time_unit()
    {
        var schema = Schema.OfStruct("Sale", new Field("at", Schema.OfArray(LogicalTypes.TimestampSchema)));
        await using var sink = await StartAsync();
        await server.RunAsync("CREATE TABLE ancient (at Array(DateTime)) ENGINE = Memory");

        await sink.PutAsync(
            new SinkRecord(new RecordOrigin("ancient", 0, 0), null, null, schema,
                new Struct(schema) { ["at"] = new object?[] { -62_135_769_600_000L } }));

        Assert.Contains("0000-12-30", Assert.Single(sink.Rejected).Cause, StringComparison.Ordinal);
    }

    [Fact]
    public void A_date_after_the_year_9999_is_formatted_as_a_date_in_a_String_column()
    {
        var schema = Schema.OfStruct("Far", new Field("x", LogicalTypes.DateSchema));

        var line = new ValueWriter(namesElements: false).Write([("x", ColumnType.Parse("String"), 6_585_322)], schema);

        Assert.Equal("{\"x\":\"+20000-01-01\"}\n", Encoding.UTF8.GetString(line));
    }

    [SkippableFact]
    [Trait("Set", "Full")]
    public async Task A_missing_table_is_an_error_unless_auto_create_is_enabled()
    {
        var schema = Schema.OfStruct(
            "Sale",
            new Field("id", Schema.Int64),
            new Field("price", LogicalTypes.DecimalSchema(2).Optional()),
            new Field("sold at", LogicalTypes.TimestampSchema),
            new Field("tags", Schema.OfArray(Schema.String).Optional()));
        var record = new SinkRecord(
            new RecordOrigin("made", 0, 0),
            null,
            null,
            schema,
            new Struct(schema)
            {
                ["id"] = 1L,
                ["price"] = BigDecimal.Parse("2.50"),
                ["sold at"] = new DateTime(2024, 5, 1, 12, 0, 0, DateTimeKind.Utc),
                ["tags"] = new object?[] { "a" }
            });
        await using (var strict = await StartAsync())
        {
            Assert.Contains(
                "has no table 'made'",
                (await Assert.ThrowsAsync<ConnectException>(() => strict.PutAsync(record))).Message,
                StringComparison.Ordinal);
        }

        await using var sink = await StartAsync(("auto.create", "true"));
        await sink.PutAsync(record);

        Assert.Equal(
            "1\t2.50\t1714564800\t['a']",
            await server.RunAsync("SELECT id, price, toUInt32(`sold at`), tags FROM made"));
    }

    [SkippableFact]
    [Trait("Set", "Full")]
    public async Task Records_for_missing_tables_are_skipped_when_the_error_is_suppressed()
    {
        await using var sink = await StartAsync(("suppressTableExistenceException", "true"));
        await sink.PutAsync(Record("late", ("id", 1L)));
        Assert.Contains("has no table 'late'", sink.Reported["table late"], StringComparison.Ordinal);

        await server.RunAsync("CREATE TABLE late (id Int64) ENGINE = Memory");
        await sink.PutAsync(Record("late", ("id", 2L)));

        Assert.Equal("2", await server.RunAsync("SELECT id FROM late"));
        Assert.Null(sink.Reported["table late"]);
    }

    [SkippableFact]
    [Trait("Set", "Full")]
    public async Task A_server_outage_and_a_dropped_column_cause_retriable_errors()
    {
        await using var sink = await StartAsync();
        await server.RunAsync("CREATE TABLE changing (id Int64, old String) ENGINE = MergeTree() ORDER BY id");
        await sink.PutAsync(Record("changing", ("id", 1L), ("old", "a")));
        server.Stop();
        var record = Record("changing", ("id", 2L), ("old", "b"));
        await Assert.ThrowsAsync<RetriableException>(() => sink.PutAsync(record));
        Assert.Contains($"Waits for http://127.0.0.1:{server.Port}", sink.Reported["server"], StringComparison.Ordinal);

        server.Start();
        await server.RunAsync("ALTER TABLE changing DROP COLUMN old");
        await Assert.ThrowsAsync<RetriableException>(() => sink.PutAsync(record));
        await sink.PutAsync(record);

        Assert.Equal("1\n2", await server.RunAsync("SELECT id FROM changing ORDER BY id"));
        Assert.Null(sink.Reported["server"]);
    }

    [Fact]
    public async Task A_retried_batch_has_the_same_deduplication_token()
    {
        // Debian's server has no deduplication tokens, so a mock stands in for newer servers.
        var inserts = new ConcurrentQueue<string>();
        await using var service = await TestService.StartAsync(request =>
        {
            if (request.Body.Contains("system.settings", StringComparison.Ordinal))
            {
                return new TestResponse("""{"data":[["insert_deduplication_token"]]}""");
            }

            if (request.Body.Contains("system.columns", StringComparison.Ordinal))
            {
                return new TestResponse("""{"data":[["id","Int64"]]}""");
            }

            inserts.Enqueue(request.Query("insert_deduplication_token")!);
            return inserts.Count == 1
                ? new TestResponse("Code: 241. DB::Exception: Memory limit exceeded", 500)
                : new TestResponse("");
        });
        await using var sink = await RunningSink.StartAsync(
            new ClickHouseSinkConnector(),
            ("hostname", "127.0.0.1"),
            ("port", $"{service.Address.Port}"),
            ("ssl", "false"));
        var record = Record("orders", ("id", 1L));

        await Assert.ThrowsAsync<RetriableException>(() => sink.PutAsync(record));
        await sink.PutAsync(record);
        await sink.PutAsync(Record("orders", ("id", 1L)));

        var tokens = inserts.ToArray();
        Assert.Equal(64, tokens[0].Length);
        Assert.Equal(tokens[0], tokens[1]);
        Assert.NotEqual(tokens[0], tokens[2]);
    }

    [Theory]
    [InlineData("DateTime64(3, 'UTC')", "\"2024-05-01T12:00:00.250Z\"")]
    [InlineData("LowCardinality(Nullable(String))", "\"2024-05-01T12:00:00.25Z\"")]
    [InlineData("Int64", "1714564800250")]
    [InlineData("Array(Tuple(`at time` DateTime, Int256))", "[[\"2024-05-01T12:00:00Z\",1714564800250]]")]
    [InlineData("Map(String, Array(DateTime))", "{\"k\":[\"2024-05-01T12:00:00Z\"]}")]
    [InlineData("Tuple(k DateTime, n Nullable(Decimal(10, 2)))", "{\"k\":\"2024-05-01T12:00:00Z\",\"n\":null}")]
    public void Column_types_of_newer_servers_are_supported(string type, string expected)
    {
        object value = new DateTime(2024, 5, 1, 12, 0, 0, 250, DateTimeKind.Utc);
        // Wrap the timestamp to match the outer type: Array, Map or Tuple.
        value = type[..3] switch
        {
            "Arr" => new object?[] { new object?[] { value, value } },
            "Map" => new Dictionary<object, object?> { ["k"] = new object?[] { value } },
            "Tup" => new Dictionary<object, object?> { ["k"] = value },
            _ => value,
        };

        var line = new ValueWriter(namesElements: type[0] == 'T').Write([("x", ColumnType.Parse(type), value)]);

        Assert.Equal($"{{\"x\":{expected}}}\n", Encoding.UTF8.GetString(line));
    }

    [Theory]
    [InlineData("DateTime", 1714564800L, "2024-05-01T12:00:00Z")]
    [InlineData("DateTime", 1714564800250L, "2024-05-01T12:00:00Z")]
    [InlineData("DateTime64(6)", 1714564800250000L, "2024-05-01T12:00:00.250000Z")]
    [InlineData("Date", 19844L, "2024-05-01")]
    [InlineData("Date", 1714564800250L, "2024-05-01")]
    public void Numeric_values_are_converted_to_dates_and_times(string type, long value, string expected) =>
        Assert.Equal(
            $"{{\"x\":\"{expected}\"}}\n",
            Encoding.UTF8.GetString(
                new ValueWriter(namesElements: false).Write([("x", ColumnType.Parse(type), value)])));

    [SkippableFact]
    [Trait("Set", "Full")]
    public async Task Exactly_once_is_refused_before_a_row_is_written_that_the_server_would_not_deduplicate()
    {
        await using var sink = await StartAsync(("exactlyOnce", "true"));
        await server.RunAsync("CREATE TABLE once (id Int64) ENGINE = MergeTree() ORDER BY id");

        var error = await Assert.ThrowsAsync<ConnectException>(() => sink.PutAsync(Record("once", ("id", 1L))));

        Assert.EndsWith("or set exactlyOnce=false.", error.Message, StringComparison.Ordinal);
        Assert.Equal("", await server.RunAsync("SELECT id FROM once"));
    }

    [Fact]
    public async Task A_redirect_is_not_followed()
    {
        await using var other = await TestService.StartAsync(_ => new TestResponse("""{"data":[]}"""));
        await using var service =
            await TestService.StartAsync(_ => new TestResponse("", 307, null, ("Location", $"{other.Address}")));
        await using var sink = await StartAsync(service);

        var error = await Assert.ThrowsAsync<ConnectException>(() => sink.PutAsync(Record("t", ("id", 1L))));

        Assert.Empty(other.Requests);
        Assert.Contains("redirect", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Tombstones_and_unconfirmed_inserts_are_reported()
    {
        await using var service = await TestService.StartAsync(
            _ => new TestResponse("""{"data":[["async_insert","1"],["wait_for_async_insert","0"]]}"""));
        await using var sink = await StartAsync(service);

        await sink.PutAsync(new SinkRecord(new RecordOrigin("t", 0, 0), null, "key", null, null));

        Assert.Equal(["inserts", "tombstones of t"], sink.Reported.Keys.Order(StringComparer.Ordinal));
    }

    private static Task<RunningSink> StartAsync(TestService service) => RunningSink.StartAsync(
        new ClickHouseSinkConnector(),
        ("hostname", "127.0.0.1"),
        ("port", $"{service.Address.Port}"),
        ("ssl", "false"),
        ("password", "secret"));

    private async Task<RunningSink> StartAsync(params (string Name, string Value)[] settings)
    {
        server.Start();
        return await RunningSink.StartAsync(
            new ClickHouseSinkConnector(),
            [("hostname", "127.0.0.1"), ("port", $"{server.Port}"), ("ssl", "false"), .. settings]);
    }

    private SinkRecord Record(string topic, params (string Name, object? Value)[] fields) =>
        new(new RecordOrigin(topic, 0, _offset++), null, null, null, fields.ToDictionary(
            field => (object)field.Name, field => field.Value));
}
