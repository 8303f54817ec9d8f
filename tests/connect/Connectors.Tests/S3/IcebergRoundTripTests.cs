using System.Text;
using System.Text.Json.Nodes;
using Milena.Connect.Api;
using Milena.Connectors.S3;
using Milena.Connectors.S3.Iceberg;
using Milena.Connectors.Tests.Jdbc;
using Milena.ObjectStorage;
using Milena.Support;
using Parquet;

namespace Milena.Connectors.Tests.S3;

/// <summary>
/// Checks that a record with unusual names and values is either rejected or read back unchanged by every reader.
/// </summary>
[Collection(TestStores.Name)]
[Trait("Set", "Full")]
public sealed class IcebergRoundTripTests(TestStores stores)
{
    [Fact]
    public async Task Data_files_match_the_records_and_field_ids_and_column_names_are_unique()
    {
        foreach (var seed in TestProfile.Seeds(2, 40))
        {
            var store = await stores.CreateAsync(new GcsMock());
            using var bucket = store.Open("");
            // This test reads with the source connector's Parquet reader, which doesn't support microseconds.
            var expected = await WriteAsync(store, seed, 40, hasTimes: false);
            var table = new IcebergReader(bucket);
            var rows = new List<string>();
            var columns = ColumnsOf((await table.MetadataAsync())["schemas"]!.AsArray()[^1]!, []).ToList();
            Assert.Distinct(columns.Select(column => string.Join('.', column.Path).ToLowerInvariant()));
            Assert.DoesNotContain(columns, column => column.Path[^1] is "" or "cut\ufffd" || column.Path is ["$path"]);

            foreach (var (file, _) in await table.FilesAsync())
            {
                await using var reader = await ParquetReader.CreateAsync(new MemoryStream(file));
                var elements = new Queue<Parquet.Meta.SchemaElement>(reader.Metadata!.Schema);
                CheckIds(
                    elements.Dequeue().NumChildren,
                    [],
                    elements,
                    columns.ToDictionary(column => column.Id, column => column.Path));
                rows.AddRange(
                    await ParquetValues.ReadAsync(new MemoryStream(file))
                        .Select(row => RowCells.Of(row.Value))
                        .ToListAsync());
            }

            AssertRows(expected, rows, $"Seed {seed}");
        }
    }

    [SkippableFact]
    public async Task Trino_and_pyiceberg_read_all_records_even_if_an_older_file_lacks_field_ids()
    {
        Skip.IfNot(TrinoServer.IsInstalled && ObjectServer.IsMinio, ServerProcess.Missing("Trino with MinIO"));
        // A Hive metastore takes only plain names for nested fields, so the catalog is in a database.
        using var database = new PostgreSqlServer();
        var url = $"jdbc:postgresql://127.0.0.1:{database.Port}/postgres?user=postgres";
        new TestDatabase("postgresql", $"{url}&connectTimeout={Wait.Timeout.TotalSeconds}").Run("""
            CREATE TABLE iceberg_namespace_properties (catalog_name text, namespace text, property_key text, property_value text);
            CREATE TABLE iceberg_tables (
                catalog_name text, table_namespace text, table_name text, metadata_location text, previous_metadata_location text)
            """);
        using var trino = await IcebergReader.StartTrinoAsync(await stores.CreateAsync(TestStores.Amazon), $"""
            iceberg.catalog.type=jdbc
            iceberg.jdbc-catalog.catalog-name=tests
            iceberg.jdbc-catalog.driver-class=org.postgresql.Driver
            iceberg.jdbc-catalog.connection-url={url}
            iceberg.jdbc-catalog.default-warehouse-dir=s3://unused
            """);
        foreach (var seed in TestProfile.Seeds(2, 6))
        {
            var store = await stores.CreateAsync(TestStores.Amazon);
            using var bucket = store.Open("");
            List<string> expected = seed > 2 ? [await AddFileWithoutIdsAsync(store, bucket)] : [];
            expected.AddRange(await WriteAsync(store, seed, 120, hasTimes: true));
            var table = new IcebergReader(bucket);
            var schema = (await table.MetadataAsync())["schemas"]!.AsArray()[^1]!;

            await trino.QueryAsync(
                $"CALL iceberg.system.register_table('lake', 't{seed}', '{bucket.Address}/iceberg/orders')");

            AssertRows(
                expected,
                (await trino.QueryAsync($"SELECT * FROM iceberg.lake.t{seed}")).Select(Parse),
                $"Trino, seed {seed}");
            AssertRows(expected, (await table.ScanAsync()).Select(Parse), $"pyiceberg, seed {seed}");

            string Parse(string row) => RowCells.Of(RowCells.Parse(schema, JsonNode.Parse(row)));
        }
    }

