using System.Buffers.Binary;
using System.Collections;
using System.IO.Hashing;
using System.Text.Json.Nodes;
using Avro.File;
using Avro.Generic;
using Milena.Connect.Api;
using Parquet.Serialization;
using Snappier;

namespace Milena.Connectors.Tests.S3;

/// <summary>Objects are read back with independent readers: Apache's Avro, Parquet.Net, and JSON.</summary>
[Collection(TestStores.Name)]
[Trait("Set", "Full")]
public sealed class ObjectFormatTests(TestStores stores)
{
    private const string Avro = "io.confluent.connect.s3.format.avro.AvroFormat";
    private const string Parquet = "io.confluent.connect.s3.format.parquet.ParquetFormat";

    private static readonly Schema Address = Schema.OfStruct(
        "shop.Address", new Field("city", Schema.String), new Field("zip", Schema.Int32.Optional()));

    private static readonly Schema Customer = Schema.OfStruct(
        "shop.Customer",
        new Field("id", Schema.Int64),
        new Field("size", Schema.Int8),
        new Field("name", Schema.String.Optional()),
        new Field("score", Schema.Float64),
        new Field("active", Schema.Boolean),
        new Field("picture", Schema.Bytes.Optional()),
        new Field("balance", LogicalTypes.DecimalSchema(2)),
        new Field("born", LogicalTypes.DateSchema.Optional()),
        new Field("seen", LogicalTypes.TimestampSchema),
        new Field("home", Address.Optional()),
        new Field("tags", Schema.OfArray(Schema.String.Optional()).Optional()),
        new Field("others", Schema.OfArray(Address)),
        new Field("limits", Schema.OfMap(Schema.String, Schema.Int32)));

    [SkippableTheory]
    [InlineData("null")]
    [InlineData("deflate")]
    [InlineData("snappy")]
    public async Task Avro_objects_hold_every_type(string codec)
    {
        using var bucket = await stores.CreateBucketAsync();
        await using var sink =
            await TestSink.StartAsync(bucket, ("flush.size", "2"), ("format.class", Avro), ("avro.codec", codec));
        await sink.PutAsync(
            Records.Of(0, Customer, CreateFullCustomer()), Records.Of(1, Customer, CreateSparseCustomer()));
        Assert.Empty(sink.Rejected);
        var rows = ReadAvro(
            await bucket.ReadAsync(
                Assert.Single(
                    await bucket.KeysAsync(),
                    key => key.EndsWith("orders+0+0000000000.avro", StringComparison.Ordinal))));
        Assert.Equal(2, rows.Count);
        var full = (GenericRecord)rows[0];
        Assert.Equal(
            (7L, -3, "Ada", 1.5, true), (full["id"], full["size"], full["name"], full["score"], full["active"]));
        Assert.Equal("12.50", ((global::Avro.AvroDecimal)full["balance"]).ToString());
        Assert.Equal(new DateTime(2026, 5, 1, 12, 0, 0, DateTimeKind.Utc), ((DateTime)full["seen"]).ToUniversalTime());
        Assert.Equal("London", ((GenericRecord)full["home"])["city"]);
        Assert.Equal(["a", null], ((IEnumerable<object?>)full["tags"]).ToArray());
        Assert.Equal(2, ((object[])full["others"]).Length);
        Assert.Equal(5, ((IDictionary<string, object>)full["limits"])["day"]);
        var sparse = (GenericRecord)rows[1];
        Assert.All(["name", "picture", "born", "home", "tags"], field => Assert.Null(sparse[field]));
    }

