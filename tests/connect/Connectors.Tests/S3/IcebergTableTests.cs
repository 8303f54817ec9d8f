using System.Text;
using Milena.Connect.Api;
using Milena.Connectors.S3.Iceberg;
using Milena.ObjectStorage;
using Milena.Support;

namespace Milena.Connectors.Tests.S3;

[Collection(TestStores.Name)]
[Trait("Set", "Full")]
public sealed class IcebergTableTests(TestStores stores) : IAsyncLifetime
{
    private readonly GcsMock _mock = new();
    private TestStore _store = null!;
    private Bucket _bucket = null!;

    private IcebergReader Table => new(_bucket);

    public async Task InitializeAsync() => UseStore(await stores.CreateAsync(_mock));

    public Task DisposeAsync()
    {
        _bucket.Dispose();
        return Task.CompletedTask;
    }

    [SkippableTheory]
    [MemberData(nameof(TestStores.All), MemberType = typeof(TestStores))]
    public async Task Replaying_records_with_a_different_flush_size_adds_no_duplicates(string store)
    {
        Skip.IfNot(store == TestStores.Google || TestProfile.IsNightly, "it starts a server; PROFILE=nightly has it");
        UseStore(await stores.CreateAsync(store));
        await using (var first = await StartAsync(3))
        {
            await first.PutAsync(Records.Range(0, 7));
            Assert.Equal(6, await first.CommitAsync(7));
            Assert.Equal(store == TestStores.Amazon && !ObjectServer.IsMinio, first.Reported.ContainsKey("iceberg"));
        }

        await using var second = await StartAsync(4);
        await second.PutAsync(Records.Range(0, 5));
        Assert.Contains("before the offset 6 are skipped", second.Reported["table orders orders-0"]);
        await second.PutAsync(Records.Range(5, 5));

        Assert.Equal(Ids(10), await Table.IdsAsync());
    }

    /// <summary>
    /// The store applies a write, but the task sees an error. The task is then either replaced or retried.
    /// </summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_lost_response_to_any_write_for_two_tables_causes_no_loss_or_duplicates(bool dies)
    {
        // 16 writes follow the store probe: 3 per table for its columns (manifest list, version, hint), 2 data files,
        // and 4 per table for the commit (manifest, manifest list, version, hint).
        foreach (var lost in TestProfile.IsNightly ? Enumerable.Range(1, 16) : [2, 11])
        {
            var folder = ("milena.iceberg.dir", $"{lost}/iceberg");
            var writes = -2;
            var records = Records.Range(0, 4)
                .Select((record, at) => record with { Topic = at % 2 == 0 ? "even" : "odd" })
                .ToList();
            await using var first = await StartAsync(4, folder, ("topics.dir", $"{lost}/topics"));
            _mock.AfterRequest = request =>
            {
                if (request.Method != "POST")
                {
                    return null;
                }

                writes++;
                return writes == lost ? GcsMock.Error(400, "Lost.") : null;
            };
            await Assert.ThrowsAnyAsync<ConnectException>(() => first.PutAsync(records));
            Assert.Equal(0, await first.CommitAsync(4));

            await using var second = await StartAsync(1, folder, ("topics.dir", $"{lost}/topics"));
            await (dies ? second : first).PutAsync(records);

            using var bucket = _store.Open($"{lost}/");
            Assert.Equal([0, 2], await new IcebergReader(bucket, "even").IdsAsync());
            Assert.Equal([1, 3], await new IcebergReader(bucket, "odd").IdsAsync());
        }
    }

