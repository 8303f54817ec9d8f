using System.Text;
using Akka.Actor;
using Milena.Client;
using Milena.Model;
using Milena.Operations.Backup;
using Milena.Protocol;
using Milena.Replication;
using Milena.Support;
using Milena.Testing;

namespace Milena.Operations.Tests.Mirrors;

/// <summary>
/// A restored topic with a key index has the offsets and versions of its source, whatever gaps the log has.
/// </summary>
[Collection(TwoClusters.Name)]
[Trait("Set", "Full")]
public sealed class RestoredKeyTests(TwoClusters clusters) : IDisposable
{
    private const int Partitions = 2;

    /// <summary>The last ones are never written.</summary>
    private static readonly string[] Keys = [.. Enumerable.Range(0, 16).Select(number => $"key-{number}")];

    private static readonly RestoreOptions All = new(_ => true, new Dictionary<string, string>(), TopicsOnly: true);

    private static readonly DateTimeOffset LongAgo = DateTimeOffset.UtcNow.AddDays(-30);

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("milena-key-restore-");

    public static TheoryData<int, string> Seeds
    {
        get
        {
            string[] policies = ["delete", "compact,delete", "compact"];
            var seeds = new TheoryData<int, string>();
            for (var seed = 0; seed < (TestProfile.IsNightly ? 30 : 3); seed++)
            {
                seeds.Add(seed, policies[seed % policies.Length]);
            }

            return seeds;
        }
    }

    private MilenaClient Source => clusters.Source.Client;

    private MilenaClient Target => clusters.Target.Client;

    public void Dispose() => _folder.Delete(recursive: true);

    [Theory]
    [MemberData(nameof(Seeds))]
    public async Task Versions_and_group_offsets_survive_compaction_deletions_and_aborted_transactions(
        int seed, string policy)
    {
        var topic = $"gaps-restored-{seed}";
        var random = new Random(seed);
        var isCompacted = policy != "delete";
        var settings = CreateKeyIndexSettings(
            ("cleanup.policy", isCompacted ? "compact,delete" : policy),
            ("segment.ms", "1"),
            (KeyPartitioner.Setting, seed % 2 == 0 ? "murmur2" : "crc32"),
            ("min.cleanable.dirty.ratio", "0"));
        await Source.Admin.CreateTopicAsync(topic, Partitions, configs: settings);
        await Source.Keys.AppendRecordsAsync<string, string>(
            topic, "hot", KeyVersion.None, [new("replaced"), new("kept")]);
        // A later timestamp closes the segment, which can then be compacted.
        await Source.SendAsync(topic, "hot", "last", timestamp: DateTimeOffset.UtcNow.AddSeconds(1));
        await WriteAsync(topic, random);
        await Wait.UntilAsync(
            () => ReadKeyRecordsAsync(Source, topic, "hot"), records => !isCompacted || records.Count < 3);
        await BackUpAsync(topic);
        await WriteAsync(topic, random);
        var groupOffsets = new Dictionary<TopicPartition, CommittedOffset>();
        foreach (var (number, end) in await Source.Admin.ListOffsetsAsync(topic, OffsetSpec.Latest))
        {
            var start = random.NextInt64(end.Offset!.Value + 1);
            await Source.Admin.DeleteRecordsAsync(new TopicPartition(topic, number), start);
            groupOffsets[new TopicPartition(topic, number)] = new CommittedOffset(
                random.NextInt64(start, end.Offset.Value + 1), "note");
        }

        (await Source.Admin.AlterGroupOffsetsAsync(topic, groupOffsets)).ThrowIfFailed();
        await Source.Admin.AlterConfigAsync(ConfigResource.Topic(topic), "cleanup.policy", policy);
        await clusters.Source.WaitForMetadataAsync(Wait.Token());
        await BackUpAsync(topic);

        await RestoreAsync(Target, All);

        Assert.Equal(await DescribeAsync(Source, topic, isCompacted), await DescribeAsync(Target, topic, isCompacted));
        var restored = (await Target.Admin.ListGroupOffsetsAsync([topic]))[topic];
        Assert.All(groupOffsets, place => Assert.Equal(place.Value.Offset, restored[place.Key].Offset));
        foreach (var key in Keys)
        {
            var version = (await Source.Keys.ReadLatestAsync<string, string>(topic, key)).Version;
            Assert.True(await Target.Keys.AppendAsync(topic, key, version, "after the restore") > version);
        }
    }