    [Fact]
    public async Task A_table_with_an_unreadable_column_is_reported_and_still_accepts_rows()
    {
        var store = await stores.CreateAsync(new GcsMock());
        using var bucket = store.Open("");
        await using (var first = await StartAsync(store, 1))
        {
            await first.PutAsync(Records.Plain(0, ("a_b", 1L), ("a", Nest("b", 1))));
        }

        var metadata = (await new IcebergReader(bucket).MetadataAsync())
            .ToJsonString()
            .Replace("a_b", "a.b", StringComparison.Ordinal);
        await bucket.PutAsync(
            "iceberg/orders/metadata/v2.metadata.json", new MemoryStream(Encoding.UTF8.GetBytes(metadata)), default);
        await using var sink = await StartAsync(store, 1);

        await sink.PutAsync(Records.Plain(1, ("a.b", 2L), ("a", Nest("b", 1)), ("new", true)));

        Assert.Contains("'b' in 'a' has the same full name as the column 'a.b'", sink.Reported["table orders"]);
        Assert.Equal([0, 1], await new IcebergReader(bucket).IdsAsync());
    }

    [Fact]
    public async Task Null_fields_of_a_first_object_and_deep_values_do_not_stop_the_task()
    {
        var store = await stores.CreateAsync(new GcsMock());
        await using var sink = await StartAsync(store, 1);

        await sink.PutAsync(
            Records.Of(0, null, new Dictionary<object, object?> { ["a"] = null, ["A"] = null }),
            Records.Plain(1, ("deep", Nest("x", ColumnNames.MaxDepth))),
            Records.Plain(2, ("deep", Nest("x", ColumnNames.MaxDepth - 1))));

        Assert.Equal([0, 1], sink.Rejected.Select(rejected => rejected.Offset));
        using var bucket = store.Open("");
        Assert.Equal([2], await new IcebergReader(bucket).IdsAsync());
    }

    private static object Nest(string name, int levels) =>
        levels == 0 ? 1L : new Dictionary<object, object?> { [name] = Nest(name, levels - 1) };

    private static void AssertRows(List<string> expected, IEnumerable<string> read, string reader)
    {
        var rows = read.ToList();
        Assert.True(
            expected.Order(StringComparer.Ordinal).SequenceEqual(rows.Order(StringComparer.Ordinal)),
            $"{reader}: {rows.Count} of {expected.Count} rows.\nMissing: {expected.Except(rows).Min()}\nFound: {rows.Except(expected).Min()}");
    }

    private static IEnumerable<(int Id, string[] Path)> ColumnsOf(JsonNode type, string[] path)
    {
        string[] parts = ["element", "key", "value"];
        var children = type is not JsonObject ? []
            : type["fields"]?.AsArray()
                .Select(field => (Id: field!["id"], Name: (string)field["name"]!, Type: field["type"]))
                ?? parts.Select(part => (Id: type[$"{part}-id"], Name: part, Type: type[part]))
                    .Where(child => child.Id is not null);
        return children.SelectMany(
            child => ColumnsOf(child.Type!, [.. path, child.Name]).Prepend(((int)child.Id!, [.. path, child.Name])));
    }

    private static void CheckIds(
        int? count, string[] path, Queue<Parquet.Meta.SchemaElement> elements, Dictionary<int, string[]> columns)
    {
        for (var i = 0; i < count; i++)
        {
            var element = elements.Dequeue();
            var isRepeated = element.RepetitionType == Parquet.Meta.FieldRepetitionType.REPEATED;
            string[] inner = isRepeated ? path : [.. path, element.Name];
            var pathInTable = element.FieldId is { } id ? columns[id] : null;
            Assert.Equal(isRepeated ? null : inner, pathInTable);
            CheckIds(element.NumChildren, inner, elements, columns);
        }
    }