    [SkippableTheory]
    [InlineData(TestStores.Amazon)]
    [InlineData(TestStores.Google)]
    public async Task Tasks_that_commit_at_the_same_time_lose_nothing(string store)
    {
        Skip.If(store == TestStores.Amazon && !ObjectServer.IsMinio, ServerProcess.Missing("MinIO"));
        UseStore(await stores.CreateAsync(store));
        await Task.WhenAll(Enumerable.Range(0, 3).Select(partition => Task.Run(async () =>
        {
            await using var sink = await StartAsync(2, ("tasks.max", "3"));
            await sink.PutAsync(RecordsOf(partition, 8));
        })));

        Assert.Equal(Ids(24), await Table.IdsAsync());
        // 2 files for the columns (version, manifest list), 3 for each of the 12 commits (also a manifest), and the
        // version hint.
        Assert.Equal(2 + (12 * 3) + 1, (await _bucket.ListAsync("iceberg/", () => { }, default)).Count);
    }

    [Fact]
    public async Task The_slower_of_two_tasks_writing_the_same_partition_fails()
    {
        await using var replaced = await StartAsync(5);
        await using var owner = await StartAsync(2);
        await replaced.PutAsync(Records.Range(0, 4));
        await owner.PutAsync(Records.Range(0, 2));

        var failure = await Assert.ThrowsAsync<ConnectException>(() => replaced.PutAsync(Records.Plain(4)));

        Assert.StartsWith("Another task has written", failure.Message);
        await owner.PutAsync(Records.Range(2, 4));
        Assert.Equal(Ids(6), await Table.IdsAsync());
    }

    [Fact]
    public async Task Records_of_a_topic_that_was_created_again_are_added()
    {
        await using var first = await StartAsync(3);
        await first.PutAsync(Records.Range(0, 3));
        await using var second = await StartAsync(2);

        await second.PutAsync(
            Records.Of(0, null, Records.Plain(3).Value, Records.Noon.AddDays(1)),
            Records.Of(1, null, Records.Plain(4).Value, Records.Noon));

        Assert.Equal(Ids(5), await Table.IdsAsync());
    }

    [Fact]
    public async Task Columns_are_inferred_from_schemaless_values_and_conflicting_records_are_rejected()
    {
        await using var sink =
            await StartAsync(2, ("partitioner.class", "FieldPartitioner"), ("partition.field.name", "id"));

        await sink.PutAsync(
            Records.Plain(0, ("price", 1L), ("later", null)),
            Records.Plain(1, ("price", 1.5)),
            Records.Plain(2, ("price", 2L), ("later", 7L)),
            Records.Plain(3, ("price", "free")),
            Records.Plain(4, ("PRICE", 1L)),
            Records.Plain(5),
            Records.Plain(6, ("later", 7.5)),
            Records.Plain(7),
            Records.Plain(8));

        Assert.Equal("id long, price double, later long", await Table.ColumnsAsync());
        Assert.Equal([3, 4, 6], sink.Rejected.Select(entry => entry.Offset));
        Assert.StartsWith("The field 'later' is double here, and long in the table.", sink.Rejected[^1].Cause);
        Assert.Equal([0, 1, 2, 5, 7, 8], await Table.IdsAsync());
    }

    [Fact]
    public async Task An_integer_is_never_rounded_to_fit_a_double_column()
    {
        // The smallest positive integer that a double can't represent exactly.
        const long Odd = (1L << 53) + 1;
        await using var sink = await StartAsync(3);

        await sink.PutAsync(
            Records.Plain(0, ("price", 1.5), ("serial", 1L)),
            Records.Plain(1, ("price", Odd)),
            Records.Plain(2, ("serial", Odd)),
            Records.Plain(3, ("serial", 0.5)),
            Records.Plain(4, ("serial", 2L)),
            Records.Plain(5, ("price", Odd)),
            Records.Plain(6, ("price", Odd - 1)),
            Records.Plain(7, ("serial", long.MaxValue)),
            Records.Plain(8));

        Assert.Equal([1, 3, 5], sink.Rejected.Select(entry => entry.Offset));
        Assert.Equal("id long, price double, serial long", await Table.ColumnsAsync());
        Assert.Equal([0, 2, 4, 6, 7, 8], await Table.IdsAsync());
    }