    [Fact]
    public async Task Gaps_of_billions_of_offsets_reach_all_replicas_once_although_responses_are_lost()
    {
        const string Topic = "far-restored";
        const long Start = 5_000_000_000;
        long[] offsets = [Start + 7, Start + 60_000, Start + 70_000, Start + 3_000_000_000, Start + 3_000_000_001];
        var partition = new TopicPartition(Topic, 0);
        var settings = CreateKeyIndexSettings(
            (KeyIndexes.ConditionalOnlySetting, "true"), ("compression.type", "gzip"));
        await Source.Admin.CreateTopicAsync(Topic, 1, configs: settings);
        using (var writer = new OffsetKeepingWriter(Source, partition, end: 0, maxBatchBytes: 1000))
        {
            await writer.StartAtAsync(Start, Wait.Token());
            foreach (var (index, offset) in offsets.Index())
            {
                await writer.AddAsync(RecordAt(partition, offset, Keys[index % 3]), Wait.Token());
            }

            await writer.SkipToAsync(offsets[^1] + 10, Wait.Token());
        }

        await BackUpAsync(Topic);
        await using var cluster = await MilenaTestBroker.StartAsync(new TestBrokerOptions { Nodes = 2 });
        var admin = cluster.Client.Admin;
        (await admin.CreateTopicsAsync([new NewTopic(Topic, 1, 2) { Configs = settings }])).ThrowIfFailed();
        await cluster.WaitForMetadataAsync(Wait.Token());
        var responses = 0;
        var transport = new WatchedTransport
        {
            Responded = (key, _) => key == ApiKey.RestoreRecords && Interlocked.Increment(ref responses) % 2 == 1
                ? DropResponseAsync()
                : Task.CompletedTask,
        };
        await using var client = MilenaClient.Connect(transport, cluster.BootstrapServers);

        Assert.Equal(offsets.Length, (await RestoreAsync(client, All)).Records);

        var expected = await DescribeAsync(Source, Topic);
        Assert.Equal(
            LongAgo.ToUnixTimeMilliseconds(), BatchAt(clusters.Source, partition, offsets[3] - 1).MaxTimestamp);
        Assert.Equal(2, BatchAt(clusters.Source, partition, offsets[^1] + 9).RecordCount);
        Assert.Equal(offsets[3], (await cluster.Client.Keys.ReadLatestAsync<string, string>(Topic, Keys[0])).Version);
        Assert.Equal(expected, await DescribeAsync(cluster.Client, Topic));
        var before = (await admin.DescribeTopicAsync(Topic)).Partitions[0];
        var follower = before.Replicas.Single(replica => replica != before.Leader);
        await admin.ReassignPartitionAsync(partition, [follower]);
        await Wait.UntilAsync(() => admin.DescribeTopicAsync(Topic), topic => topic.Partitions[0].Leader == follower);
        await cluster.WaitForMetadataAsync(Wait.Token());
        Assert.Equal(expected, await DescribeAsync(cluster.Client, Topic));

        // The records are old, so the replicas forget their producer before the retry.
        Task DropResponseAsync()
        {
            foreach (var node in cluster.RunningNodes())
            {
                node.Replicas.Find(partition)?.Actor.Tell(ReplicaActor.ApplyRetention.Instance, ActorRefs.NoSender);
            }

            return Task.FromException(new IOException("The connection is lost."));
        }
    }

    [Fact]
    public async Task An_interrupted_restore_continues_with_the_same_versions()
    {
        const string Topic = "interrupted-restored";
        await FillAndDeleteAsync(Topic);
        var transport = new WatchedTransport
        {
            Responded = (key, _) => key == ApiKey.RestoreRecords ? InterruptAtTheEndAsync() : Task.CompletedTask,
        };
        await using var client = MilenaClient.Connect(transport, clusters.Target.BootstrapServers);
        await Assert.ThrowsAsync<InvalidOperationException>(() => RestoreAsync(client, All));

        await RestoreAsync(Target, All);
        Assert.Equal(await DescribeAsync(Source, Topic), await DescribeAsync(Target, Topic));

        async Task InterruptAtTheEndAsync()
        {
            if ((await Target.Admin.ListOffsetsAsync(Topic, OffsetSpec.Latest))[0].Offset == 3)
            {
                throw new InvalidOperationException("The restore is interrupted.");
            }
        }
    }

