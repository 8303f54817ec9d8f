using System.Text;
using Milena.Connect.Api;
using Milena.Connectors.S3;
using Milena.Connectors.Tests.Http;

namespace Milena.Connectors.Tests.S3;

[Collection(TestStores.Name)]
public sealed class ObjectSourceTests(TestStores stores)
{
    private const string Series = "topics/orders/partition=0/orders+0+";

    private static readonly Schema Place = Schema.OfStruct(
        "Place", new Field("city", Schema.String.Optional()), new Field("codes", Schema.OfArray(Schema.Int32)));

    private static readonly Schema All = Schema.OfStruct(
        "All",
        new Field("id", Schema.Int64),
        new Field("small", Schema.Int16.Optional()),
        new Field("text", Schema.String.Optional()),
        new Field("single", Schema.Float32.Optional()),
        new Field("score", Schema.Float64.Optional()),
        new Field("active", Schema.Boolean.Optional()),
        new Field("picture", Schema.Bytes.Optional()),
        new Field("balance", LogicalTypes.DecimalSchema(2).Optional()),
        new Field("born", LogicalTypes.DateSchema.Optional()),
        new Field("wakes", LogicalTypes.TimeSchema.Optional()),
        new Field("seen", LogicalTypes.TimestampSchema.Optional()),
        new Field("home", Place.Optional()),
        new Field("others", Schema.OfArray(Place.Optional()).Optional()),
        new Field("grid", Schema.OfArray(Schema.OfArray(Schema.String.Optional()).Optional()).Optional()),
        new Field("limits", Schema.OfMap(Schema.String, Schema.Int32.Optional()).Optional()),
        new Field("byNumber", Schema.OfMap(Schema.Int32, Schema.OfMap(Schema.Int64, Schema.String)).Optional()));

    [Theory]
    [InlineData("JsonFormat", "gcs.compression.type", "none")]
    [InlineData("JsonFormat", "gcs.compression.type", "gzip")]
    [InlineData("AvroFormat", "avro.codec", "null")]
    [InlineData("AvroFormat", "avro.codec", "deflate")]
    [InlineData("AvroFormat", "avro.codec", "snappy")]
    [InlineData("ParquetFormat", "parquet.codec", "none")]
    [InlineData("ParquetFormat", "parquet.codec", "snappy")]
    [InlineData("ParquetFormat", "parquet.codec", "gzip")]
    [InlineData("ParquetFormat", "parquet.codec", "zstd")]
    [InlineData("ParquetFormat", "parquet.codec", "brotli")]
    [InlineData("ParquetFormat", "parquet.codec", "lz4_raw")]
    public async Task Values_keys_and_headers_round_trip_in_every_format(string format, string setting, string codec)
    {
        var store = await stores.CreateAsync(TestStores.Google);
        Header[] headers = [new("source", null, "web"), new("source", null, null)];
        var written = CreateValues()
            .Select((value, at) => Records.Of(at, All, value) with { Headers = headers[..(at % 3)] })
            .ToList();
        await WriteAsync(
            store, written, ("format.class", format), (setting, codec), ("json.decimal.format", "NUMERIC"),
            ("store.kafka.keys", "true"),
            ("keys.format.class", format), ("store.kafka.headers", "true"), ("headers.format.class", format));

        var read = await new TestSource(store).ReadAsync();

        Assert.Equal(written.Select(TextOf), read.Select(TextOf));
        Assert.All(read, record => Assert.Equal(("orders", 0), (record.Topic, record.Partition)));
        if (format != "JsonFormat")
        {
            Assert.Equal(
                All.Fields.Skip(2).Take(9).Select(TypeOf), read[0].ValueSchema!.Fields.Skip(2).Take(9).Select(TypeOf));
            read.ForEach(record => ((Struct)record.Value!).Validate());
        }

        static (string, SchemaType, string?) TypeOf(Field field) => (field.Name, field.Schema.Type, field.Schema.Name);

        static string TextOf(ConnectRecord record) =>
            $"{record.Key} {string.Join(',', record.Headers.Select(header => (header.Name, header.Value)))} "
            + new PlainJson().ToText(record.ValueSchema, record.Value);
    }

