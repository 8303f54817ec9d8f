using System.Net;
using System.Net.Http.Json;
using System.Text.Json.Nodes;
using Microsoft.Extensions.Logging.Abstractions;
using Milena.Client;
using Milena.Client.Sql;
using Milena.Connect.Modules;
using Milena.Data.Modules;
using Milena.Host;
using Milena.Host.Configuration;
using Milena.Model;
using Milena.Node;
using Milena.Operations.Mirrors;
using Milena.Operations.Topics;
using Milena.Sql.Modules;
using Milena.Support;
using Milena.Support.Nodes;

namespace Milena.MultiNode.Tests.Services;

/// <summary>
/// Tests two single-node clusters that run all services. The target cluster mirrors the source cluster.
/// </summary>
[Trait("Set", "Full")]
public sealed class MirroredServiceTests : IAsyncLifetime
{
    private const string Mirror = "old";

    private const string EncryptingSchema = """
        {"schema":"\"string\"","ruleSet":{"domainRules":[
          {"name":"r","kind":"TRANSFORM","mode":"WRITEREAD","type":"ENCRYPT_BY_OWNER"}]}}
        """;

    private static readonly string[] Services =
    [
        "--registry-listen", "127.0.0.1:0", "--connect-listen", "127.0.0.1:0", "--sql-listen", "127.0.0.1:0",
        "--set", "group.initial.rebalance.delay.ms=0", "--set", "offsets.topic.num.partitions=1", "--set",
        "log.cleaner.backoff.ms=200",
        "--set", $"ksql.server.command.response.timeout.ms={Wait.Timeout.TotalMilliseconds}",
    ];

    private readonly string _folder = Directory.CreateTempSubdirectory("milena-mirrored-").FullName;
    private readonly HttpClient _http = new() { Timeout = Wait.Timeout };
    private InProcessCluster _source = null!;
    private InProcessCluster _target = null!;
    private MilenaClient _client = null!;