    [Fact]
    public async Task URL_delimiters_in_partition_values_are_escaped()
    {
        await using var sink =
            await StartAsync(1, ("partitioner.class", "FieldPartitioner"), ("partition.field.name", "tag"));

        await sink.PutAsync(Records.Plain(0, ("tag", @"#a?b\c")));

        Assert.Contains(
            "/tag=%23a%3Fb%5Cc/", Assert.Single(await _bucket.ListAsync("topics/", () => { }, default)).Name);
        Assert.Equal([0], await Table.IdsAsync());
    }

    [SkippableFact]
    public async Task Manifests_are_merged_and_the_files_of_old_versions_are_deleted()
    {
        Skip.IfNot(TestProfile.IsNightly, "it makes many commits; PROFILE=nightly has it");
        const int Kept = 3, Commits = IcebergTable.ManifestMergeThreshold + Kept + 1;
        await using var sink = await StartAsync(1, ("milena.iceberg.dir", "first"));
        await sink.PutAsync(Records.Plain(0));
        var stored = Assert.Single(await _bucket.ListAsync("topics/", () => { }, default));
        var table = new IcebergTable(new TableFolder(_bucket, "iceberg/orders", Kept));
        var file = new DataFile(stored.Name, 1, stored.Size);

        foreach (var at in Enumerable.Range(0, Commits))
        {
            await table.CommitAsync(
                [file], TestSink.Partition, at == 0 ? null : new Mark(at, 0, ""), new Mark(at + 1, 0, ""), default);
        }

        Assert.Equal(Commits, (await Table.IdsAsync()).Count);
        Assert.Equal(Kept + 1, (await Table.ManifestsAsync(^1)).Count);
        Assert.Equal((2 * Kept) + Kept + 1 + 1, (await _bucket.ListAsync("iceberg/", () => { }, default)).Count);
    }

    [Fact]
    public async Task Externally_modified_tables_and_non_Parquet_formats_are_rejected()
    {
        await using var sink = await StartAsync(1);
        await sink.PutAsync(Records.Plain(0));
        var copy = Encoding.UTF8.GetBytes((await Table.MetadataAsync()).ToJsonString());
        await _bucket.PutAsync("iceberg/orders/metadata/v3.metadata.json", new MemoryStream(copy), default);

        Assert.StartsWith(
            "Another program",
            (await Assert.ThrowsAsync<ConnectException>(() => sink.PutAsync(Records.Plain(1)))).Message);
        Assert.Single(
            await _store.Sink.FindProblemsAsync(
                _store.Configure(_store.Sink, ("milena.iceberg.enabled", "true")), default));
    }

    [Fact]
    public async Task Several_tasks_are_refused_where_the_store_ignores_conditions()
    {
        _mock.IgnoresConditions = true;
        await using var sink = await StartAsync(1, ("tasks.max", "2"));

        Assert.Contains(
            "tasks.max=1", (await Assert.ThrowsAsync<ConnectException>(() => sink.PutAsync(Records.Plain(0)))).Message);
    }

    [SkippableFact]
    public async Task Pyiceberg_and_DuckDB_read_every_type_through_changes_of_the_schema()
    {
        Skip.IfNot(TestProfile.IsNightly, "it starts Python; PROFILE=nightly has it");
        await WriteEveryTypeAsync();
        string[] rows =
        [
            """{"id":0,"part":0.5,"gone away":true,"raw":"A\\xFF","day":"1969-12-31","hour":"23:59:59.999","moment":"2026-05-01 12:00:00.001+00","""
                + """ "price":"-123456789012345678901234567890123456.78","items":[{"n":1,"s":null}],"tags":{"é":2},"city":null}"""[1..],
            """{"id":9223372036854775807,"part":0.1,"gone away":null,"raw":null,"day":null,"hour":null,"moment":null,"price":null,"""
                + """ "items":[{"n":-9223372036854775808,"s":"new"}],"tags":null,"city":"Tromsø"}"""[1..],
        ];
        const string Query = "SELECT * REPLACE (price::text AS price) FROM {0} WHERE id <> 1";
        Assert.Equal(
            [rows[0], rows[0], rows[1], rows[1]],
            await Table.QueryAsync(
                $"{Query.Replace("{0}", "t")} UNION ALL BY NAME {Query.Replace("{0}", "files")} ORDER BY id"));
    }