    [SkippableTheory]
    [InlineData("snappy", ".snappy.parquet")]
    [InlineData("gzip", ".gz.parquet")]
    [InlineData("zstd", ".zstd.parquet")]
    [InlineData("none", ".parquet")]
    public async Task Parquet_objects_hold_every_type(string codec, string ending)
    {
        using var bucket = await stores.CreateBucketAsync();
        await using var sink =
            await TestSink.StartAsync(bucket, ("flush.size", "2"), ("format.class", Parquet), ("parquet.codec", codec));
        await sink.PutAsync(
            Records.Of(0, Customer, CreateFullCustomer()), Records.Of(1, Customer, CreateSparseCustomer()));
        Assert.Empty(sink.Rejected);
        var key = Assert.Single(await bucket.KeysAsync());
        Assert.EndsWith($"orders+0+0000000000{ending}", key, StringComparison.Ordinal);
        var rows = await ReadParquetAsync(await bucket.ReadAsync(key));
        Assert.Equal(2, rows.Count);
        Assert.Equal(
            (7L, -3, "Ada", 1.5, true),
            (rows[0]["id"], rows[0]["size"], rows[0]["name"], rows[0]["score"], rows[0]["active"]));
        Assert.Equal(12.50m, rows[0]["balance"]);
        Assert.Equal(new DateTime(2026, 5, 1, 12, 0, 0), rows[0]["seen"]);
        Assert.Equal(new DateTime(1990, 2, 3), rows[0]["born"]);
        Assert.Equal("London", ((IDictionary<string, object>)rows[0]["home"]!)["city"]);
        // The reader omits null list elements.
        Assert.Equal(["a"], ((IEnumerable)rows[0]["tags"]!).Cast<object>().Select(tag => tag.ToString()));
        Assert.Equal(["Paris", "Rome"],
            ((IEnumerable)rows[0]["others"]!)
                .Cast<IDictionary<string, object>>()
                .Select(dictionary => dictionary["city"]));
        Assert.Equal([5], ((IDictionary)rows[0]["limits"]!).Values.Cast<int>());
        Assert.All(["name", "picture", "born", "home"], field => Assert.Null(rows[1].GetValueOrDefault(field)));
    }

    [Fact]
    public void An_inferred_string_schema_cannot_widen_to_a_double() =>
        Assert.Throws<DataException>(
            () => Connectors.S3.SchemaGuess.Widen(Connectors.S3.SchemaGuess.Widen(null, "dear"), 2.5));

    [SkippableFact]
    public async Task A_common_schema_is_inferred_for_schemaless_records()
    {
        using var bucket = await stores.CreateBucketAsync();
        await using var sink = await TestSink.StartAsync(
            bucket, ("flush.size", "4"), ("format.class", Parquet), ("parquet.codec", "none"));
        await sink.PutAsync(
            Records.Plain(0, ("price", 3L), ("note", null)),
            Records.Plain(1, ("price", "dear")),
            Records.Plain(2, ("price", 2.5), ("city", "Rome"), ("tags", new List<object?> { 1L, 2L })),
            Records.Plain(3, ("address", new Dictionary<object, object?> { ["zip"] = 12L })),
            Records.Plain(4));
        var rows = await ReadParquetAsync(await bucket.ReadAsync(Assert.Single(await bucket.KeysAsync())));
        Assert.Equal([0L, 2L, 3L, 4L], rows.Select(row => row["id"]));
        Assert.Equal([3.0, 2.5, null, null], rows.Select(row => row.GetValueOrDefault("price")));
        Assert.Equal("Rome", rows[1]["city"]);
        Assert.Equal(12L, ((IDictionary<string, object>)rows[2]["address"]!)["zip"]);
        var (offset, cause) = Assert.Single(sink.Rejected);
        Assert.Equal(1, offset);
        Assert.Contains("'price'", cause, StringComparison.Ordinal);
    }

    [SkippableFact]
    public async Task Parquet_takes_the_end_of_a_day_and_rejects_a_date_after_year_9999()
    {
        // The field is left unset, so the schema's default supplies the value.
        static SinkRecord CreateRecord(long offset, Schema type, int number)
        {
            var schema = Schema.OfStruct("Far", new Field("at", type.WithDefault(number)));
            return Records.Of(offset, schema, new Struct(schema));
        }

        using var bucket = await stores.CreateBucketAsync();
        await using var sink = await TestSink.StartAsync(bucket, ("flush.size", "1"), ("format.class", Parquet));
        await sink.PutAsync(
            CreateRecord(0, LogicalTypes.DateSchema, 6_585_322), CreateRecord(1, LogicalTypes.TimeSchema, 86_400_000));
        Assert.Matches("20000-01-01.*Avro", Assert.Single(sink.Rejected).Cause);
        Assert.EndsWith(
            "+0000000001.snappy.parquet", Assert.Single(await bucket.KeysAsync()), StringComparison.Ordinal);
    }