    [Fact]
    public async Task Mirrored_connectors_stay_stopped_until_cutover_and_resume_at_their_last_offsets()
    {
        var inputFile = Path.Combine(_folder, "from");
        var outputFile = Path.Combine(_folder, "to");
        var targetOutputFile = Path.Combine(_folder, "moved");
        var sourceWorker = _source[1].AddressOf(ConnectModule.Port)!;
        var targetWorker = _target[1].AddressOf(ConnectModule.Port)!;
        await File.WriteAllLinesAsync(inputFile, ["1", "2"]);
        await SendAsync(
            HttpMethod.Put,
            sourceWorker,
            "connectors/in/config",
            CreateConnectorConfig("FileStreamSource", inputFile, "topic"));
        await SendAsync(
            HttpMethod.Put,
            sourceWorker,
            "connectors/out/config",
            CreateConnectorConfig("FileStreamSink", outputFile, "topics"));
        await UntilLinesAsync(outputFile, "1", "2");
        await StartMirrorAsync("lines", ("connect.url", $"{sourceWorker}"));
        await UntilNotesAsync(
            "connectors", "in: It is stopped here. To hand it over", "out: It is stopped here. To hand it over");
        Assert.Equal(
            HttpStatusCode.Conflict,
            (await SendAsync(HttpMethod.Put, targetWorker, "connectors/out/resume", succeeds: false)).Status);
        Assert.Contains(
            "connector in writes to lines",
            (await Assert.ThrowsAsync<MirrorRejectedException>(() => SwitchAsync("lines"))).Message);

        // Change settings on both sides, then stop the connectors on the source and cut over.
        await SendAsync(
            HttpMethod.Patch, targetWorker, "connectors/out/config", new JsonObject { ["file"] = targetOutputFile });
        await SendAsync(
            HttpMethod.Patch, sourceWorker, "connectors/out/config", new JsonObject { ["note"] = "theirs" });
        await SendAsync(HttpMethod.Patch, sourceWorker, "connectors/in/config", new JsonObject { ["note"] = "theirs" });
        await File.AppendAllLinesAsync(inputFile, ["3"]);
        await UntilLinesAsync(outputFile, "1", "2", "3");
        await SendAsync(HttpMethod.Put, sourceWorker, "connectors/in/stop");
        await SendAsync(HttpMethod.Put, sourceWorker, "connectors/out/stop");
        await UntilOffsetsAsync(sourceWorker, "in", "\"position\":6");
        await UntilOffsetsAsync(sourceWorker, "out", "\"kafka_offset\":3");
        await UntilNotesAsync("connectors", "in: It is stopped here. Cut over lines.", "out: It is ready");
        await SwitchAsync("lines");
        await UntilNotesAsync("connectors", "in: It is ready", "out: It is ready");
        await UntilOffsetsAsync(targetWorker, "in", "\"position\":6");
        await UntilOffsetsAsync(targetWorker, "out", "\"kafka_offset\":3");

        // The connectors resume on the target without repeating records.
        await File.AppendAllLinesAsync(inputFile, ["4"]);
        await SendAsync(HttpMethod.Put, targetWorker, "connectors/in/resume");
        await SendAsync(HttpMethod.Put, targetWorker, "connectors/out/resume");
        await UntilLinesAsync(targetOutputFile, "4");
        var settings = (await SendAsync(HttpMethod.Get, targetWorker, "connectors/in/config")).Body!;
        Assert.Equal(("theirs", null), ((string?)settings["note"], (string?)settings["milena.mirror.token"]));
        Assert.Equal(4, (await _client.Admin.ListOffsetsAsync("lines", OffsetSpec.Latest))[0].Offset);
        var stale = JsonNode.Parse(
            """{"offsets":[{"partition":{"kafka_topic":"lines","kafka_partition":0},"offset":{"kafka_offset":0}}]}""");
        await SendAsync(HttpMethod.Put, targetWorker, "connectors/out/stop");
        Assert.Equal(
            HttpStatusCode.Conflict,
            (await SendAsync(HttpMethod.Patch, targetWorker, "connectors/out/offsets?mirror=true", stale, false))
                .Status);
        await SendAsync(HttpMethod.Delete, targetWorker, "connectors/out");

        // Write connector configs directly, as a worker with different plug-ins would have stored them.
        await using var source = MilenaClient.Connect(_source.BootstrapServers);
        await source.SendAsync(
            "connect-configs", "connector-jar", """{"properties":{"connector.class":"com.example.InJava"}}""");
        await source.SendAsync(
            "connect-configs",
            "connector-bad",
            """{"properties":{"connector.class":"FileStreamSink","tasks.max":"hunter2","pwd":"hunter2"}}""");
        var notes = await UntilNotesAsync(
            "connectors",
            "bad: It is not copied.",
            "jar: It is not copied: this cluster lacks the class com.example.InJava",
            "out: It was deleted here");
        Assert.Contains("[hidden]", notes[0]);
        Assert.DoesNotContain("hunter2", notes[0]);
    }

    [SkippableFact]
    public async Task After_a_failback_a_source_connector_continues_where_its_copy_stopped()
    {
        Skip.IfNot(TestProfile.IsNightly, "It needs two nodes with workers of its own.");
        var inputFile = Path.Combine(_folder, "from");
        var sourceWorker = _source[1].AddressOf(ConnectModule.Port)!;
        var targetWorker = _target[1].AddressOf(ConnectModule.Port)!;
        await File.WriteAllLinesAsync(inputFile, ["1", "2"]);
        var config = CreateConnectorConfig("FileStreamSource", inputFile, "topic");
        await SendAsync(HttpMethod.Put, sourceWorker, "connectors/in/config", config);
        await using var source = MilenaClient.Connect(_source.BootstrapServers);
        await UntilWrittenAsync(source, 2);
        await StopAsync(sourceWorker, position: 4);
        await StartMirrorAsync("lines", ("connect.url", $"{sourceWorker}"));
        await SwitchAsync("lines");
        await UntilNotesAsync("connectors", "in: It is ready");
        await File.AppendAllLinesAsync(inputFile, ["3"]);
        await SendAsync(HttpMethod.Put, targetWorker, "connectors/in/resume");
        await UntilWrittenAsync(_client, 3);

        Assert.Contains("Stop it here", (await Assert.ThrowsAsync<MirrorRejectedException>(FinishAsync)).Message);
        await StopAsync(targetWorker, position: 6);
        await FinishAsync();

        await UntilOffsetsAsync(sourceWorker, "in", "\"position\":6");
        await UntilNotesAsync("connectors", "in: It is stopped here. Cut over lines.");

        Task FinishAsync() => _client.Admin.HandBackMirrorTopicsAsync(Mirror, ["lines"], Wait.Timeout);

        async Task StopAsync(Uri worker, int position)
        {
            await SendAsync(HttpMethod.Put, worker, "connectors/in/stop");
            await UntilOffsetsAsync(worker, "in", $"\"position\":{position}");
            await Wait.UntilAsync(
                async () => (await SendAsync(HttpMethod.Get, worker, "connectors/in/status")).Body!,
                status => (string?)status["connector"]!["state"] == "STOPPED" && status["tasks"]!.AsArray().Count == 0);
        }

        static Task UntilWrittenAsync(MilenaClient client, long count) => Wait.UntilAsync(
            async () => (await client.Admin.ListTopicsAsync()).Any(topic => topic.Name == "lines")
                && (await client.Admin.ListOffsetsAsync("lines", OffsetSpec.Latest))[0].Offset == count,
            () => $"the cluster has {count} lines");
    }

