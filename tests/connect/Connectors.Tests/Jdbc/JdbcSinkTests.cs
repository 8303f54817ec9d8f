using Milena.Connect.Api;

namespace Milena.Connectors.Tests.Jdbc;

[Collection(DatabaseServers.Name)]
[Trait("Set", "Full")]
public class JdbcSinkTests(DatabaseServers servers)
{
    private static readonly Schema Sale = Schema.OfStruct(
        "sale", new Field("id", Schema.Int64), new Field("name", Schema.String.Optional()));

    [SkippableTheory]
    [InlineData(null, "123.45")]
    [InlineData("CREATE TABLE sales (price TEXT)", """{"scale":2,"value":"MDk="}""")]
    public async Task A_variable_scale_decimal_is_written_as_digits_to_a_new_SQLite_column_and_as_JSON_to_an_existing_one(
        string? table, string expected)
    {
        var database = servers.Create("sqlite");
        database.Run(table is null ? [] : [table]);
        var number = Schema.OfStruct(
            "io.debezium.data.VariableScaleDecimal",
            new Field("scale", Schema.Int32),
            new Field("value", Schema.Bytes));
        var sale = Schema.OfStruct("sale", new Field("price", number));
        var value = new Struct(sale)
        {
            ["price"] = new Struct(number) { ["scale"] = 2, ["value"] = new byte[] { 0x30, 0x39 } },
        };
        await using var sink = await TestSink.StartAsync(database, ("auto.create", "true"));

        await sink.PutAsync(new SinkRecord(new RecordOrigin("sales", 0, 0), null, null, sale, value));

        Assert.Equal([$"{expected},text"], database.Query("SELECT price, typeof(price) FROM sales"));
    }

    [SkippableTheory]
    [InlineData("mariadb")]
    [InlineData("mysql")]
    [InlineData("postgresql")]
    [InlineData("sqlite")]
    public async Task A_tombstone_is_accepted_before_the_table_exists(string kind)
    {
        var database = servers.Create(kind);
        await using var sink = await TestSink.StartAsync(
            database,
            ("insert.mode", "upsert"),
            ("pk.mode", "record_key"),
            ("pk.fields", "id"),
            ("delete.enabled", "true"),
            ("auto.create", "true"));

        await sink.PutAsync(Tombstone(0, 1));
        await sink.PutAsync(Tombstone(1, 2), Record(2, 2, "two"));

        Assert.Equal(["2,two"], database.Query("SELECT id, name FROM sales"));
    }

    [SkippableTheory]
    [InlineData("mariadb")]
    [InlineData("mysql")]
    [InlineData("postgresql")]
    [InlineData("sqlite")]
    public async Task Rows_are_replaced_and_deleted_by_their_keys_in_the_order_of_the_records(string kind)
    {
        var database = servers.Create(kind);
        await using var sink = await TestSink.StartAsync(
            database,
            ("insert.mode", "upsert"),
            ("pk.mode", "record_key"),
            ("pk.fields", "id"),
            ("delete.enabled", "true"),
            ("auto.create", "true"));

        await sink.PutAsync(
            Record(0, 1, "one"), Record(1, 2, "two"), Record(2, 1, "ONE"), Tombstone(3, 2), Record(4, 3, null),
            Tombstone(5, 4),
            Record(6, 4, "four"));

        Assert.Empty(sink.Rejected);
        Assert.Equal(["1,ONE", "3,null", "4,four"], database.Query("SELECT id, name FROM sales ORDER BY id"));
    }

    [SkippableTheory]
    [InlineData("mariadb")]
    [InlineData("mysql")]
    [InlineData("postgresql")]
    [InlineData("sqlite")]
    public async Task A_bad_record_is_rejected_and_the_others_are_written(string kind)
    {
        var database = servers.Create(kind);
        database.Run("CREATE TABLE sales (id INT PRIMARY KEY, name VARCHAR(20) NOT NULL)");
        await using var sink = await TestSink.StartAsync(database);

        // Record 7 has a duplicate key, and record 13 violates NOT NULL.
        await sink.PutAsync([.. Enumerable.Range(0, 20).Select(offset =>
        {
            var id = offset == 7 ? 6 : offset;
            var name = offset == 13 ? null : "x";
            return Record(offset, id, name);
        })]);

        Assert.Equal([7, 13], sink.Rejected.Select(entry => entry.Offset));
        Assert.Equal("18", Assert.Single(database.Query("SELECT count(*) FROM sales")));
    }