    [Fact]
    public async Task A_topic_that_an_interrupted_restore_has_left_empty_gets_its_final_settings()
    {
        const string Topic = "unfinished-restored";
        await Source.Admin.CreateTopicAsync(Topic, 1, configs: CreateKeyIndexSettings(("max.message.bytes", "20000")));
        await Source.Keys.AppendAsync(Topic, Keys[0], KeyVersion.None, "value");
        await BackUpAsync(Topic);
        var transport = new WatchedTransport
        {
            Responded = (key, _) =>
                key == ApiKey.InitProducerId ? Task.FromException(new InvalidOperationException()) : Task.CompletedTask,
        };
        await using var client = MilenaClient.Connect(transport, clusters.Target.BootstrapServers);
        await Assert.ThrowsAsync<InvalidOperationException>(() => RestoreAsync(client, All));
        await clusters.Target.WaitForMetadataAsync(Wait.Token());

        var result = await RestoreAsync(Target, All);

        Assert.Contains("interrupted", Assert.Single(result.Notes), StringComparison.Ordinal);
        await clusters.Target.WaitForMetadataAsync(Wait.Token());
        Assert.Equal(
            "20000", (await Target.Admin.DescribeConfigsAsync(ConfigResource.Topic(Topic)))["max.message.bytes"].Value);
        Assert.Equal(await DescribeAsync(Source, Topic), await DescribeAsync(Target, Topic));
    }

    [Theory]
    [InlineData(1, "")]
    [InlineData(2, "true")]
    public async Task A_topic_is_incomplete_if_a_record_was_deleted_between_two_runs(int start, string expected)
    {
        const string Setting = "milena.log.incomplete";
        var topic = $"missed-restored-{start}";
        await Source.Admin.CreateTopicAsync(topic, 1);
        await Source.SendAsync(topic, "key", "first");
        await BackUpAsync(topic);
        await Source.SendAsync(topic, "key", "second");
        await Source.Admin.DeleteRecordsAsync(new TopicPartition(topic, 0), before: start);
        await BackUpAsync(topic);
        await BackUpAsync(topic);

        await RestoreAsync(Target, All);

        await clusters.Target.WaitForMetadataAsync(Wait.Token());
        var resource = ConfigResource.Topic(topic);
        var settings = await Target.Admin.DescribeConfigsAsync([resource], [Setting]);
        Assert.Equal(expected, settings[resource].GetValueOrDefault(Setting)?.Value ?? "");
    }

    [Fact]
    public async Task Records_that_the_source_has_deleted_return_on_request_and_from_an_older_backup()
    {
        const string Topic = "deleted-restored";
        await FillAndDeleteAsync(Topic);
        Assert.Equal(1, (await RestoreAsync(Target, All with { CheckOnly = true })).Records);

        var result = await RestoreAsync(Target, All);
        Assert.Equal((1, 1), (result.Records, await VersionAsync()));
        Assert.Contains("--include-deleted", Assert.Single(result.Notes), StringComparison.Ordinal);

        await DeleteAsync(Topic);
        result = await RestoreAsync(Target, All with { IncludeDeleted = true });
        Assert.Equal((3, 0, 0), (result.Records, await VersionAsync(), result.Notes.Count));

        await DeleteAsync(Topic);
        using (var store = new FolderStore(_folder.FullName))
        {
            var manifest = (await BackupManifest.FindAsync(store))!;
            var topic =
                manifest.Topics[0] with { Partitions = [manifest.Topics[0].Partitions[0] with { Start = null }] };
            await (manifest with { Topics = [topic] }).WriteAsync(store, Wait.Token());
        }

        Assert.Equal((3, 0), ((await RestoreAsync(Target, All)).Records, await VersionAsync()));

        async Task<long> VersionAsync() => (await Target.Keys.ReadLatestAsync<string, string>(Topic, Keys[0])).Version;
    }

    [Fact]
    public async Task Records_that_are_appended_to_a_topic_without_a_key_index_get_new_offsets()
    {
        const string Topic = "plain-restored";
        await FillAndDeleteAsync(Topic);
        await Target.Admin.CreateTopicAsync(Topic, 1);
        await Target.SendAsync(Topic, "first", "here");

        var result = await RestoreAsync(Target, All with { Append = true });

        Assert.Contains("new offsets", Assert.Single(result.Notes), StringComparison.Ordinal);
        Assert.Equal(4, (await Target.Admin.ListOffsetsAsync(Topic, OffsetSpec.Latest))[0].Offset);
    }