    [SkippableFact]
    public async Task Trino_reads_every_type_through_changes_of_the_schema_and_at_an_earlier_snapshot()
    {
        Skip.IfNot(TrinoServer.IsInstalled && ObjectServer.IsMinio, ServerProcess.Missing("Trino with MinIO"));
        UseStore(await stores.CreateAsync(TestStores.Amazon));
        await WriteEveryTypeAsync();
        using var trino = await IcebergReader.StartTrinoAsync(_store);

        await trino.QueryAsync(
            $"CALL iceberg.system.register_table('lake', 'orders', '{_bucket.Address}/iceberg/orders')");

        Assert.Equal(
            [
                """[0,0.5,true,"Qf8=","1969-12-31","23:59:59.999","2026-05-01 12:00:00.001 UTC","-123456789012345678901234567890123456.78","""
                    + """[[1,null]],{"\u00E9":2},null]""",
                "[1,null,null,null,null,null,null,null,null,null,null]",
                """[9223372036854775807,0.1,null,null,null,null,null,null,[[-9223372036854775808,"new"]],null,"Troms\u00F8"]""",
            ],
            await trino.QueryAsync("SELECT * FROM iceberg.lake.orders ORDER BY id"));
        Assert.Equal(
            ["[1]"],
            await trino.QueryAsync("SELECT count(*) FROM iceberg.lake.orders WHERE id > 1 AND city LIKE 'Tr%'"));
        Assert.Equal(
            ["[0]"],
            await trino.QueryAsync(
                "SELECT id FROM iceberg.lake.orders WHERE moment > TIMESTAMP '2026-05-01 12:00:00 UTC'"));
        var first = (await Table.MetadataAsync())["snapshots"]![1]!["snapshot-id"];
        var empty = (await Table.MetadataAsync())["snapshots"]![0]!["snapshot-id"];
        Assert.Empty(await trino.QueryAsync($"SELECT id FROM iceberg.lake.orders FOR VERSION AS OF {empty}"));
        Assert.Equal(["[0]"], await trino.QueryAsync($"SELECT id FROM iceberg.lake.orders FOR VERSION AS OF {first}"));
        Assert.Equal(["[3]"], await trino.QueryAsync("SELECT sum(record_count) FROM iceberg.lake.\"orders$files\""));
    }

    [SkippableFact]
    public async Task Pyiceberg_and_DuckDB_find_each_record_once_after_many_commits_of_tasks_that_die()
    {
        Skip.IfNot(TestProfile.IsNightly, "it starts Python; PROFILE=nightly has it");
        const int Each = 80, Tasks = 3;
        var chance = new Random(1);
        _mock.AfterRequest = _ => chance.Next(60) == 0 ? GcsMock.Error(400, "Lost.") : null;

        await Task.WhenAll(Enumerable.Range(0, Tasks).Select(partition => Task.Run(async () =>
        {
            var records = RecordsOf(partition, Each);
            for (var run = 0; ; run++)
            {
                // Odd runs use a different flush size, and may leave the last record unflushed.
                await using var sink =
                    await StartAsync(1 + (run % 2), ("tasks.max", $"{Tasks}"), ("milena.iceberg.kept.versions", "100"));
                var failure = await Record.ExceptionAsync(() => sink.PutAsync(records));
                if (failure is null && run % 2 == 0)
                {
                    return;
                }

                Assert.Contains("Lost.", failure?.Message ?? "Lost.");
            }
        })));

        _mock.AfterRequest = _ => null;
        Assert.Equal(TableVersion.MaxSnapshots, (await Table.MetadataAsync())["snapshots"]!.AsArray().Count);
        Assert.NotEmpty(await Table.ManifestsAsync(0));
        Assert.Equal(
            [$$"""{"rows":{{Each * Tasks}},"ids":{{Each * Tasks}}}"""],
            await Table.QueryAsync("SELECT COUNT(*) AS rows, COUNT(DISTINCT id) AS ids FROM t"));
    }