    [SkippableTheory]
    [InlineData("mariadb")]
    [InlineData("mysql")]
    [InlineData("postgresql")]
    [InlineData("sqlite")]
    public async Task The_whole_batch_is_rolled_back_when_a_bad_record_fails_the_task(string kind)
    {
        // The worker commits no offset after the failure, so the next task receives the whole batch again.
        var database = servers.Create(kind);
        database.Run("CREATE TABLE sales (id INT, name VARCHAR(20) NOT NULL)");
        await using var sink = await TestSink.StartAsync(database);
        sink.EndsOnErrors = true;

        await Assert.ThrowsAsync<ConnectException>(
            () => sink.PutAsync(Record(0, 0, "a"), Record(1, 1, null), Record(2, 2, "c")));
        await Assert.ThrowsAsync<ConnectException>(() => sink.PutAsync(Record(0, 0, "a"), Tombstone(1, 1)));

        Assert.Equal(["0"], database.Query("SELECT count(*) FROM sales"));
    }

    [SkippableTheory]
    [InlineData("mariadb")]
    [InlineData("mysql")]
    [InlineData("postgresql")]
    [InlineData("sqlite")]
    public async Task Nothing_is_written_twice_when_offsets_are_kept_with_the_rows(string kind)
    {
        var database = servers.Create(kind);
        (string, string)[] settings = [("auto.create", "true"), ("milena.exactly.once", "true")];
        await using (var sink = await TestSink.StartAsync(database, settings))
        {
            Assert.Null(sink.SoughtOffset);
            await sink.PutAsync(Record(10, 1, "a"), Record(11, 2, "b"));
        }

        // The second task does not know of the first task's commit, and gets the same records again.
        await using var second = await TestSink.StartAsync(database, settings);
        Assert.Equal(12, second.SoughtOffset);
        await using var third = await TestSink.StartAsync(database, settings);
        await second.PutAsync(Record(10, 1, "a"), Record(11, 2, "b"), Record(12, 3, "c"));

        // Both tasks believe that they own the partition. The later one must retry, and then skips the written rows.
        SinkRecord[] late = [Record(12, 3, "c"), Record(13, 4, "d")];
        await Assert.ThrowsAsync<RetriableException>(() => third.PutAsync(late));
        await third.PutAsync(late);

        Assert.Equal(["1", "2", "3", "4"], database.Query("SELECT id FROM sales ORDER BY id"));
        Assert.Equal(
            "shop,sales,0,14",
            Assert.Single(database.Query("SELECT connector, topic, partition_id, next_offset FROM milena_offsets")));
    }