    [SkippableFact]
    public async Task After_a_failback_a_sink_follows_its_original_again()
    {
        Skip.IfNot(TestProfile.IsNightly, "It needs two nodes with workers of its own.");
        var outputFile = Path.Combine(_folder, "to");
        var sourceWorker = _source[1].AddressOf(ConnectModule.Port)!;
        var targetWorker = _target[1].AddressOf(ConnectModule.Port)!;
        await using var source = MilenaClient.Connect(_source.BootstrapServers);
        await source.SendAsync("lines", "key", "1");
        var config = CreateConnectorConfig("FileStreamSink", outputFile, "topics");
        config["key.converter"] = "org.apache.kafka.connect.storage.StringConverter";
        await SendAsync(HttpMethod.Put, sourceWorker, "connectors/out/config", config);
        await UntilLinesAsync(outputFile, "1");
        await StopAsync(sourceWorker, offset: 1);
        await StartMirrorAsync("lines", ("connect.url", $"{sourceWorker}"), ("groups", "connect-out"));
        await SwitchAsync("lines");
        await UntilNotesAsync("connectors", "out: It is ready");
        await SendAsync(HttpMethod.Put, targetWorker, "connectors/out/resume");
        await _client.SendAsync("lines", "key", "2");
        await UntilLinesAsync(outputFile, "1", "2");
        await StopAsync(targetWorker, offset: 2);

        await _client.Admin.HandBackMirrorTopicsAsync(Mirror, ["lines"], Wait.Timeout);

        await SendAsync(HttpMethod.Put, sourceWorker, "connectors/out/resume");
        await source.SendAsync("lines", "key", "3");
        await UntilLinesAsync(outputFile, "1", "2", "3");
        await UntilNotesAsync("connectors", "out: It is stopped here. To hand it over");
        await StopAsync(sourceWorker, offset: 3);
        await UntilOffsetsAsync(targetWorker, "out", "\"kafka_offset\":3");

        async Task StopAsync(Uri worker, int offset)
        {
            await SendAsync(HttpMethod.Put, worker, "connectors/out/stop");
            await UntilOffsetsAsync(worker, "out", $"\"kafka_offset\":{offset}");
            await Wait.UntilAsync(
                async () => (await SendAsync(HttpMethod.Get, worker, "connectors/out/status")).Body!,
                status => (string?)status["connector"]!["state"] == "STOPPED" && status["tasks"]!.AsArray().Count == 0);
        }
    }