    [Theory]
    [InlineData(1, "has records already")]
    [InlineData(2, "has 2 partitions")]
    public async Task An_existing_topic_that_cannot_keep_the_versions_is_left_alone(int partitions, string reason)
    {
        var topic = $"existing-restored-{partitions}";
        await FillAndDeleteAsync(topic);
        await Target.Admin.CreateTopicAsync(topic, partitions, configs: CreateKeyIndexSettings());
        await Target.Keys.AppendAsync(topic, Keys[0], KeyVersion.None, "here");
        var before = await DescribeAsync(Target, topic);

        var refused = await Assert.ThrowsAsync<BackupException>(() => RestoreAsync(Target, All with { Append = true }));

        Assert.Contains(reason, refused.Message, StringComparison.Ordinal);
        Assert.Equal(before, await DescribeAsync(Target, topic));
    }

    [Fact]
    public async Task A_restore_that_adds_the_index_rejects_a_key_that_no_read_would_find()
    {
        const string Topic = "newly-indexed-restored";
        await Source.Admin.CreateTopicAsync(Topic, Partitions);
        await Source.SendAsync(Topic, "alice", "value", partition: 1 - Murmur2Hash.PartitionOf("alice"u8, Partitions));
        await BackUpAsync(Topic);

        var error = await Assert.ThrowsAsync<ClientException>(
            () => RestoreAsync(Target, All with { Settings = CreateKeyIndexSettings() }));

        Assert.Contains("belongs in partition", error.Message, StringComparison.Ordinal);
        await DeleteAsync(Topic);
    }