    [SkippableTheory]
    [InlineData("mariadb")]
    [InlineData("mysql")]
    [InlineData("postgresql")]
    [InlineData("sqlite")]
    public async Task Values_of_all_types_round_trip(string kind)
    {
        var schema = Schema.OfStruct(
            "all",
            new Field("Id", Schema.Int32),
            new Field("tiny", Schema.Int8),
            new Field("yes", Schema.Boolean),
            new Field("part", Schema.Float64),
            new Field("number", LogicalTypes.DecimalSchema(12)),
            new Field("data", Schema.Bytes),
            new Field("day", LogicalTypes.DateSchema),
            new Field("hour", LogicalTypes.TimeSchema),
            new Field("born", LogicalTypes.TimestampSchema),
            new Field("tags", Schema.OfArray(Schema.String.Optional())),
            new Field("gone", Schema.Bytes.Optional()));
        var value = new Struct(schema)
        {
            ["Id"] = 1,
            ["tiny"] = (sbyte)-3,
            ["yes"] = true,
            ["part"] = 0.1,
            ["number"] = BigDecimal.Parse("1234567890123456789012345678.901234567891"),
            ["data"] = new byte[] { 0, 0xff },
            ["day"] = new DateOnly(2024, 2, 29),
            ["hour"] = new TimeOnly(23, 59, 58),
            ["born"] = new DateTime(2024, 7, 1, 10, 0, 0, 123, DateTimeKind.Utc),
            ["tags"] = new object?[] { "Ærø", null },
        };
        var database = servers.Create(kind);
        await using var sink = await TestSink.StartAsync(
            database,
            ("auto.create", "true"),
            ("pk.mode", "record_value"),
            ("pk.fields", "Id"),
            ("db.timezone", "Europe/Oslo"));
        await sink.PutAsync(new SinkRecord(new RecordOrigin("sales", 0, 0), null, null, schema, value));
        Assert.Empty(sink.Rejected);

        await using var source =
            await new TestSource(database.Url, ("mode", "bulk"), ("db.timezone", "Europe/Oslo")).StartAsync();
        var read = (Struct)Assert.Single(await source.ReadAsync(1)).Value!;

        Assert.Equal("""["Ærø",null]""", read["tags"]);
        Assert.Equal([0, 0xff], (byte[])read["data"]!);
        Assert.Null(read["gone"]);
        Assert.Equal(0.1, read["part"]);
        Assert.Equal(
            BigDecimal.Parse("1234567890123456789012345678.901234567891"),
            BigDecimal.Parse(read["number"]!.ToString()!).WithScale(12));
        if (kind != "sqlite")
        {
            Assert.Equal([value["day"], value["hour"], value["born"]], [read["day"], read["hour"], read["born"]]);
        }
    }

    [SkippableTheory]
    [InlineData("mariadb")]
    [InlineData("mysql")]
    [InlineData("postgresql")]
    [InlineData("sqlite")]
    public async Task Missing_columns_are_added_only_with_auto_evolve(string kind)
    {
        var database = servers.Create(kind);
        database.Run("CREATE TABLE sales (id BIGINT)", "INSERT INTO sales VALUES (0)");
        await using (var withoutAutoEvolve = await TestSink.StartAsync(database))
        {
            await withoutAutoEvolve.PutAsync(Record(0, 1, "a"));
            Assert.Contains(
                "auto.evolve=true", Assert.Single(withoutAutoEvolve.Rejected).Cause, StringComparison.Ordinal);
        }

        await using var sink = await TestSink.StartAsync(database, ("auto.evolve", "true"));
        await sink.PutAsync(Record(0, 1, "a"));
        Assert.Equal(["0,null", "1,a"], database.Query("SELECT id, name FROM sales ORDER BY id"));
    }

    [SkippableTheory]
    [InlineData("mariadb")]
    [InlineData("mysql")]
    [InlineData("postgresql")]
    [InlineData("sqlite")]
    public async Task The_primary_key_can_be_the_Kafka_coordinates_or_value_fields(string kind)
    {
        var database = servers.Create(kind);
        await using (var coordinateSink = await TestSink.StartAsync(
            database,
            ("auto.create", "true"),
            ("pk.mode", "kafka"),
            ("insert.mode", "upsert"),
            ("table.name.format", "places_of_${topic}"),
            ("fields.whitelist", "name")))
        {
            await coordinateSink.PutAsync(Record(4, 1, "a"), Record(5, 1, "b"));
            Assert.Empty(coordinateSink.Rejected);
        }

        Assert.Equal(
            ["sales,0,4,a", "sales,0,5,b"], database.Query("SELECT * FROM places_of_sales ORDER BY __connect_offset"));

        database.Run(
            "CREATE TABLE sales (id BIGINT PRIMARY KEY, name VARCHAR(20))", "INSERT INTO sales VALUES (1, 'old')");
        await using var updateSink = await TestSink.StartAsync(
            database, ("pk.mode", "record_value"), ("pk.fields", "id"), ("insert.mode", "update"));
        await updateSink.PutAsync(Record(0, 1, "new"), Record(1, 2, "missing"));
        Assert.Equal(["1,new"], database.Query("SELECT id, name FROM sales"));
    }