    [SkippableFact]
    public async Task A_source_connector_does_not_get_offsets_for_records_left_behind_by_a_forced_cutover()
    {
        Skip.IfNot(TestProfile.IsNightly, "It needs two nodes with workers of its own.");
        var inputFile = Path.Combine(_folder, "from");
        var sourceWorker = _source[1].AddressOf(ConnectModule.Port)!;
        var targetWorker = _target[1].AddressOf(ConnectModule.Port)!;
        await File.WriteAllLinesAsync(inputFile, ["1", "2"]);
        await SendAsync(
            HttpMethod.Put,
            sourceWorker,
            "connectors/in/config",
            CreateConnectorConfig("FileStreamSource", inputFile, "topic"));
        await using var source = MilenaClient.Connect(_source.BootstrapServers);
        await UntilWrittenAsync(2);
        await SendAsync(HttpMethod.Put, sourceWorker, "connectors/in/stop");
        await UntilOffsetsAsync(sourceWorker, "in", "\"position\":4");
        await StartMirrorAsync("lines", ("connect.url", $"{sourceWorker}"));
        await UntilNotesAsync("connectors", "in: It is stopped here. Cut over lines.");
        await UntilOffsetsAsync(targetWorker, "in", "\"position\":4");

        await _client.Admin.SwitchMirrorAsync(Mirror, ["lines"], now: true, Wait.Timeout);
        await File.AppendAllLinesAsync(inputFile, ["3"]);
        await SendAsync(HttpMethod.Put, sourceWorker, "connectors/in/resume");
        await UntilWrittenAsync(3);
        await SendAsync(HttpMethod.Put, sourceWorker, "connectors/in/stop");
        await UntilOffsetsAsync(sourceWorker, "in", "\"position\":6");
        await UntilNotesAsync("connectors", "in: It is stopped here. The source has records in lines");
        await UntilOffsetsAsync(targetWorker, "in", "\"position\":4");

        Task UntilWrittenAsync(long count) => Wait.UntilAsync(
            async () => (await source.Admin.ListTopicsAsync()).Any(topic => topic.Name == "lines")
                && (await source.Admin.ListOffsetsAsync("lines", OffsetSpec.Latest))[0].Offset == count,
            () => $"the source has {count} lines");
    }

    [SkippableFact]
    public async Task Source_connector_offsets_wait_for_the_replacement_of_a_compacted_record_to_be_mirrored()
    {
        Skip.IfNot(TestProfile.IsNightly, "It needs two nodes with workers of its own.");
        const string Pending = "in: It is stopped here. Cut over lines. Its newest offsets are pending until its records have arrived: lines-0";
        var inputFile = Path.Combine(_folder, "from");
        var sourceWorker = _source[1].AddressOf(ConnectModule.Port)!;
        var targetWorker = _target[1].AddressOf(ConnectModule.Port)!;
        await using var source = MilenaClient.Connect(_source.BootstrapServers);
        var compacted = new Dictionary<string, string>
        {
            ["cleanup.policy"] = "compact",
            ["segment.ms"] = "1",
            ["min.cleanable.dirty.ratio"] = "0",
        };
        await source.Admin.CreateTopicAsync("lines", 1, configs: compacted);
        await source.SendAsync("lines", "pears", "1");
        await StartMirrorAsync("lines", ("connect.url", $"{sourceWorker}"), ("max.bytes.per.second", "20000"));
        await Wait.UntilAsync(async () => await GetEndOffsetAsync(_client) == 1, () => "the first record has arrived");
        await _client.Admin.PauseMirrorAsync(Mirror, ["lines"]);
        await _target.WhenMetadataIsAppliedAsync();

        var connector = CreateConnectorConfig("FileStreamSource", inputFile, "topic");
        connector["key.converter"] = "org.apache.kafka.connect.storage.StringConverter";
        connector["transforms"] = "field,key";
        connector["transforms.field.type"] = "org.apache.kafka.connect.transforms.HoistField$Value";
        connector["transforms.field.field"] = "line";
        connector["transforms.key.type"] = "org.apache.kafka.connect.transforms.ValueToKey";
        connector["transforms.key.fields"] = "line";
        await File.WriteAllLinesAsync(inputFile, ["apples"]);
        await SendAsync(HttpMethod.Put, sourceWorker, "connectors/in/config", connector);
        await Wait.UntilAsync(
            async () => await GetEndOffsetAsync(source) == 2, () => "the connector has written its line");
        await SendAsync(HttpMethod.Put, sourceWorker, "connectors/in/stop");
        await UntilOffsetsAsync(sourceWorker, "in", "\"position\":7");
        await UntilNotesAsync("connectors", $"{Pending} up to offset 1.");

        // With this filler ahead of it, the replacement record takes minutes to arrive at the throttled rate.
        for (var filler = 0; filler < 40; filler++)
        {
            await source.SendAsync("lines", $"{filler}", new string('x', 100_000));
        }

        await source.SendAsync("lines", "Struct{line=apples}", "replacement");
        await Wait.UntilAsync(IsReplacedAsync, () => "the source has removed the connector's record");
        await _client.Admin.ResumeMirrorAsync(Mirror, ["lines"]);
        await UntilNotesAsync("connectors", $"{Pending} up to offset {await GetEndOffsetAsync(source) - 1}.");
        Assert.Empty(
            (await SendAsync(HttpMethod.Get, targetWorker, "connectors/in/offsets")).Body!["offsets"]!.AsArray());

        await _client.Admin.ChangeMirrorAsync(
            Mirror, new Dictionary<string, string?> { ["max.bytes.per.second"] = null });
        await UntilOffsetsAsync(targetWorker, "in", "\"position\":7");

        static async Task<long?> GetEndOffsetAsync(MilenaClient client) =>
            (await client.Admin.ListOffsetsAsync("lines", OffsetSpec.Latest))[0].Offset;

        async Task<bool> IsReplacedAsync()
        {
            // Each record closes a segment, and so starts a pass of the cleaner.
            await source.SendAsync("lines", "filler", "1");
            RecordBatchHeader.TryRead(
                new WireLog(_source.BootstrapServers, "lines").Read(offset: 1)[0], out var header);
            return header.BaseOffset > 1 || header.RecordCount == 0;
        }
    }

