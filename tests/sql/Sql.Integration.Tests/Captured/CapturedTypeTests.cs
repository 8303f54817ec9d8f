namespace Milena.Sql.Integration.Tests.Captured;

/// <summary>Reads the types of a real PostgreSQL through the CDC source, with each converter.</summary>
[Trait("Set", "Full")]
[Collection(nameof(CaptureServers))]
public sealed class CapturedTypeTests(CaptureServers servers)
{
    private static readonly Dictionary<string, string> Converters = new()
    {
        ["plain"] = "org.apache.kafka.connect.json.JsonConverter",
        ["schemas"] = "org.apache.kafka.connect.json.JsonConverter",
        ["avro"] = "io.confluent.connect.avro.AvroConverter",
        ["json_sr"] = "io.confluent.connect.json.JsonSchemaConverter",
        ["protobuf"] = "io.confluent.connect.protobuf.ProtobufConverter",
    };

    [SkippableTheory]
    [InlineData("plain", "JSON", "FARE base64(2)")]
    [InlineData("schemas", "JSON", null)]
    [InlineData("avro", "AVRO", null)]
    [InlineData("json_sr", "JSON_SR", null)]
    [InlineData("protobuf", "PROTOBUF", "BEGAN microseconds")]
    public async Task A_stream_with_declared_columns_has_the_values_of_the_database(
        string converter, string format, string? assumed)
    {
        var table = $"declared_{converter}";
        await servers.Postgres.RunAsync($$"""
            CREATE TABLE {{table}} (id int PRIMARY KEY, fare numeric(8,2), tip numeric, began timestamp,
              seen timestamp(3), ended timestamptz, born date, due time, stops timestamp[]);
            INSERT INTO {{table}} VALUES
              (1, 12.34, 1.5, '2026-03-01 10:00', '2026-03-01 10:00:00.123', '2026-03-01 11:00:00.5+02', '2026-03-01',
                '10:20:30.4', '{2026-03-01 10:00}'),
              (2, -26588.24, -0.25, '1970-01-01 00:00:01', '1950-01-01', '0044-03-15 12:00Z', '1900-01-01', '00:00:01',
                '{1975-01-01}'),
              (3, 0.05, 100, 'infinity', '1999-12-31', 'infinity', '9999-12-31', '23:59:59', '{2001-01-01}')
            """);
        var topic = await CaptureAsync(table, converter, rowCount: 3, isUnwrapped: true);

        var created = await servers.Node.Sql.RunAsync($"""
            CREATE STREAM {table} (id INT, fare DECIMAL(8,2), tip DECIMAL(8,2), began TIMESTAMP, seen TIMESTAMP,
              ended TIMESTAMP, born DATE, due TIME, stops ARRAY<TIMESTAMP>)
            WITH (KAFKA_TOPIC='{topic}', VALUE_FORMAT='{format}')
            """);

        Assert.Equal(assumed is null ? 0 : 1, created.Warnings.Count);
        Assert.All(created.Warnings, warning => Assert.Contains(assumed!, warning, StringComparison.Ordinal));
        var query = $"SELECT id, fare, tip::numeric(8,2), began, seen, ended::timestamp, born, due, stops FROM {table}";
        var read = await servers.Node.Sql.RunAsync(query);
        Assert.Equal(await servers.Postgres.RunAsync(query), read.Rows);
        Assert.Contains(
            """[12.34,"2026-03-01T10:00:00.000"]""",
            await servers.Node.PostAsync("query", $"SELECT fare, began FROM {table} EMIT CHANGES LIMIT 1;"),
            StringComparison.Ordinal);
    }