    private static IEnumerable<long> Ids(int count) => Enumerable.Range(0, count).Select(id => (long)id);

    /// <summary>Creates records for a partition, with IDs that are unique across partitions.</summary>
    private static List<SinkRecord> RecordsOf(int partition, int count) =>
    [
        .. Records.Range(partition * count, count)
            .Select(
                (record, offset) => new SinkRecord(
                    new RecordOrigin("orders", partition, offset), null, null, null, record.Value, Records.Noon))
    ];

    /// <summary>Three commits, whose schemas differ.</summary>
    private async Task WriteEveryTypeAsync()
    {
        var narrow = Schema.OfStruct("Item", new Field("n", Schema.Int16));
        var wide = Schema.OfStruct("Item", new Field("n", Schema.Int64), new Field("s", Schema.String));
        (string Name, Schema Schema, object Value)[] before =
        [
            ("id", Schema.Int32, 0),
            ("part", Schema.Float32, 0.5f),
            ("gone away", Schema.Boolean, true),
            ("raw", Schema.Bytes, new byte[] { 65, 255 }),
            ("day", LogicalTypes.DateSchema, new DateOnly(1969, 12, 31)),
            ("hour", LogicalTypes.TimeSchema, new TimeOnly(23, 59, 59, 999)),
            ("moment", LogicalTypes.TimestampSchema, Records.Noon.UtcDateTime.AddMilliseconds(1)),
            ("price", LogicalTypes.DecimalSchema(2), BigDecimal.Parse("-123456789012345678901234567890123456.78")),
            ("items", Schema.OfArray(narrow), new object?[] { new Struct(narrow) { ["n"] = (short)1 } }),
            ("tags", Schema.OfMap(Schema.String, Schema.Int32), new Dictionary<object, object?> { ["é"] = 2 }),
        ];
        (string Name, Schema Schema, object Value)[] after =
        [
            ("city", Schema.String, "Tromsø"), ("id", Schema.Int64, long.MaxValue), ("part", Schema.Float64, 0.1),
            ("items", Schema.OfArray(wide),
                new object?[] { new Struct(wide) { ["n"] = long.MinValue, ["s"] = "new" } }),
        ];
        await using var sink = await StartAsync(1);

        await sink.PutAsync(
            RecordOf(0, before),
            RecordOf(1, after),
            RecordOf(2, [("id", Schema.Int32, 1)]),
            RecordOf(3, [("id", Schema.String, "")]));

        Assert.Equal(3, Assert.Single(sink.Rejected).Offset);

        static SinkRecord RecordOf(long offset, (string Name, Schema Schema, object Value)[] fields)
        {
            var value =
                new Struct(Schema.OfStruct("Order", [.. fields.Select(field => new Field(field.Name, field.Schema))]));
            Array.ForEach(fields, field => value[field.Name] = field.Value);
            return Records.Of(offset, value.Schema, value);
        }
    }

    private void UseStore(TestStore store)
    {
        _bucket?.Dispose();
        _bucket = store.Open("");
        _store = store;
    }

    private Task<TestSink> StartAsync(int flushSize, params (string Name, string? Value)[] settings) =>
        TestSink.StartUncheckedAsync(
            _store.Configure(
                _store.Sink,
                [
                    ("format.class", "ParquetFormat"),
                    ("milena.iceberg.enabled", "true"),
                    ("flush.size", $"{flushSize}"),
                    .. settings,
                ]),
            _store.Kind);
}