    [SkippableFact]
    public async Task A_forced_cutover_advances_sink_offsets_past_records_mirrored_since_the_last_sync()
    {
        Skip.IfNot(TestProfile.IsNightly, "It needs two nodes with workers of its own.");
        var outputFile = Path.Combine(_folder, "to");
        var sourceWorker = _source[1].AddressOf(ConnectModule.Port)!;
        var targetWorker = _target[1].AddressOf(ConnectModule.Port)!;
        await using (var source = MilenaClient.Connect(_source.BootstrapServers))
        {
            await source.SendAsync("lines", "0", "1");
            await StartMirrorAsync("lines");
            await _client.Admin.PauseMirrorAsync(Mirror, ["lines"]);
            await _target.WhenMetadataIsAppliedAsync();
            await source.SendAsync("lines", "0", "2");
        }

        await SendAsync(
            HttpMethod.Put,
            sourceWorker,
            "connectors/out/config",
            CreateConnectorConfig("FileStreamSink", outputFile, "topics"));
        await UntilLinesAsync(outputFile, "1", "2");
        await SendAsync(HttpMethod.Put, sourceWorker, "connectors/out/pause");
        await UntilOffsetsAsync(sourceWorker, "out", "\"kafka_offset\":2");
        await _client.Admin.ChangeMirrorAsync(
            Mirror, new Dictionary<string, string?> { ["connect.url"] = $"{sourceWorker}" });
        await UntilNotesAsync(
            "connectors", "out: It is stopped here. To hand it over, stop it at the source. Its last offsets");
        await _client.Admin.ResumeMirrorAsync(Mirror, ["lines"]);
        await Wait.UntilAsync(
            async () => (await _client.Admin.ListOffsetsAsync("lines", OffsetSpec.Latest))[0].Offset == 2,
            () => "both have arrived");
        await _source.StopAsync(1);

        await _client.Admin.SwitchMirrorAsync(Mirror, ["lines"], now: true, Wait.Timeout);

        await UntilOffsetsAsync(targetWorker, "out", "\"kafka_offset\":2");
    }