    [Fact]
    public async Task An_indexed_topic_that_holds_a_misplaced_key_is_restored_whole_and_reported()
    {
        var partition = new TopicPartition("stray-key-restored", 1 - Murmur2Hash.PartitionOf("alice"u8, Partitions));
        await Source.Admin.CreateTopicAsync(partition.Topic, Partitions, configs: CreateKeyIndexSettings());
        using var writer = new OffsetKeepingWriter(Source, partition, end: 0, maxBatchBytes: 1000);
        await writer.AddAsync(RecordAt(partition, 0, "alice"), Wait.Token());
        await writer.SkipToAsync(2, Wait.Token());
        await BackUpAsync(partition.Topic);

        var result = await RestoreAsync(Target, All);

        Assert.Equal(1, BatchAt(clusters.Target, partition, 0).RecordCount);
        Assert.Contains(
            $"1, such as the one at offset 0 of partition {partition.Partition}.",
            Assert.Single(result.Notes),
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_batch_that_does_not_begin_at_the_log_end_is_rejected()
    {
        const string Topic = "misplaced-restored";
        await FillAndDeleteAsync(Topic);
        var before = await DescribeAsync(Source, Topic);

        Assert.Equal(ErrorCode.OffsetOutOfRange, await SkipFromAsync(Source, Topic, 2));
        Assert.Equal(ErrorCode.OffsetOutOfRange, await SkipFromAsync(Source, Topic, 4));
        Assert.Equal(before, await DescribeAsync(Source, Topic));
    }

    private static Dictionary<string, string> CreateKeyIndexSettings(params (string Name, string Value)[] more) =>
        more.Append((KeyIndexes.Setting, "true")).Append(("retention.ms", "-1")).ToDictionary();

    private static ConsumedRecord<byte[], byte[]> RecordAt(TopicPartition partition, long offset, string key) =>
        new(partition.Topic, partition.Partition, offset, LongAgo, Encoding.UTF8.GetBytes(key), "value"u8.ToArray(), []);

    private static RecordBatchHeader BatchAt(MilenaTestBroker broker, TopicPartition partition, long offset)
    {
        var log = broker.RunningNodes().Single().Replicas.Find(partition)!.Log;
        using var slice = log.Read(offset, log.LogEndOffset, maxBytes: 0, atLeastOneBatch: true, out _);
        Assert.Equal(ErrorCode.None, RecordBatchHeader.TryRead(slice!.ToArray(), out var header));
        return header;
    }

    private static async Task<ErrorCode> SkipFromAsync(MilenaClient client, string topic, long offset)
    {
        using var writer = new OffsetKeepingWriter(client, new TopicPartition(topic, 0), offset, maxBatchBytes: 1000);
        return (await Assert.ThrowsAsync<ClientException>(() => writer.SkipToAsync(offset + 10, Wait.Token()))).Code;
    }

    private static async Task<List<string>> ReadKeyRecordsAsync(MilenaClient client, string topic, string key) =>
        await client.Keys.ReadAsync<string, string>(topic, key)
            .Select(record => $"{record.Offset} {record.Timestamp.ToUnixTimeMilliseconds()} {record.Value}")
            .ToListAsync();

    /// <summary>The first and the end offset of each partition, and the version and records of each key.</summary>
    /// <param name="onlyLatest">For a compacted topic, whose other records go at any time.</param>
    private static async Task<List<string>> DescribeAsync(MilenaClient client, string topic, bool onlyLatest = false)
    {
        List<string> lines = [];
        foreach (var spec in new[] { OffsetSpec.Earliest, OffsetSpec.Latest })
        {
            var offsets = await client.Admin.ListOffsetsAsync(topic, spec);
            lines.AddRange(
                offsets.OrderBy(found => found.Key).Select(found => $"partition {found.Key}: {found.Value.Offset}"));
        }

        foreach (var key in Keys)
        {
            var records = await ReadKeyRecordsAsync(client, topic, key);
            var version = (await client.Keys.ReadLatestAsync<string, string>(topic, key)).Version;
            lines.Add($"{key} at {version}: {string.Join(", ", onlyLatest ? records.TakeLast(1) : records)}");
        }

        return lines;
    }

    /// <summary>
    /// Writes appends, tombstones and transactions. The last transaction is aborted, so the log ends in a gap.
    /// </summary>
    private async Task WriteAsync(string topic, Random random)
    {
        await using var producer = Source.CreateProducer(
            new() { TransactionalId = topic, TransactionTimeout = TimeSpan.FromMinutes(10) });
        for (var left = 20; left >= 0; left--)
        {
            if (left > 0 && random.Next(4) > 0)
            {
                await Source.Keys.AppendAsync(
                    topic, NextKey(), KeyVersion.Any, random.Next(6) == 0 ? null : $"{random.Next()}");
                continue;
            }

            await using var transaction = await producer.BeginTransactionAsync();
            await producer.SendAsync(topic, Encoding.UTF8.GetBytes(NextKey()), "first"u8.ToArray());
            await producer.SendAsync(topic, Encoding.UTF8.GetBytes(NextKey()), "second"u8.ToArray());
            await (left > 0 && random.Next(2) == 0 ? transaction.CommitAsync() : transaction.AbortAsync());
        }

        // The last markers are written after the response.
        for (var partition = 0; partition < Partitions; partition++)
        {
            await clusters.Source.WhenLeaderHasAsync(
                topic, leader => leader.LastStableOffset == leader.HighWatermark, partition);
        }

        string NextKey() => Keys[random.Next(random.Next(Keys.Length - 4) + 1)];
    }

    /// <summary>
    /// Leaves a backup with one record of each of three keys. The source had deleted two of them before its last run.
    /// </summary>
    private async Task FillAndDeleteAsync(string topic)
    {
        await Source.Admin.CreateTopicAsync(topic, 1, configs: CreateKeyIndexSettings());
        foreach (var key in Keys.Take(3))
        {
            await Source.Keys.AppendAsync(topic, key, KeyVersion.None, "value");
        }

        await BackUpAsync(topic);
        await Source.Admin.DeleteRecordsAsync(new TopicPartition(topic, 0), before: 2);
        await BackUpAsync(topic);
    }

    private async Task DeleteAsync(string topic)
    {
        await Target.Admin.DeleteTopicAsync(topic);
        await clusters.Target.WaitForMetadataAsync(Wait.Token());
    }

    private async Task BackUpAsync(string topic)
    {
        using var store = new FolderStore(_folder.FullName);
        await new ClusterBackup(Source, store).RunAsync(name => name == topic, cancellation: Wait.Token());
    }

    private async Task<RestoreResult> RestoreAsync(MilenaClient client, RestoreOptions options)
    {
        using var store = new FolderStore(_folder.FullName);
        return await new ClusterRestore(client, store).RunAsync(options, cancellation: Wait.Token());
    }
}