    [SkippableFact]
    public async Task Parquet_preserves_all_digits_of_an_unbounded_decimal()
    {
        string[] numbers =
        [
            "12.5",
            "100",
            "0",
            "-0.33333333333333333333",
            "123456789012345678901234567890123456789012.000000000000000000000001",
        ];
        using var bucket = await stores.CreateBucketAsync();
        await using var sink =
            await TestSink.StartAsync(bucket, ("flush.size", $"{numbers.Length}"), ("format.class", Parquet));
        var schema = Schema.OfStruct("Price", new Field("n", LogicalTypes.DecimalSchema(38)));
        await sink.PutAsync(
            [
                .. numbers.Select(
                    (number, at) =>
                        Records.Of(at, schema, new Struct(schema) { ["n"] = BigDecimal.Parse(number).WithScale(38) })),
            ]);
        Assert.Empty(sink.Rejected);
        Assert.Equal(
            numbers,
            (await ReadParquetAsync(await bucket.ReadAsync(Assert.Single(await bucket.KeysAsync()))))
                .Select(row => row["n"]));
    }

    [SkippableFact]
    public async Task Parquet_rejects_a_scalar_value_without_affecting_other_records()
    {
        using var bucket = await stores.CreateBucketAsync();
        await using var sink = await TestSink.StartAsync(bucket, ("flush.size", "2"), ("format.class", Parquet));
        await sink.PutAsync(Records.WithSchema(0), Records.Of(1, null, "text"), Records.WithSchema(2));
        Assert.Contains("HoistField", Assert.Single(sink.Rejected).Cause, StringComparison.Ordinal);
        Assert.Equal(
            2,
            (await Task.WhenAll(
                (await bucket.KeysAsync())
                    .Select(async key => (await ReadParquetAsync(await bucket.ReadAsync(key))).Count))).Sum());
    }

    [SkippableFact]
    public async Task Json_lines_have_the_values_of_Kafkas_converter()
    {
        using var bucket = await stores.CreateBucketAsync();
        await using var sink = await TestSink.StartAsync(
            bucket, ("flush.size", "1"), ("s3.compression.type", "gzip"), ("json.decimal.format", "NUMERIC"));
        await sink.PutAsync(Records.Of(0, Customer, CreateFullCustomer()));
        var line = Assert.Single(await bucket.LinesAsync("topics/orders/partition=0/orders+0+0000000000.json.gz"));
        Assert.True(
            JsonNode.DeepEquals(
                JsonNode.Parse("""
                    {"id":7,"size":-3,"name":"Ada","score":1.5,"active":true,"picture":"AQI=","balance":12.50,"born":7338,"seen":1777636800000,"home":{"city":"London","zip":null},
                     "tags":["a",null],"others":[{"city":"Paris","zip":1},{"city":"Rome","zip":null}],"limits":{"day":5}}
                    """),
                JsonNode.Parse(line)),
            line);
    }

    [SkippableFact]
    public async Task Byte_arrays_are_written_unchanged()
    {
        using var bucket = await stores.CreateBucketAsync();
        await using var sink = await TestSink.StartAsync(
            bucket,
            ("flush.size", "2"),
            ("format.class", "io.confluent.connect.s3.format.bytearray.ByteArrayFormat"),
            ("format.bytearray.separator", " "));
        await sink.PutAsync(
            Records.Of(0, Schema.Bytes, new byte[] { 0, 255 }),
            Records.Plain(1),
            Records.Of(2, Schema.Bytes, new byte[] { 7 }));
        Assert.Equal([0, 255, 32, 7, 32], await bucket.ReadAsync("topics/orders/partition=0/orders+0+0000000000.bin"));
        Assert.Contains("ByteArrayConverter", Assert.Single(sink.Rejected).Cause, StringComparison.Ordinal);
    }