    [SkippableFact]
    public async Task A_query_can_be_cut_over_only_after_schema_id_conflicts_are_resolved()
    {
        Skip.IfNot(
            TestProfile.IsNightly, "The tests of the registry and of the SQL server show the same without nodes.");
        using var sourceSql = new SqlClient(new HttpClient { BaseAddress = _source[1].AddressOf(SqlModule.Port) });
        using var targetSql = new SqlClient(new HttpClient { BaseAddress = _target[1].AddressOf(SqlModule.Port) });
        await SendAsync(
            HttpMethod.Post,
            _target[1].AddressOf(RegistryModule.Port)!,
            "subjects/mine/versions",
            new JsonObject { ["schema"] = "\"int\"" });
        await sourceSql.ExecuteAsync(
            "CREATE STREAM things (n INT) WITH (KAFKA_TOPIC='things', VALUE_FORMAT='AVRO', PARTITIONS=2);"
                + "CREATE STREAM big AS SELECT * FROM things WHERE n > 1; INSERT INTO things VALUES (1); INSERT INTO things VALUES (2);");
        await UntilRowsAsync(_source, "[2]");
        var registry = $"{_source[1].AddressOf(RegistryModule.Port)}";
        var refused =
            await Assert.ThrowsAsync<ClientException>(() => StartMirrorAsync("things,BIG", ("schemas.url", registry)));
        Assert.Contains("version 1 of mine", refused.Message);

        // A conflict that appears after the start blocks the cutover.
        await StartMirrorAsync("things,BIG");
        await _client.Admin.ChangeMirrorAsync(
            Mirror, new Dictionary<string, string?> { ["schemas.url"] = registry, ["sql.service.id"] = "default_" });
        await UntilNotesAsync("statements", "CSAS_BIG_1: The query runs at the source");
        Assert.Contains(
            "in conflict", (await Assert.ThrowsAsync<MirrorRejectedException>(() => SwitchAsync("BIG"))).Message);

        await SendAsync(HttpMethod.Delete, _target[1].AddressOf(RegistryModule.Port)!, "subjects/mine");
        await SendAsync(HttpMethod.Delete, _target[1].AddressOf(RegistryModule.Port)!, "subjects/mine?permanent=true");
        Assert.Contains(
            "PAUSE CSAS_BIG_1;", (await Assert.ThrowsAsync<MirrorRejectedException>(() => SwitchAsync("BIG"))).Message);

        await sourceSql.ExecuteAsync("PAUSE CSAS_BIG_1;");
        await Wait.WhenAsync(
            _source.NextChange,
            async () =>
            {
                await using var client = MilenaClient.Connect(_source.BootstrapServers);
                return (await client.Admin.DescribeGroupAsync("_confluent-ksql-default_query_CSAS_BIG_1")).Members.Count
                    == 0;
            },
            () => "the query has paused");
        await sourceSql.ExecuteAsync("INSERT INTO things VALUES (3);");
        await SwitchAsync("BIG");
        await sourceSql.ExecuteAsync("INSERT INTO things VALUES (4);");
        await UntilRowsAsync(_target, "[2]", "[3]", "[4]");
        await SwitchAsync("things");
        await targetSql.ExecuteAsync("INSERT INTO things VALUES (5);");
        await UntilRowsAsync(_target, "[2]", "[3]", "[4]", "[5]");

        // During failback, a schema registered on the target reaches the source before later records do.
        await _client.Admin.ReturnMirrorTopicsAsync(Mirror, ["things"], finish: false);
        var key = await SendAsync(
            HttpMethod.Post,
            _target[1].AddressOf(RegistryModule.Port)!,
            "subjects/things-key/versions",
            new JsonObject { ["schema"] = "\"long\"" });
        await targetSql.ExecuteAsync("INSERT INTO things VALUES (6);");
        await _client.Admin.HandBackMirrorTopicsAsync(Mirror, ["things"], Wait.Timeout);
        var returned = await SendAsync(
            HttpMethod.Get, _source[1].AddressOf(RegistryModule.Port)!, $"schemas/ids/{key.Body!["id"]}");
        Assert.Equal(HttpStatusCode.OK, returned.Status);
    }