    [SkippableTheory]
    [InlineData("schemas")]
    [InlineData("avro")]
    [InlineData("json_sr")]
    public async Task A_captured_table_has_the_types_and_values_of_the_database(string converter)
    {
        var table = $"exact_{converter}";
        await servers.Postgres.RunAsync($$"""
            CREATE TABLE {{table}} (id uuid, began timestamp, "inStock" boolean, big bigint, ratio real,
              weight float8, fare numeric(40,2), hundreds numeric(4,-2), tip numeric, ended timestamptz, born date,
              due time, lasts interval, doc jsonb, picture bytea, name text, tips numeric[], PRIMARY KEY (id, began));
            INSERT INTO {{table}} VALUES (gen_random_uuid(), '1969-12-31 23:59:59.999999', true, 9223372036854775807,
              0.1, 0.1, 12345678901234567890123456789012345678.90, 1200, 1.500, '2026-03-01 11:00:00.000001+02',
              '0044-03-15 BC', '24:00', '-1 year 2 days -03:04:05.6', '{"b": [1, 2.50], "a": null}', '\x00ff', 'Zoë',
              '{1.10,NULL}');
            INSERT INTO {{table}} (id, began, ended, born, due)
            VALUES (gen_random_uuid(), 'infinity', '-infinity', 'infinity', '00:00:00.000001')
            """);
        var topic = await CaptureAsync(table, converter, rowCount: 2, isUnwrapped: false);

        var created = await servers.Node.PostAsync(
            "ksql", $"CREATE TABLE {table} WITH (KAFKA_TOPIC='{topic}', FORMAT='CDC');");

        Assert.Contains("lacks table.sync=true", created, StringComparison.Ordinal);
        Assert.Contains("vanish with the retention", created, StringComparison.Ordinal);
        var types = $"SELECT column_name, data_type FROM information_schema.columns WHERE table_name = '{table}'";
        foreach (var query in new[] { $"SELECT * FROM {table}", types })
        {
            Assert.Equal(await servers.Postgres.RunAsync(query), (await servers.Node.Sql.RunAsync(query)).Rows);
        }

        Assert.Contains(
            "\"2026-03-01T09:00:00.000\"",
            await servers.Node.PostAsync("query", $"SELECT ended FROM {table};"),
            StringComparison.Ordinal);
    }

    [SkippableTheory]
    [InlineData("plain", "its value has no schema")]
    [InlineData("protobuf", "it is Protobuf")]
    public async Task A_captured_table_is_refused_if_its_records_lack_types(string converter, string cause)
    {
        var table = $"refused_{converter}";
        await servers.Postgres.RunAsync($"CREATE TABLE {table} (id int PRIMARY KEY); INSERT INTO {table} VALUES (1)");
        var topic = await CaptureAsync(table, converter, rowCount: 1, isUnwrapped: false);

        var refused = await servers.Node.Sql.TryRunAsync(
            $"CREATE TABLE {table} WITH (KAFKA_TOPIC='{topic}', FORMAT='CDC')");

        Assert.Contains(cause, refused.Error, StringComparison.Ordinal);
        Assert.Contains("table.sync=true", refused.Error, StringComparison.Ordinal);
    }

    /// <returns>The topic, once it has the rows.</returns>
    private async Task<string> CaptureAsync(string table, string converter, int rowCount, bool isUnwrapped)
    {
        var settings = servers.Postgres.CreateSettings(prefix: table, table);
        settings["snapshot.mode"] = "initial_only";
        settings["interval.handling.mode"] = "string";
        foreach (var part in new[] { "key", "value" })
        {
            settings[$"{part}.converter"] = Converters[converter];
            settings[$"{part}.converter.schemas.enable"] = converter == "plain" ? "false" : "true";
        }

        if (isUnwrapped)
        {
            settings["transforms"] = "row";
            settings["transforms.row.type"] = "io.debezium.transforms.ExtractNewRecordState";
        }

        await servers.Node.CreateConnectorAsync(table, settings);
        var topic = $"{table}.public.{table}";
        await servers.Node.WaitForRecordsAsync(table, topic, rowCount);
        await servers.Node.DeleteConnectorAsync(table);
        return topic;
    }
}