    [SkippableTheory]
    [InlineData("mariadb")]
    [InlineData("mysql")]
    public async Task A_record_larger_than_the_servers_packet_limit_is_rejected(string kind)
    {
        // max_allowed_packet is 16 MiB. The 20 MiB record exceeds it, and the eight 3 MiB records do so only together.
        var database = servers.Create(kind);
        await using var sink = await TestSink.StartAsync(database, ("auto.create", "true"));

        await sink.PutAsync(
            [
                Record(0, 0, "a"),
                Record(1, 1, new string('x', 20 << 20)),
                .. Enumerable.Range(2, 8).Select(id => Record(id, id, new string('y', 3 << 20)))
            ]);

        Assert.Equal([1L], sink.Rejected.Select(entry => entry.Offset));
        Assert.Equal(["9"], database.Query("SELECT count(*) FROM sales"));
    }

    [SkippableFact]
    public async Task Schemaless_Json_can_be_written_to_a_table()
    {
        var database = servers.Create("postgresql");
        database.Run("CREATE TABLE sales (id BIGINT, price NUMERIC(10,2), doc JSONB)");
        await using var sink = await TestSink.StartAsync(database);

        await sink.PutAsync(
            new SinkRecord(
                new RecordOrigin("sales", 0, 0),
                null,
                null,
                null,
                new Dictionary<object, object?>
                {
                    ["id"] = 1L,
                    ["price"] = 2.5,
                    ["doc"] = new Dictionary<object, object?> { ["a"] = new object?[] { 1L } }
                }));

        Assert.Empty(sink.Rejected);
        Assert.Equal("""1,2.50,{"a": [1]}""", Assert.Single(database.Query("SELECT id, price, doc::text FROM sales")));
    }

    [SkippableFact]
    public async Task A_date_after_the_year_9999_in_a_list_is_formatted_as_a_date()
    {
        var database = servers.Create("sqlite");
        var schema = Schema.OfStruct("sale", new Field("days", Schema.OfArray(LogicalTypes.DateSchema)));
        var value = new Struct(schema) { ["days"] = new object?[] { new DateOnly(2026, 1, 2), 6_585_322 } };
        await using var sink = await TestSink.StartAsync(database, ("auto.create", "true"));

        await sink.PutAsync(new SinkRecord(new RecordOrigin("sales", 0, 0), null, null, schema, value));

        Assert.Equal("""["2026-01-02","+20000-01-01"]""", Assert.Single(database.Query("SELECT days FROM sales")));
    }

    [SkippableFact]
    public async Task A_database_outage_is_retriable_and_rejects_no_records()
    {
        var database = servers.Create("postgresql");
        await using var sink = await TestSink.StartAsync(database, ("auto.create", "true"));
        await sink.PutAsync(Record(0, 1, "a"));

        servers.StopPostgreSql();
        var outage = await Assert.ThrowsAsync<RetriableException>(() => sink.PutAsync(Record(1, 2, "b")));
        Assert.Contains("PostgreSQL at 127.0.0.1", outage.Message, StringComparison.Ordinal);
        servers.ResumePostgreSql();
        await sink.PutAsync(Record(1, 2, "b"));

        Assert.Empty(sink.Rejected);
        Assert.Null(sink.Reported["database"]);
        Assert.Equal(["1,a", "2,b"], database.Query("SELECT id, name FROM sales ORDER BY id"));
    }

    private static SinkRecord Record(long offset, long id, string? name) =>
        new(new RecordOrigin("sales", 0, offset), Schema.Int64, id, Sale, new Struct(Sale)
        {
            ["id"] = id,
            ["name"] = name,
        });

    private static SinkRecord Tombstone(long offset, long id) =>
        new(new RecordOrigin("sales", 0, offset), Schema.Int64, id, null, null);
}