    [SkippableTheory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Keys_and_notes_arrive_by_the_cutover_and_a_registry_without_a_broker_uses_the_slot(
        bool mirrorsKeyTopic)
    {
        Skip.If(mirrorsKeyTopic && !TestProfile.IsNightly, "Few mirrors name the topic of the keys.");
        const string keks = "dek-registry/v1/keks";
        var sourceRegistry = _source[1].AddressOf(RegistryModule.Port)!;
        await using var source = MilenaClient.Connect(_source.BootstrapServers);
        await source.Admin.CreateTopicAsync("people", partitions: 1);
        await PostAsync(sourceRegistry, keks, """{"name":"k","kmsType":"local-kms","kmsKeyId":"k"}""");
        string[] topics = mirrorsKeyTopic ? ["people", "_schemas_keys"] : ["people"];
        await StartMirrorAsync(string.Join(',', topics), ("schemas.url", $"{sourceRegistry}"));
        await source.Admin.WriteNoteAsync("people", "Our readers.");
        await PostAsync(sourceRegistry, "subjects/people-value/versions", EncryptingSchema);
        await PostAsync(sourceRegistry, $"{keks}/k/deks/people-value@1", """{"encryptedKeyMaterial":"AAAA"}""");
        await PostAsync(sourceRegistry, $"{keks}/k/deks/others-value@1", """{"encryptedKeyMaterial":"BBBB"}""");
        await _client.Admin.SwitchMirrorAsync(Mirror, topics, now: false, Wait.Timeout);
        Assert.Equal("Our readers.", (await _client.Admin.ReadNotesAsync(["people"]))["people"]);

        string[] options =
        [
            "--roles", "registry", "--bootstrap-server", _target.BootstrapServers,
            "--registry-listen", "127.0.0.1:0", "--data", _folder,
        ];
        var configuration = NodeConfiguration.Load(CommandLine.Parse(NodeModules.All, options), []);
        await using var node =
            await MilenaNode.StartAsync(configuration, NullLoggerFactory.Instance, TimeProvider.System, Wait.Token());
        var registry = node.AddressOf(RegistryModule.Port)!;
        var subjects = await SendAsync(HttpMethod.Get, registry, $"{keks}/k/deks");
        string[] expected = mirrorsKeyTopic ? ["others-value@1", "people-value@1"] : ["people-value@1"];
        Assert.Equal(expected, subjects.Body!.AsArray().Select(subject => (string)subject!));
        var registered = await PostAsync(registry, "subjects/new/versions", """{"schema":"\"int\""}""");
        Assert.InRange((int)registered["id"]!, 10_000_000, int.MaxValue);
    }

    [Fact]
    public async Task A_failback_does_not_finish_while_the_sites_have_different_keys_of_one_version()
    {
        const string keks = "dek-registry/v1/keks";
        const string dek = $"{keks}/k/deks/people-value@1";
        var there = _source[1].AddressOf(RegistryModule.Port)!;
        var here = _target[1].AddressOf(RegistryModule.Port)!;
        await using var source = MilenaClient.Connect(_source.BootstrapServers);
        await source.Admin.CreateTopicAsync("people", partitions: 1);
        await PostAsync(there, "subjects/people-value/versions", EncryptingSchema);
        await StartMirrorAsync("people", ("schemas.url", $"{there}"));
        await SwitchAsync("people");
        foreach (var (registry, material) in new[] { (here, "BBBB"), (there, "AAAA") })
        {
            await PostAsync(registry, keks, """{"name":"k","kmsType":"local-kms","kmsKeyId":"k"}""");
            await PostAsync(registry, dek, $$"""{"encryptedKeyMaterial":"{{material}}"}""");
        }

        var refused = await Assert.ThrowsAsync<MirrorRejectedException>(FailBackAsync);
        Assert.Contains("people-value@1 differs", refused.Message);

        await SendAsync(HttpMethod.Delete, there, dek);
        await SendAsync(HttpMethod.Delete, there, $"{dek}?permanent=true&force=true");
        await FailBackAsync();
        Assert.Equal("BBBB", (string?)(await SendAsync(HttpMethod.Get, there, dek)).Body!["encryptedKeyMaterial"]);

        Task FailBackAsync() => _client.Admin.HandBackMirrorTopicsAsync(Mirror, ["people"], Wait.Timeout);
    }

    public async Task InitializeAsync()
    {
        _source = await InProcessCluster.StartedAsync(NodeModules.All, 1, Services);
        _target = await InProcessCluster.StartedAsync(NodeModules.All, 1, Services);
        _client = MilenaClient.Connect(_target.BootstrapServers);
    }

    public async Task DisposeAsync()
    {
        _http.Dispose();
        await _client.DisposeAsync();
        await _target.DisposeAsync();
        await _source.DisposeAsync();
        Directory.Delete(_folder, recursive: true);
    }

    private static JsonObject CreateConnectorConfig(string type, string file, string topicSetting) => new()
    {
        ["connector.class"] = type,
        ["file"] = file,
        [topicSetting] = "lines",
        ["value.converter"] = "org.apache.kafka.connect.storage.StringConverter",
    };

    private static async Task UntilLinesAsync(string file, params string[] lines)
    {
        string[] found = [];
        await Wait.UntilAsync(
            async () =>
            {
                found = File.Exists(file) ? await File.ReadAllLinesAsync(file) : [];
                return found.SequenceEqual(lines);
            },
            () => $"{file} has {string.Join(", ", found)}");
    }

    private async Task UntilRowsAsync(InProcessCluster cluster, params string[] rows)
    {
        List<string> found = [];
        await Wait.UntilAsync(
            async () =>
            {
                var (_, body) = await SendAsync(
                    HttpMethod.Post,
                    cluster[1].AddressOf(SqlModule.Port)!,
                    "query",
                    new JsonObject { ["ksql"] = "SELECT * FROM big;" });
                found =
                [
                    .. body!.AsArray()
                        .Select(part => part!["row"]?["columns"]?.ToJsonString())
                        .OfType<string>()
                        .Order(),
                ];
                return found.SequenceEqual(rows);
            },
            () => string.Join(", ", found));
    }

    private Task UntilOffsetsAsync(Uri worker, string connector, string part) => Wait.UntilAsync(
        async () => (await SendAsync(HttpMethod.Get, worker, $"connectors/{connector}/offsets")).Body!.ToJsonString()
            .Contains(part, StringComparison.Ordinal),
        () => $"{connector} has the offset {part}");

    /// <summary>Waits until the mirror's status notes for one kind of resource start with the given texts.</summary>
    private async Task<List<string>> UntilNotesAsync(string kind, params string[] expectedPrefixes)
    {
        var notes = new List<string>();
        var error = default(string);
        await Wait.UntilAsync(
            async () =>
            {
                var round = (await _client.Admin.DescribeMirrorsAsync(Mirror))[0].Rounds.FirstOrDefault(
                    mirrorRound => mirrorRound.Kind == kind);
                notes = [.. round?.Notes.Select(note => $"{note.Subject}: {note.Text}") ?? []];
                error = round?.Error;
                return notes.Count == expectedPrefixes.Length
                    && notes.Zip(expectedPrefixes)
                        .All(entry => entry.First.StartsWith(entry.Second, StringComparison.Ordinal));
            },
            () => string.Join('\n', [error, .. notes]));
        return notes;
    }

    private async Task StartMirrorAsync(string topics, params (string Name, string Value)[] more)
    {
        var settings = more.ToDictionary();
        settings["bootstrap.servers"] = _source.BootstrapServers;
        settings["topics"] = topics;
        settings["switch.quiet.ms"] = "1";
        var chosen = await _client.Admin.StartMirrorAsync(Mirror, settings);
        await Wait.UntilAsync(
            async () => (await _client.Admin.DescribeMirrorsAsync(Mirror))[0].Topics.Count == chosen.Count,
            () => topics);
    }

    private Task SwitchAsync(string topic) =>
        _client.Admin.SwitchMirrorAsync(Mirror, [topic], now: false, Wait.Timeout);

    private async Task<(HttpStatusCode Status, JsonNode? Body)> SendAsync(
        HttpMethod method, Uri service, string path, JsonNode? body = null, bool succeeds = true)
    {
        using var request = new HttpRequestMessage(method, new Uri(service, path))
        {
            Content = body is null ? null : JsonContent.Create(body),
        };
        using var response = await _http.SendAsync(request);
        var text = await response.Content.ReadAsStringAsync();
        Assert.True(response.IsSuccessStatusCode || !succeeds, text);
        return (response.StatusCode, text.Length == 0 ? null : JsonNode.Parse(text));
    }

    private async Task<JsonNode> PostAsync(Uri server, string path, string json) =>
        (await SendAsync(HttpMethod.Post, server, path, JsonNode.Parse(json)!.AsObject())).Body!;
}
