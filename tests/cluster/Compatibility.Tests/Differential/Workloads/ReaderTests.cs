using System.Net.Http.Json;
using System.Text.Json.Nodes;
using Milena.Client;
using Milena.Model;
using Milena.Operations.Records;
using Milena.Protocol;
using Milena.Support;
using Npgsql;

namespace Milena.Compatibility.Tests.Differential.Workloads;

/// <summary>
/// Every Milena component that reads topics must return exactly the records that the workloads wrote.
/// </summary>
[Trait("Set", "Full")]
public sealed class ReaderTests(WorkloadNode node) : IClassFixture<WorkloadNode>, IDisposable
{
    private const sbyte GroupResource = 32;

    private readonly CancellationTokenSource _timeout = new(Wait.Timeout);

    public static TheoryData<int> Seeds => [.. TestProfile.Seeds(1, 4)];

    public void Dispose() => _timeout.Dispose();

    [Theory]
    [MemberData(nameof(Seeds))]
    public async Task The_client_reads_everything_with_any_limits(int seed)
    {
        await using var client = MilenaClient.Connect(node.Process.Address);
        ConsumerOptions[] limits =
            [new(), new() { MaxPartitionBytes = 64 << 10, ReadCommitted = true }, new() { MaxBytes = 1 << 20 }];
        foreach (var topic in node.Topics(seed))
        {
            foreach (var options in limits)
            {
                Assert.Equal(topic.Records(options.ReadCommitted), await ReadAsync(client, topic, options));
            }
        }
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public async Task The_client_reads_everything_when_responses_truncate_the_first_batch_of_a_partition(int seed)
    {
        var random = new Random(seed);
        var cuts = 0;
        await using var transport = new InterceptingTransport(response =>
        {
            var served = (response as FetchResponse)?.Responses.SelectMany(topic => topic.Partitions)
                .Where(data => !data.Records.IsEmpty);
            foreach (var data in served?.Skip(1) ?? [])
            {
                // Truncate all partitions but the first, inside the batch header or just after it.
                data.Records = new Records(data.Records.Memory[..random.Next(1, RecordBatchHeader.Size + 5)]);
                cuts++;
            }
        });
        await using var client = MilenaClient.Connect(transport, node.Process.Address);
        foreach (var topic in node.Topics(seed))
        {
            Assert.Equal(
                topic.Records(committed: false),
                await ReadAsync(client, topic, new ConsumerOptions { MaxBytes = 2 << 20 }));
        }

        Assert.NotEqual(0, cuts);
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public async Task A_share_consumer_gets_everything_in_responses_within_its_limit(int seed)
    {
        const int maxBytes = Workload.SegmentBytes;
        // Share groups do not read tiered topics.
        var topics = node.Topics(seed).Where(topic => topic.Workload.Shape != Shape.Tiered).ToList();
        var group = $"share-{seed}";
        using var session = new Session("127.0.0.1", node.Process.Port);
        session.Ask(ApiKey.IncrementalAlterConfigs, 1, new IncrementalAlterConfigsRequest
        {
            Resources =
            [
                new()
                {
                    ResourceType = GroupResource,
                    ResourceName = group,
                    Configs = [new() { Name = "share.isolation.level", Value = "read_uncommitted" }],
                },
            ],
        });
        var largestResponseBytes = 0;
        await using var transport = new InterceptingTransport(response => largestResponseBytes = Math.Max(
            largestResponseBytes,
            (response as ShareFetchResponse)?.Responses.SelectMany(topic => topic.Partitions)
                .Sum(data => data.Records.Length)
                ?? 0));
        await using var client = MilenaClient.Connect(transport, node.Process.Address);
        await using var consumer = client.CreateShareConsumer<string, string>(
            [.. topics.Select(topic => topic.Name)], group, new ShareConsumerOptions { MaxBytes = maxBytes });
        var read = topics.ToDictionary(topic => topic.Name, _ => new HashSet<StoredRecord>());
        while (topics.Exists(topic => read[topic.Name].Count < topic.Records(committed: false).Count))
        {
            foreach (var record in await consumer.NextBatchAsync(_timeout.Token))
            {
                read[record.Topic].Add(StoredRecord.Of(record.Partition, record.Offset, record.Key!, record.Value!));
            }
        }

        Assert.All(topics, topic => Assert.Equal(topic.Records(committed: false).ToHashSet(), read[topic.Name]));
        Assert.InRange(largestResponseBytes, 1, maxBytes);
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public async Task The_command_line_prints_everything(int seed)
    {
        foreach (var topic in node.Topics(seed))
        {
            var output = await RunCommandAsync(
                node.Process, "consume", topic.Name, "--from", "earliest", "--output", "json", "--value-format",
                "text", "--read-uncommitted");
            var records = output.Split('\n', StringSplitOptions.RemoveEmptyEntries)
                .Select(line => JsonNode.Parse(line)!)
                .Select(
                    json => StoredRecord.Of(
                        (int)json["partition"]!, (long)json["offset"]!, (string)json["key"]!, (string)json["value"]!));
            Assert.Equal(topic.Records(committed: false), StoredRecord.ByPartition(records));
        }
    }

    [Fact]
    public async Task A_damaged_batch_fails_the_readers_of_its_topic_and_no_others()
    {
        var postgres = $"127.0.0.1:{FreePorts.One()}";
        using var server = node.StartNode(
            "--sql-listen", $"127.0.0.1:{FreePorts.One()}", "--postgres-listen", postgres);
        var topic = new WrittenTopic(new Workload(Shape.Limits, seed: 1), server.Port, server.Data, hasTier: true);
        var segment = Path.Combine(server.Data, $"{topic.Name}-1", $"{0:D20}.log");
        using (var file = File.OpenHandle(segment, FileMode.Open, FileAccess.Write, FileShare.ReadWrite))
        {
            RandomAccess.Write(file, "DAMAGE"u8, fileOffset: 1000);
        }

        // No readable record matches the filter. The command must still fail, because a damaged record might match.
        var (_, exitCode, output, errors) = await NodeProcess.RunAsync(
            "consume", topic.Name, "--from", "earliest", "--key", "none", "--server", server.Address);
        Assert.Equal((1, ""), (exitCode, output));
        Assert.Contains($"{topic.Name}-1", errors, StringComparison.Ordinal);
        await using var database = CreateDataSource(postgres);
        await using var columns = database.CreateCommand(
            "SELECT count(*) FROM information_schema.columns WHERE column_name = 'v'");
        Assert.Equal(1L, await columns.ExecuteScalarAsync());
        await using var select = database.CreateCommand($"SELECT sum(length(v)) FROM topics.{topic.Name}");
        var failure = await Assert.ThrowsAsync<PostgresException>(() => select.ExecuteScalarAsync());
        Assert.Contains($"{topic.Name}-1", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_share_consumer_gets_an_error_at_a_damaged_batch_of_the_only_replica()
    {
        using var server = node.StartNode();
        await using var client = MilenaClient.Connect(server.Address);
        await client.Admin.CreateTopicAsync("jobs", partitions: 1);
        await client.SendAsync("jobs", "first", new string('a', 1000));
        await client.SendAsync("jobs", "second", "b");
        using (var file = File.OpenHandle(
            Path.Combine(server.Data, "jobs-0", $"{0:D20}.log"), FileMode.Open, FileAccess.Write, FileShare.ReadWrite))
        {
            RandomAccess.Write(file, "DAMAGE"u8, fileOffset: 70);
        }

        await RunCommandAsync(server, "config", "set", "group", "workers", "share.auto.offset.reset=earliest");
        await using var consumer = client.CreateShareConsumer<string, string>(["jobs"], "workers");
        var failure =
            await Assert.ThrowsAsync<ClientException>(async () => await consumer.NextBatchAsync(_timeout.Token));
        Assert.Equal(ErrorCode.CorruptMessage, failure.Code);
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public async Task The_search_of_the_console_finds_everything_in_both_directions(int seed)
    {
        await using var client = MilenaClient.Connect(node.Process.Address);
        foreach (var topic in node.Topics(seed))
        {
            foreach (var start in (RecordStart[])[RecordStart.Oldest, RecordStart.Newest])
            {
                var query = new RecordQuery(topic.Name)
                {
                    Start = start,
                    ReadCommitted = false,
                    MaxRecords = 10_000,
                    ValueFormat = PartFormat.Text,
                };
                var page =
                    await new TopicReader(client, registry: null).SearchAsync(query, cancellation: _timeout.Token);
                var records = page.Records.Select(
                    record => StoredRecord.Of(record.Partition, record.Offset, record.Key!.Text, record.Value!.Text));
                Assert.Equal(
                    topic.Records(committed: false),
                    StoredRecord.ByPartition(start == RecordStart.Newest ? records.Reverse() : records));
            }
        }
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public async Task A_restored_backup_has_every_committed_record(int seed)
    {
        var topics = node.Topics(seed);
        var folder = node.NewFolder();
        await RunCommandAsync(node.Process, "backup", folder, "--topics", $"s{seed}_*");
        using var target = node.StartNode();
        await RunCommandAsync(target, "restore", folder, "--set", "cleanup.policy=delete");
        await using var client = MilenaClient.Connect(target.Address);
        foreach (var topic in topics)
        {
            var restored = await ReadAsync(client, topic, new ConsumerOptions { ReadCommitted = true });
            Assert.Equal(topic.Records(committed: true), restored);
        }
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public async Task A_mirror_copies_everything(int seed)
    {
        var topics = node.Topics(seed);
        // Disable the target's cleaner: with different segment boundaries, it would remove more than the source did.
        using var target = node.StartNode("--set", "log.cleaner.enable=false");
        await RunCommandAsync(
            target, "mirror", "start", "source", "--from", node.Process.Address, "--topics", $"s{seed}_.*");
        await using var client = MilenaClient.Connect(target.Address, new ClientOptions { AllowTopicCreation = false });
        foreach (var topic in topics)
        {
            Assert.Equal(
                topic.Records(committed: true),
                await ReadAsync(client, topic, new ConsumerOptions { ReadCommitted = true }));
        }
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public async Task A_sink_connector_gets_everything(int seed)
    {
        var topics = node.Topics(seed);
        var file = Path.Combine(node.NewFolder(), "sink.txt");
        using var http = new HttpClient { BaseAddress = new Uri($"http://{node.Connect}"), Timeout = Wait.Timeout };
        using var created = await http.PutAsJsonAsync($"connectors/sink-{seed}/config", new Dictionary<string, string>
        {
            ["connector.class"] = "FileStreamSink",
            ["topics"] = string.Join(',', topics.Select(topic => topic.Name)),
            ["file"] = file,
            ["key.converter"] = "org.apache.kafka.connect.storage.StringConverter",
            ["value.converter"] = "org.apache.kafka.connect.storage.StringConverter",
            ["consumer.override.isolation.level"] = "read_committed",
            // Use a long session. If the default of 10 s expired, the task would write uncommitted records again.
            ["consumer.override.session.timeout.ms"] = "120000",
        });
        Assert.True(created.IsSuccessStatusCode, await created.Content.ReadAsStringAsync());
        var expected = topics.SelectMany(topic => topic.Records(committed: true)).ToList();
        var bytes = expected.Sum(record => record.Length + 1L);
        Wait.Until(
            () => File.Exists(file) && new FileInfo(file).Length >= bytes, () => $"the sink has written {bytes} bytes");
        Assert.Equal(
            expected.Select(record => record.Crc).Order(), File.ReadLines(file).Select(StoredRecord.CrcOf).Order());
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public async Task SQL_selects_counts_and_describes_everything(int seed)
    {
        var topics = node.Topics(seed);
        await using var database = CreateDataSource(node.Postgres);
        var names = string.Join(", ", topics.Select(topic => $"'{topic.Name}'"));
        await using var columns = database.CreateCommand(
            $"SELECT count(*) FROM information_schema.columns WHERE column_name = 'v' AND table_name IN ({names})");
        Assert.Equal((long)topics.Length, await columns.ExecuteScalarAsync());
        foreach (var topic in topics)
        {
            await using var count = database.CreateCommand($"SELECT count(*) FROM topics.{topic.Name}");
            Assert.Equal((long)topic.Records(committed: true).Count, await count.ExecuteScalarAsync());
            await using var select = database.CreateCommand(
                $"SELECT _partition, _offset, _key, _value FROM topics.{topic.Name}");
            await using var rows = await select.ExecuteReaderAsync();
            var records = new List<StoredRecord>();
            while (await rows.ReadAsync())
            {
                records.Add(StoredRecord.Of(rows.GetInt32(0), rows.GetInt64(1), rows.GetString(2), rows.GetString(3)));
            }

            Assert.Equal(topic.Records(committed: true), StoredRecord.ByPartition(records));
        }
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public async Task The_REST_proxy_streams_everything(int seed)
    {
        using var http = new HttpClient { BaseAddress = new Uri($"http://{node.Rest}"), Timeout = Wait.Timeout };
        var cluster = (string)JsonNode.Parse(await http.GetStringAsync("v3/clusters"))!["data"]![0]!["cluster_id"]!;
        http.DefaultRequestHeaders.Add("Accept", "text/event-stream");
        foreach (var topic in node.Topics(seed))
        {
            var expected = topic.Records(committed: false);
            var events = await http.GetStringAsync(
                $"v3/clusters/{cluster}/topics/{topic.Name}/records?from=beginning&limit={expected.Count}&key_format=STRING&value_format=STRING");
            // The last event marks the end.
            var records = events.Split('\n')
                .Where(line => line.StartsWith("data:", StringComparison.Ordinal))
                .SkipLast(1)
                .Select(line => JsonNode.Parse(line["data:".Length..])!)
                .Select(json => StoredRecord.Of(
                    (int)json["partition_id"]!,
                    (long)json["offset"]!,
                    (string)json["key"]!["data"]!,
                    (string)json["value"]!["data"]!));
            Assert.Equal(expected, StoredRecord.ByPartition(records));
        }
    }

    private static NpgsqlDataSource CreateDataSource(string address) =>
        NpgsqlDataSource.Create($"Host={address};Username=test;Timeout=180;Command Timeout=180");

    private static async Task<string> RunCommandAsync(NodeProcess server, params string[] arguments) =>
        (await NodeProcess.RunAsync([.. arguments, "--server", server.Address])).EnsureSuccess();

    private static async Task<List<StoredRecord>> ReadAsync(
        MilenaClient client, WrittenTopic topic, ConsumerOptions options)
    {
        await using var consumer = client.CreateConsumer<string, string>(options: options);
        consumer.Assign(
            Enumerable.Range(0, topic.Workload.Partitions)
                .ToDictionary(partition => new TopicPartition(topic.Name, partition), _ => 0L));
        var records = new List<StoredRecord>();
        var count = topic.Records(options.ReadCommitted).Count;
        using var timeout = new CancellationTokenSource(Wait.Timeout);
        try
        {
            while (records.Count < count)
            {
                var batch = await consumer.NextBatchAsync(timeout.Token);
                records.AddRange(
                    batch.Select(
                        record => StoredRecord.Of(record.Partition, record.Offset, record.Key!, record.Value!)));
            }
        }
        catch (OperationCanceledException)
        {
            Assert.Fail($"{topic.Name}: only {records.Count} of {count} records arrive.");
        }

        return StoredRecord.ByPartition(records);
    }
}