    [SkippableFact]
    public async Task Keys_and_headers_are_written_to_separate_objects()
    {
        using var bucket = await stores.CreateBucketAsync();
        await using var sink = await TestSink.StartAsync(
            bucket,
            ("flush.size", "3"),
            ("store.kafka.keys", "true"),
            ("store.kafka.headers", "true"),
            ("headers.format.class", "io.confluent.connect.s3.format.json.JsonFormat"),
            ("behavior.on.null.values", "write"));
        await sink.PutAsync(
            Records.Plain(0) with { Headers = [new Milena.Connect.Api.Header("source", null, "web")] },
            Records.Plain(1),
            Records.Of(2, null, null));
        Assert.Equal(
            [
                "topics/orders/partition=0/orders+0+0000000000.headers.json",
                "topics/orders/partition=0/orders+0+0000000000.json",
                "topics/orders/partition=0/orders+0+0000000000.keys.avro",
                "topics/orders/tombstone/orders+0+0000000002.headers.json",
                "topics/orders/tombstone/orders+0+0000000002.keys.avro",
            ],
            await bucket.KeysAsync());
        Assert.Equal(
            ["key-0", "key-1"],
            ReadAvro(await bucket.ReadAsync("topics/orders/partition=0/orders+0+0000000000.keys.avro")));
        Assert.Equal(
            ["key-2"], ReadAvro(await bucket.ReadAsync("topics/orders/tombstone/orders+0+0000000002.keys.avro")));
        Assert.Equal(
            ["{\"headers\":[{\"key\":\"source\",\"value\":\"web\"}]}", "{\"headers\":[]}"],
            await bucket.LinesAsync("topics/orders/partition=0/orders+0+0000000000.headers.json"));
    }

    private static Struct CreateFullCustomer() => new(Customer)
    {
        ["id"] = 7L,
        ["size"] = (sbyte)-3,
        ["name"] = "Ada",
        ["score"] = 1.5,
        ["active"] = true,
        ["picture"] = new byte[] { 1, 2 },
        ["balance"] = (BigDecimal)12.50m,
        ["born"] = new DateOnly(1990, 2, 3),
        ["seen"] = Records.Noon.UtcDateTime,
        ["home"] = new Struct(Address) { ["city"] = "London" },
        ["tags"] = new List<object?> { "a", null },
        ["others"] = new List<object?>
        {
            new Struct(Address) { ["city"] = "Paris", ["zip"] = 1 },
            new Struct(Address) { ["city"] = "Rome" },
        },
        ["limits"] = new Dictionary<object, object?> { ["day"] = 5 },
    };

    private static Struct CreateSparseCustomer() => new(Customer)
    {
        ["id"] = 8L,
        ["size"] = (sbyte)0,
        ["score"] = 0.0,
        ["active"] = false,
        ["balance"] = (BigDecimal)0.00m,
        ["seen"] = Records.Noon.UtcDateTime,
        ["others"] = new List<object?>(),
        ["limits"] = new Dictionary<object, object?>(),
    };

    private static List<object> ReadAvro(byte[] bytes)
    {
        Codec.RegisterResolver(name => name == "snappy" ? new SnappyCodec() : null);
        using var reader = DataFileReader<object>.OpenReader(new MemoryStream(bytes));
        return [.. reader.NextEntries];
    }

    private static async Task<IReadOnlyList<IReadOnlyDictionary<string, object?>>> ReadParquetAsync(byte[] bytes)
    {
        var result = await ParquetSerializer.DeserializeUntypedAsync(new MemoryStream(bytes));
        return [.. result.Data.Select(row => row.ToDictionary(pair => pair.Key, pair => (object?)pair.Value))];
    }

    /// <summary>A Snappy decoder for Avro. Apache ships its own in a separate package.</summary>
    private sealed class SnappyCodec : Codec
    {
        public override byte[] Compress(byte[] uncompressedData) => throw new NotSupportedException();

        public override void Compress(MemoryStream inputStream, MemoryStream outputStream) =>
            throw new NotSupportedException();

        public override byte[] Decompress(byte[] compressedData, int blockLength)
        {
            var data = Snappy.DecompressToArray(compressedData.AsSpan(0, blockLength - sizeof(uint)));
            Assert.Equal(
                Crc32.HashToUInt32(data),
                BinaryPrimitives.ReadUInt32BigEndian(compressedData.AsSpan(blockLength - sizeof(uint))));
            return data;
        }

        public override string GetName() => "snappy";

        public override bool Equals(object? other) => other is SnappyCodec;

        public override int GetHashCode() => 1;
    }
}