    /// <summary>Two tasks take turns, so each adds columns that the other has not seen.</summary>
    /// <returns>The records that were not rejected.</returns>
    private static async Task<List<string>> WriteAsync(TestStore store, int seed, int count, bool hasTimes)
    {
        var random = new RandomRecords(seed, hasSchemas: seed % 2 == 0, hasTimes);
        var samples = Enumerable.Range(0, count).Select(id => random.Next(id % 2, id / 2, id)).ToList();
        var sinks = new[] { await StartAsync(store, 5), await StartAsync(store, 5) };
        var rejected = new Dictionary<int, string>();
        for (var id = 0; id < count + 2; id++)
        {
            var partition = id % 2;
            sinks[partition].Clock.Advance(TimeSpan.FromHours(id < count ? 0 : 1));
            List<SinkRecord> records = id < count ? [samples[id].Record] : [];
            while (await Record.ExceptionAsync(() => sinks[partition].PutAsync(records)) is { } failure)
            {
                // The other task has taken a name first. This one restarts from its committed offset, and then rejects
                // that record alone.
                Assert.StartsWith("Another task has changed the columns", failure.Message);
                var committed = await sinks[partition].CommitAsync(id / 2, partition);
                await StopAsync(partition, committed);
                sinks[partition] = await StartAsync(store, 1);
                records = [.. samples.Take(id + 1).Select(sample => sample.Record)];
                records.RemoveAll(record => record.Origin.Partition != partition || record.Origin.Offset < committed);
            }
        }

        await StopAsync(0, count);
        await StopAsync(1, count);
        Assert.All(
            rejected, rejection => Assert.True(samples[rejection.Key].IsRisky, $"Seed {seed}: {rejection.Value}"));
        return
        [
            .. samples.Where((_, id) => !rejected.ContainsKey(id)).Select(sample => RowCells.Of(sample.Record.Value)),
        ];

        async Task StopAsync(int partition, long committed)
        {
            foreach (var (offset, cause) in sinks[partition].Rejected.Where(rejection => rejection.Offset < committed))
            {
                rejected[(2 * (int)offset) + partition] = cause;
            }

            await sinks[partition].DisposeAsync();
        }
    }

    /// <summary>Creates the table with a data file that has no field IDs, as earlier releases did.</summary>
    private static async Task<string> AddFileWithoutIdsAsync(TestStore store, Bucket bucket)
    {
        var inner = Schema.OfStruct(null, new Field("Old", Schema.OfArray(Schema.Int64)));
        var schema = Schema.OfStruct(null, new Field("id", Schema.Int64), new Field("earlier", inner));
        var value = new Struct(schema)
        {
            ["id"] = -1L,
            ["earlier"] = new Struct(inner) { ["Old"] = new List<object?> { 7L } },
        };
        await using var plain = await TestSink.StartUncheckedAsync(
            store.Configure(store.Sink, ("format.class", "ParquetFormat"), ("flush.size", "1")), store.Kind);
        await plain.PutAsync(Records.Of(0, schema, value));
        var file = Assert.Single(await bucket.ListAsync("topics/", () => { }, default));
        var table = new IcebergTable(new TableFolder(bucket, "iceberg/orders", 100));
        await table.LoadAsync(default);
        await table.AddColumnsAsync([schema], default);
        await table.CommitAsync(
            [new DataFile(file.Name, 1, file.Size)], new SinkPartition("orders", 2), null, new Mark(1, 0, ""), default);
        return RowCells.Of(value);
    }

    private static Task<TestSink> StartAsync(TestStore store, int flushSize) => TestSink.StartUncheckedAsync(
        store.Configure(
            store.Sink,
            ("format.class", "ParquetFormat"),
            ("milena.iceberg.enabled", "true"),
            ("flush.size", $"{flushSize}"),
            ("rotate.schedule.interval.ms", "60000")),
        store.Kind);
}