    [Fact]
    public async Task The_sink_shows_a_notice_for_a_header_that_returns_as_Base64()
    {
        var store = await stores.CreateAsync(TestStores.Google);
        await using var sink = await store.StartSinkAsync(("flush.size", "2"), ("store.kafka.headers", "true"));
        await sink.PutAsync(Records.Of(0, Schema.String, "a") with { Headers = [new("tries", Schema.Int32, 3)] });
        Assert.False(sink.Reported.ContainsKey("headers"));

        await sink.PutAsync(
            Records.Of(1, Schema.String, "b") with { Headers = [new("trace", Schema.Bytes, new byte[] { 255 })] });

        var read = await new TestSource(store).ReadAsync();
        Assert.Equal(["3", "/w=="], read.Select(record => Assert.Single(record.Headers).Value));
        Assert.Contains("'trace'", sink.Reported.GetValueOrDefault("headers"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_source_shows_notices_once_it_restores_a_record_and_a_header()
    {
        var store = await stores.CreateAsync(TestStores.Google);
        await using var sink = await store.StartSinkAsync(("flush.size", "1"), ("store.kafka.headers", "true"));
        var source = new TestSource(store);
        await source.ReadAsync();
        Assert.DoesNotContain("timestamps", source.Reported);

        await sink.PutAsync(Records.Of(0, Schema.String, "a"));
        await source.ReadAsync();
        Assert.Contains("time of the restore", source.Reported["timestamps"], StringComparison.Ordinal);
        Assert.DoesNotContain("headers", source.Reported);

        await sink.PutAsync(Records.Of(1, Schema.String, "b") with { Headers = [new("tries", Schema.Int32, 3)] });
        await source.ReadAsync();
        Assert.Contains("'tries', are restored as strings", source.Reported["headers"], StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("none")]
    [InlineData("gzip")]
    public async Task Byte_arrays_round_trip_unchanged(string compression)
    {
        var store = await stores.CreateAsync(TestStores.Google);
        byte[][] values = [[0, 10, 255], [], [.. Enumerable.Repeat((byte)'<', 100_000)], [1]];
        (string, string?)[] shape =
            [("format.bytearray.separator", "<|>"), ("format.bytearray.extension", ".raw"), ("topics.dir", "")];
        await WriteAsync(
            store,
            [.. values.Select((value, at) => Records.Of(at, Schema.Bytes, value))],
            [("format.class", "ByteArrayFormat"), ("gcs.compression.type", compression), .. shape]);

        Assert.Equal(values, (await new TestSource(store, shape).ReadAsync()).Select(record => (byte[])record.Value!));
    }

    [SkippableTheory]
    [Trait("Set", "Full")]
    [MemberData(nameof(TestStores.All), MemberType = typeof(TestStores))]
    public async Task Records_are_read_once_and_in_order_across_task_crashes(string kind)
    {
        var store = await stores.CreateAsync(kind);
        // Without zero padding, object names don't sort in offset order.
        await using var sink = await store.StartSinkAsync(("flush.size", "4"), ("filename.offset.zero.pad.width", "0"));
        var source = new TestSource(store);
        var read = new List<long>();
        await sink.PutAsync(Records.Range(0, 12));
        foreach (var max in new[] { 1, 3, 5 })
        {
            read.AddRange(await source.ReadIdsAsync(max));
        }

        await sink.PutAsync(Records.Range(12, 4));
        read.AddRange(await source.ReadIdsAsync());

        Assert.Equal(Enumerable.Range(0, 16).Select(id => (long)id), read);
        Assert.Empty(await source.ReadAsync());
    }

    [Fact]
    public async Task Objects_rewritten_with_different_sizes_cause_no_duplicates_or_gaps()
    {
        var store = await stores.CreateAsync(TestStores.Google);
        var source = new TestSource(store);
        await WriteAsync(store, Records.Range(0, 3));
        await WriteAsync(store, Records.Range(3, 3));
        Assert.Equal([0, 1, 2, 3, 4, 5], await source.ReadIdsAsync());

        await WriteAsync(store, Records.Range(0, 8));
        await WriteAsync(store, Records.Range(8, 3));
        Assert.Equal([6], await source.ReadIdsAsync(1));
        Assert.Equal([7, 8, 9, 10], await source.ReadIdsAsync());

        await WriteAsync(store, Records.Range(8, 1));
        await WriteAsync(store, Records.Range(9, 3));
        Assert.Equal([11], await source.ReadIdsAsync());
    }

    [Theory]
    [InlineData("JsonFormat", 2, false)]
    [InlineData("JsonFormat", 10, true)]
    [InlineData("ByteArrayFormat", 2, true)]
    public async Task Overlapping_objects_of_other_sinks_are_reported_if_their_shared_records_cannot_be_counted(
        string format, int secondOffset, bool isReported)
    {
        var store = await stores.CreateAsync(new GcsMock { DropsMetadata = true });
        foreach (var offset in new[] { 0, secondOffset, secondOffset + 1 })
        {
            await WriteAsync(
                store,
                [Records.Of(offset, Schema.String, "a"), Records.Of(offset + 1, Schema.String, "b")],
                ("format.class", format));
        }

        var source = new TestSource(store);

        await source.ReadAsync();

        Assert.Equal(isReported, source.Reported.ContainsKey("overlap of orders"));
    }

    [Fact]
    public async Task An_object_missing_from_one_listing_is_still_read_in_order()
    {
        var mock = new GcsMock();
        var store = await stores.CreateAsync(mock);
        await WriteAsync(store, Records.Range(0, 1));
        await WriteAsync(store, Records.Range(1, 1));
        var listings = 0;
        mock.AfterRequest = request =>
        {
            if (request.Query("prefix") != "topics/")
            {
                return null;
            }

            listings++;
            if (listings != 1)
            {
                return null;
            }

            return new TestResponse(
                $$"""{"items": [{"name": "{{Series}}0000000001.json", "size": "9", "timeCreated": "2026-05-01T12:00:02Z"}]}""");
        };

        Assert.Equal([0, 1], await new TestSource(store).ReadIdsAsync());
    }

    [Fact]
    public async Task Tasks_share_partitions_and_a_folder_that_is_late_is_still_read()
    {
        var store = await stores.CreateAsync(TestStores.Google);
        (string, string?)[] byCity = [("partitioner.class", "FieldPartitioner"), ("partition.field.name", "city")];
        var source = new TestSource(store, ("restore.topics", "orders"));
        await WriteAsync(store, [CreateRecord("orders", 0, 5, "Rome"), CreateRecord("orders", 0, 6, "Oslo")], byCity);
        await WriteAsync(store, [CreateRecord("orders", 1, 7, "Rome")], byCity);
        await WriteAsync(store, [CreateRecord("orders.old", 0, 8, "Rome")], byCity);

        var read = await source.ReadAsync(tasks: 2);
        Assert.Equal([(0, 5L), (0, 6L), (1, 7L)],
            read.OrderBy(record => record.Partition)
                .Select(record => (record.Partition!.Value, TestSource.IdOf(record))));

        await WriteAsync(store, [CreateRecord("orders", 0, 4, "Bern")], byCity);
        Assert.Equal([4], await source.ReadIdsAsync());

        static SinkRecord CreateRecord(string topic, int partition, long offset, string city) =>
            new(new RecordOrigin(topic, partition, offset), null, null, null, Records.Plain(offset, ("city", city))
                .Value, Records.Noon);
    }

    [Fact]
    public async Task Values_wait_for_their_key_objects_and_tombstones_are_restored()
    {
        var store = await stores.CreateAsync(TestStores.Google);
        (string, string?)[] withKeys = [("store.kafka.keys", "true"), ("behavior.on.null.values", "write")];
        var source = new TestSource(store);
        await WriteAsync(store, [Records.Plain(0), Records.Of(1, null, null)], withKeys);
        await WriteAsync(store, Records.Range(2, 1));

        Assert.Equal(
            [("key-0", false), ("key-1", true)],
            (await source.ReadAsync()).Select(record => ((string)record.Key!, record.IsTombstone)));
        Assert.StartsWith($"{Series}0000000002.json waits", source.Reported["waiting"], StringComparison.Ordinal);

        await WriteAsync(store, Records.Range(2, 1), withKeys);
        Assert.Equal("key-2", Assert.Single(await source.ReadAsync()).Key);
        Assert.Null(source.Reported["waiting"]);
        Assert.Contains("spans several folders", source.Reported["order of orders"], StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_sink_reports_an_integer_that_it_rounds()
    {
        var store = await stores.CreateAsync(TestStores.Google);
        await using var sink = await store.StartSinkAsync(("format.class", "AvroFormat"), ("flush.size", "2"));

        await sink.PutAsync(Records.Of(0, null, long.MaxValue), Records.Of(1, null, 0.5));

        Assert.Contains("are rounded", sink.Reported["integers of orders"], StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_sink_reports_a_byte_array_that_the_source_would_split()
    {
        var store = await stores.CreateAsync(TestStores.Google);
        await using var sink = await store.StartSinkAsync(("format.class", "ByteArrayFormat"));
        await sink.PutAsync(Records.Of(0, Schema.String, "one line"));
        Assert.False(sink.Reported.ContainsKey("separator"));

        await sink.PutAsync(Records.Of(1, Schema.String, "two\nlines"));

        Assert.Contains("format.bytearray.separator", sink.Reported["separator"], StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(2, false)]
    [InlineData(1, true)]
    public async Task A_first_object_is_not_read_without_its_keys_and_headers_when_the_sink_dies_between_them(
        int written, bool isTombstone)
    {
        var mock = new GcsMock();
        var store = await stores.CreateAsync(mock);
        var writes = 0;
        (string, string?)[] whole =
            [("store.kafka.keys", "true"), ("store.kafka.headers", "true"), ("behavior.on.null.values", "write")];
        SinkRecord[] records =
        [
            (isTombstone ? Records.Of(0, null, null) : Records.Plain(0)) with
            {
                Headers = [new("source", null, "web")],
            },
        ];
        var source = new TestSource(store);
        mock.AfterRequest = request =>
        {
            if (request.Method != "POST")
            {
                return null;
            }

            writes++;
            return writes == written ? GcsMock.Error(400, "Lost.") : null;
        };
        await Assert.ThrowsAsync<ConnectException>(() => WriteAsync(store, records, whole));

        var read = await source.ReadAsync();
        await WriteAsync(store, records, whole);
        read.AddRange(await source.ReadAsync());

        Assert.Equal([("key-0", 1)], read.Select(record => ((string?)record.Key, record.Headers.Count)));
    }

    [Fact]
    public async Task Bytes_that_hold_the_separator_do_not_make_the_source_skip_the_next_objects()
    {
        var store = await stores.CreateAsync(TestStores.Google);
        var source = new TestSource(store);
        foreach (var (offset, text) in Enumerable.Index(["a\nb\nc", "d\ne", "f"]))
        {
            await WriteAsync(store, [Records.Of(offset, Schema.String, text)], ("format.class", "ByteArrayFormat"));
        }

        List<SourceRecord> read =
            [.. await source.ReadAsync(2), .. await source.ReadAsync(2), .. await source.ReadAsync()];

        Assert.Equal("abcdef", string.Concat(read.Select(record => Encoding.UTF8.GetString((byte[])record.Value!))));
    }

    [Theory]
    [InlineData("a\nb", "value", "none")]
    [InlineData("key", "a\nb", "gzip")]
    public async Task A_separator_inside_the_data_fails_the_task_instead_of_mismatching_keys_and_values(
        string key, string value, string compression)
    {
        var store = await stores.CreateAsync(TestStores.Google);
        (string, string?)[] bytes =
        [
            ("format.class", "ByteArrayFormat"), ("store.kafka.keys", "true"), ("keys.format.class", "ByteArrayFormat"),
            ("gcs.compression.type", compression),
        ];
        await WriteAsync(store, [CreateRecord(0, "first", "whole")], bytes);
        await WriteAsync(
            store,
            [
                CreateRecord(1, key, value),
                .. Enumerable.Range(2, 4).Select(offset => CreateRecord(offset, "key", "value")),
            ],
            bytes);
        var source = new TestSource(store);

        Assert.Equal("first"u8.ToArray(), Assert.Single(await source.ReadAsync(1)).Key);
        Assert.Contains(
            "separator",
            (await Assert.ThrowsAsync<ConnectException>(() => source.ReadAsync(1))).Message,
            StringComparison.Ordinal);

        static SinkRecord CreateRecord(int offset, string key, string value) =>
            new(new RecordOrigin("orders", 0, offset), Schema.String, key, Schema.String, value, Records.Noon);
    }

    [Fact]
    public async Task Topic_names_may_contain_the_directory_delimiter()
    {
        var store = await stores.CreateAsync(TestStores.Google);
        (string, string?) flat = ("directory.delim", "_");
        string[] topics = ["orders", "orders_old"];
        foreach (var topic in topics)
        {
            await WriteAsync(
                store,
                [new(new RecordOrigin(topic, 0, 0), null, null, null, Records.Plain(0).Value, Records.Noon)],
                flat);
        }

        Assert.Equal(
            topics,
            (await new TestSource(store, flat).ReadAsync())
                .Select(record => record.Topic)
                .Order(StringComparer.Ordinal));
        Assert.Equal(
            "orders", Assert.Single(await new TestSource(store, flat, ("restore.topics", "orders")).ReadAsync()).Topic);
    }

    [Theory]
    [InlineData(".json", "{\"id\": 0}\n{\"id\"")]
    [InlineData(".json", "{\"id\": 0}}\n")]
    [InlineData(".json.gz", "no gzip")]
    [InlineData(".avro", "Obj\u0001")]
    [InlineData(".snappy.parquet", "PAR1 and no more than PAR1")]
    public async Task A_corrupt_object_fails_the_task_with_its_name(string ending, string content)
    {
        var store = await stores.CreateAsync(TestStores.Google);
        using var bucket = store.Open("");
        await bucket.PutAsync($"{Series}0{ending}", new MemoryStream(Encoding.UTF8.GetBytes(content)), default);

        var error = await Assert.ThrowsAsync<ConnectException>(() => new TestSource(store).ReadAsync());
        Assert.StartsWith($"The object {Series}0{ending} cannot be read", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_unavailable_store_is_retried_and_unrecognized_objects_are_reported()
    {
        var mock = new GcsMock();
        var store = await stores.CreateAsync(mock);
        await WriteAsync(store, Records.Range(0, 2));
        using var bucket = store.Open("");
        await bucket.PutAsync("topics/orders/notes.txt", new MemoryStream([1]), default);
        var connector = new GcsSourceConnector();
        var context = new TestSource(store);
        await using var task = connector.CreateTask();
        await task.StartAsync(context, store.Configure(connector, ("gcs.part.retries", "0")), default);

        mock.AfterRequest = request => request.Query("alt") is null ? null : GcsMock.Error(503, "Backend Error");
        await Assert.ThrowsAsync<RetriableException>(() => task.PollAsync(default).AsTask());
        mock.AfterRequest = _ => null;

        Assert.Equal([0, 1], (await task.PollAsync(default)).Select(TestSource.IdOf));
        Assert.Contains("topics/orders/notes.txt", context.Reported["objects"], StringComparison.Ordinal);
        Assert.Equal([("topics/orders/notes.txt", 1L)], context.Dropped.Select(drop => (drop.Position, drop.Count)));
    }

    [Fact]
    public async Task An_unrecognized_object_is_not_reported_again_after_a_restart()
    {
        var store = await stores.CreateAsync(new GcsMock());
        using var bucket = store.Open("");
        await bucket.PutAsync("topics/orders/notes.txt", new MemoryStream([1]), default);
        await WriteAsync(store, Records.Range(0, 2));
        var source = new TestSource(store);
        Assert.Equal([0, 1], await source.ReadIdsAsync());

        Assert.Empty(await source.ReadIdsAsync());

        Assert.Single(source.Dropped);
    }

    [SkippableTheory]
    [InlineData("JsonFormat")]
    [InlineData("AvroFormat")]
    [InlineData("ParquetFormat")]
    public async Task An_object_with_many_parts_blocks_and_row_groups_round_trips(string format)
    {
        Skip.IfNot(Support.TestProfile.IsNightly, "Each object has 24 MB.");
        var store = await stores.CreateAsync(TestStores.Microsoft);
        var texts = Enumerable.Range(0, 2400)
            .Select(_ => System.Security.Cryptography.RandomNumberGenerator.GetHexString(10_000))
            .ToList();
        await WriteAsync(
            store,
            [.. texts.Select((text, at) => Records.WithSchema(at, text))],
            ("format.class", format),
            ("azblob.block.size", "5242880"));

        var read = await new TestSource(store).ReadAsync();
        Assert.Equal(
            texts,
            read.Select(
                record =>
                    record.Value is Struct row ? row["city"] : ((Dictionary<object, object?>)record.Value!)["city"]));
    }

    /// <summary>Writes one object for each folder.</summary>
    private static async Task WriteAsync(
        TestStore store, IReadOnlyList<SinkRecord> records, params (string, string?)[] settings)
    {
        await using var sink = await store.StartSinkAsync([("flush.size", $"{records.Count}"), .. settings]);
        await sink.PutAsync(records);
        Assert.Empty(sink.Rejected);
    }

    private static IEnumerable<Struct> CreateValues()
    {
        var rome = new Struct(Place) { ["city"] = "Rome", ["codes"] = new List<object?> { 1, 2 } };
        var nowhere = new Struct(Place) { ["codes"] = new List<object?>() };
        yield return new Struct(All)
        {
            ["id"] = long.MinValue,
            ["small"] = (short)-3,
            ["text"] = "two\nlines, ü and 😀",
            ["single"] = 1.5f,
            ["score"] = 0.1 + 0.2,
            ["active"] = true,
            ["picture"] = new byte[] { 0, 255 },
            ["balance"] = BigDecimal.Parse("-123456789012345678901234567890123.45"),
            ["born"] = new DateOnly(1960, 2, 3),
            ["wakes"] = new TimeOnly(6, 30, 0, 123),
            ["seen"] = new DateTime(1969, 5, 1, 12, 0, 0, 456, DateTimeKind.Utc),
            ["home"] = rome,
            ["others"] = new List<object?> { rome, null, nowhere, rome },
            ["grid"] = new List<object?>
            {
                new List<object?> { "a", null, "" },
                null,
                new List<object?>(),
                new List<object?> { "b" },
            },
            ["limits"] = new Dictionary<object, object?> { ["day"] = 5, ["night"] = null },
            ["byNumber"] = new Dictionary<object, object?>
            {
                [1] = new Dictionary<object, object?> { [2L] = "x", [3L] = "y" },
            },
        };
        yield return new Struct(All) { ["id"] = 1L };
        yield return new Struct(All)
        {
            ["id"] = 2L,
            ["text"] = "",
            ["picture"] = Array.Empty<byte>(),
            ["balance"] = BigDecimal.Parse("0.25"),
            ["home"] = nowhere,
            ["others"] = new List<object?>(),
            ["grid"] = new List<object?> { new List<object?> { null } },
            ["limits"] = new Dictionary<object, object?>(),
        };
    }
}
