using Milena.Model;
using Milena.Protocol;
using Milena.Replication;
using Milena.Storage;
using Milena.Support;

namespace Milena.Broker.Tests.Replication;

/// <summary>File damage on one broker must not lose or change records; the broker repairs it from replicas.</summary>
[Trait("Set", "Full")]
public sealed partial class DamageRepairTests
{
    private static readonly TopicPartition Orders = new(TestCluster.Topic, 0);
    private static readonly TopicPartition Unreplicated = new("single", 0);
    private static readonly RepairSettings Scrubbing =
        RepairSettings.Default with { Scrub = new(1 << 30, TimeSpan.FromMilliseconds(25)) };
    private static readonly RepairSettings NoScrubbing = RepairSettings.Default with { Scrub = new(0, TimeSpan.Zero) };

    /// <summary>The state of the damaged broker, or of all brokers, when the damage is applied.</summary>
    private enum Moment
    {
        Running,
        Stopped,
        PowerCut,
        AllStopped,
        PowerCutOfAll,
    }

    public static TheoryData<int> Seeds() => [.. TestProfile.Seeds(12, 150)];

    public static TheoryData<int> FewSeeds() => [.. TestProfile.Seeds(4, 30)];

    /// <remarks>The seed determines the steps, but not the interleaving of threads.</remarks>
    [Theory]
    [MemberData(nameof(Seeds))]
    public async Task Any_damage_to_the_files_of_one_broker_is_never_served_and_is_repaired(int seed)
    {
        await using var cluster = Start(Scrubbing, seed, ("log.flush.interval.messages", "1"));
        var random = new Random(seed);
        var writer = new MixedWriter(cluster, random);
        var history = new List<string>();
        for (var round = 0; round < 4; round++)
        {
            await writer.WriteAsync(random.Next(10, 50));
            await cluster.WaitUntilInSyncAsync(Orders);
            var log = cluster.LeaderOf(Orders)!.Find(Orders)!;
            var bytes = TestCluster.ReadLogBytes(log);
            var aborted = GetAbortedTransactions(log);
            var victim = TestCluster.Ids[random.Next(3)];
            var moment = (Moment)random.Next(5);
            history.Add($"broker {victim}, {moment}");
            await StopAsync(cluster, victim, moment);
            history.AddRange(DamageRandomFiles(cluster, victim, moment, random));
            foreach (var id in TestCluster.Ids.Except(cluster.Nodes.Keys).ToList())
            {
                cluster.StartNode(id);
            }

            string Describe() => $"{string.Join("; ", history)}. {cluster.Describe(Orders)}";
            var consumed = await ConsumeAsync(cluster, Orders, victim, log.Log.LogEndOffset, aborted, Describe);
            Assert.True(bytes.SequenceEqual(consumed), Describe());
            await WaitForRepairAsync(cluster, Orders, Describe);
            foreach (var replica in cluster.Nodes.Values.Select(node => node.Find(Orders)!))
            {
                Assert.True(
                    bytes.SequenceEqual(TestCluster.ReadLogBytes(replica))
                        && aborted.SequenceEqual(GetAbortedTransactions(replica)),
                    Describe());
                Assert.True(log.Log.FirstUnstableOffset == replica.Log.FirstUnstableOffset, Describe());
            }

            Assert.True(cluster.Nodes.Values.All(node => !node.Host.Repairs.Damage.Any()), Describe());
        }
    }

    [Theory]
    [MemberData(nameof(FewSeeds))]
    public async Task A_damaged_compacted_log_is_repaired_without_losing_or_reviving_a_key(int seed)
    {
        await using var cluster = CompactedReplicaTests.Start(seed);
        cluster.Repair = Scrubbing;
        var random = new Random(seed);
        var state = new SortedDictionary<string, string>(StringComparer.Ordinal);
        foreach (var id in TestCluster.Ids)
        {
            await cluster.StopAsync(id);
            cluster.StartNode(id);
            await cluster.WaitUntilInSyncAsync(Orders);
        }

        for (var round = 0; round < 4; round++)
        {
            for (var left = 80; left > 0; left--)
            {
                var key = $"key {random.Next(40)}";
                var value = random.Next(3) == 0 ? null : $"value {random.Next()}";
                await cluster.AppendAsync(Orders, CompactedReplicaTests.Batch(key, value));
                state.Remove(key);
                if (value is not null)
                {
                    state.Add(key, value);
                }
            }

            await cluster.WaitUntilInSyncAsync(Orders);
            var victim = TestCluster.Ids[random.Next(3)];
            await cluster.StopAsync(victim);
            var segments = ListDamageableFiles(cluster, victim)
                .Where(path => path.EndsWith(LogFiles.LogSuffix, StringComparison.Ordinal))
                .ToList();
            var path = segments[random.Next(segments.Count)];
            // Only truncate files here, because a corrupt base offset inside a compaction gap cannot be detected.
            var content = cluster.DiskOf(victim).Content(path);
            cluster.DiskOf(victim).SetContent(path, content[..random.Next(content.Length)]);
            cluster.StartNode(victim);
            await WaitForRepairAsync(cluster, Orders, () => $"{path}. {cluster.Describe(Orders)}");
            Assert.All(
                cluster.Nodes.Values,
                node => Assert.Equal(state, CompactedReplicaTests.StateOf(node.Find(Orders)!.Log)));
        }
    }

    [Fact]
    public async Task A_leader_that_reads_damage_gives_up_leadership_and_leaves_the_ISR_until_it_is_repaired()
    {
        await using var cluster = Start(NoScrubbing);
        var bytes = await FillAsync(cluster, Orders);
        using var repairMayEnd = new ManualResetEventSlim();
        cluster.DiskOf(1).Fault = (operation, path) =>
        {
            if (operation == DiskOperation.Sync && path.EndsWith(LogFiles.CleanedSuffix, StringComparison.Ordinal))
            {
                repairMayEnd.Wait(Wait.Timeout);
            }
        };
        CorruptBatch(cluster, 1, Orders, batch: 1);
        Assert.Equal(
            bytes, await ConsumeAsync(cluster, Orders, preferred: null, 30, [], () => cluster.Describe(Orders)));
        await cluster.WhenAsync(
            "broker 1 is out of sync", () => cluster.Controller.Find(Orders) is { Leader: 2, Isr: [2, 3] });
        repairMayEnd.Set();
        await cluster.WaitUntilInSyncAsync(Orders);
        Assert.Equal(bytes, TestCluster.ReadLogBytes(cluster.Nodes[1].Find(Orders)!));
    }

    [Fact]
    public async Task Replicas_that_are_all_damaged_in_different_places_repair_each_other()
    {
        await using var cluster = Start(Scrubbing);
        var bytes = await FillAsync(cluster, Orders);
        Array.ForEach(TestCluster.Ids, id => CorruptBatch(cluster, id, Orders, batch: id));
        await WaitForRepairAsync(cluster, Orders, () => cluster.Describe(Orders));
        Assert.All(cluster.Nodes.Values, node => Assert.Equal(bytes, TestCluster.ReadLogBytes(node.Find(Orders)!)));
    }

    [Fact]
    public async Task The_last_ISR_member_with_a_lost_tail_waits_for_other_replicas_instead_of_truncating_them()
    {
        await using var cluster = Start(NoScrubbing);
        var bytes = await FillAsync(cluster, Orders);
        await StopAsync(cluster, victim: 3, Moment.AllStopped);
        cluster.DiskOf(3)
            .DeleteFile(
                ListDamageableFiles(cluster, 3)
                    .Last(path => path.EndsWith(LogFiles.LogSuffix, StringComparison.Ordinal)));
        var last = cluster.StartNode(3);
        await cluster.WhenAsync(
            "broker 3 reports its loss", () => last.Host.Repairs.Damage.Any(damage => damage.Range.To == 30));
        Assert.NotEqual(ErrorCode.None, (await last.AppendAsync(Orders, Batches.Plain(), acks: 0)).Error);
        cluster.StartNode(1);
        cluster.StartNode(2);
        await cluster.WaitUntilInSyncAsync(Orders);
        Assert.All(cluster.Nodes.Values, node => Assert.Equal(bytes, TestCluster.ReadLogBytes(node.Find(Orders)!)));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_sole_replica_keeps_records_after_the_damage_and_skips_the_damage_only_if_the_loss_is_accepted(
        bool losesIndexes)
    {
        await using var cluster = Start(Scrubbing);
        cluster.Controller.CreateTopic(Unreplicated.Topic, 1, [1]);
        var bytes = await FillAsync(cluster, Unreplicated);
        await cluster.StopAsync(1);
        var file = CorruptBatch(cluster, 1, Unreplicated, batch: 2);
        var damaged = cluster.DiskOf(1).Content(file);
        if (losesIndexes)
        {
            cluster.DiskOf(1).DeleteFile(Path.ChangeExtension(file, LogFiles.IndexSuffix));
        }

        var node = cluster.StartNode(1);
        await cluster.WhenAsync(
            "the damage is reported",
            () => node.Host.Repairs.Damage.Any() && node.Find(Unreplicated)!.Leadership.IsLeader);
        var report = Assert.Single(node.Host.Repairs.Damage);
        Assert.Equal(
            (Unreplicated, 2L, 3L, false, false),
            (report.Partition, report.Range.From, report.Range.To, report.IsLost, report.HasOtherReplicas));
        for (short version = 4; version <= 18; version++)
        {
            var (data, _) = await FetchAsync(node, Unreplicated, 2, version: version);
            Assert.Equal(
                (ErrorCode.CorruptMessage, 3, -1), (data.ErrorCode, data.DamageEndOffset, data.SnapshotId.EndOffset));
        }

        Assert.Equal(bytes[..(2 * BatchBytes)], TestCluster.ReadLogBytes(node.Find(Unreplicated)!));
        Assert.Equal(bytes[(3 * BatchBytes)..], TestCluster.ReadLogBytes(node.Find(Unreplicated)!, from: 3));

        await cluster.StopAsync(1);
        cluster.Repair = Scrubbing with { AcceptsLoss = new HashSet<TopicPartition> { Unreplicated } };
        node = cluster.StartNode(1);
        await cluster.WhenAsync("the segment is replaced", () => node.Host.Repairs.Repaired > 0);
        Assert.True(Assert.Single(node.Host.Repairs.Damage).IsLost);
        Assert.Equal(
            [.. bytes[..(2 * BatchBytes)], .. bytes[(3 * BatchBytes)..]],
            TestCluster.ReadLogBytes(node.Find(Unreplicated)!));
        Assert.Equal(damaged, cluster.DiskOf(1).Content(file + LogFiles.DamagedSuffix));
    }

    [Theory]
    [InlineData("first segment", 0)]
    [InlineData("last segment", 30)]
    [InlineData("folder", 30)]
    public async Task A_sole_replica_reports_a_deleted_file_and_reuses_no_offsets(string deleted, long lostTo)
    {
        await using var cluster = Start(NoScrubbing);
        cluster.Controller.CreateTopic(Unreplicated.Topic, 1, [1]);
        await FillAsync(cluster, Unreplicated);
        var log = cluster.Nodes[1].Find(Unreplicated)!.Log;
        await cluster.StopAsync(1);
        var segments = cluster.DiskOf(1)
            .Files(log.Folder)
            .Where(path => Path.GetExtension(path) == LogFiles.LogSuffix)
            .Order()
            .ToList();
        cluster.DiskOf(1).DeleteFile(deleted == "first segment" ? segments[0] : segments[^1]);
        if (deleted == "folder")
        {
            cluster.DiskOf(1).DeleteFolder(log.Folder);
        }

        var node = cluster.StartNode(1);
        Assert.Equal(30, (await cluster.AppendAsync(Unreplicated, Batches.Plain())).BaseOffset);
        await cluster.WhenAsync("the loss is reported", () => node.Host.Repairs.Damage.Any(damage => damage.IsLost));
        Assert.Equal(lostTo == 0 ? log.NextSegmentBase(0) : lostTo, Assert.Single(node.Host.Repairs.Damage).Range.To);
        Assert.Equal(
            ErrorCode.None,
            (await FetchAsync(node, Unreplicated, node.Find(Unreplicated)!.Log.LogStartOffset)).Data.ErrorCode);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_lost_segment_restored_from_a_backup_is_served_together_with_newer_records(bool isDeleted)
    {
        await using var cluster = Start(Scrubbing);
        cluster.Controller.CreateTopic(Unreplicated.Topic, 1, [1]);
        var bytes = await FillAsync(cluster, Unreplicated);
        var folder = cluster.Nodes[1].Find(Unreplicated)!.Log.Folder;
        await cluster.StopAsync(1);
        var disk = cluster.DiskOf(1);
        var file = disk.Files(folder).Where(path => Path.GetExtension(path) == LogFiles.LogSuffix).Order().Last();
        var copy = disk.Content(file);
        disk.DeleteFile(file);
        if (!isDeleted)
        {
            disk.Replace(file, copy.AsSpan(0, 2 * BatchBytes), sync: true);
        }

        var node = cluster.StartNode(1);
        await cluster.AppendAsync(Unreplicated, Batches.Plain());
        var newerBytes = TestCluster.ReadLogBytes(node.Find(Unreplicated)!, from: 30);
        await cluster.StopAsync(1);
        disk.Replace(file, copy, sync: true);

        node = cluster.StartNode(1);
        await cluster.WhenAsync(
            "the log is sound", () => node.Find(Unreplicated) is { Leadership.IsLeader: true, Log.Repair.IsNeeded: false });
        Assert.Equal([.. bytes, .. newerBytes], TestCluster.ReadLogBytes(node.Find(Unreplicated)!));
    }

    private static int BatchBytes => Batches.Plain(valueBytes: 300).Length;

    private static TestCluster Start(RepairSettings repair, int seed = 1, params (string, string)[] settings)
    {
        var cluster = new TestCluster(
            seed, keepsEligibleLeaders: seed % 2 == 0, settings: [("log.retention.ms", "-1"), .. settings]);
        cluster.Repair = repair;
        Array.ForEach(TestCluster.Ids, id => cluster.StartNode(id));
        cluster.Controller.CreateTopic(Orders.Topic, 1, TestCluster.Ids);
        return cluster;
    }

    /// <summary>Thirty batches of one record each, in three segments.</summary>
    private static async Task<byte[]> FillAsync(TestCluster cluster, TopicPartition partition)
    {
        for (var i = 0; i < 30; i++)
        {
            await cluster.AppendAsync(partition, Batches.Plain(valueBytes: 300));
        }

        await (partition == Orders ? cluster.WaitUntilInSyncAsync(partition) : Task.CompletedTask);
        return TestCluster.ReadLogBytes(cluster.LeaderOf(partition)!.Find(partition)!);
    }

    private static string CorruptBatch(TestCluster cluster, int broker, TopicPartition partition, int batch)
    {
        var file = LogFiles.Path(Path.Combine(TestNode.PathOf(1), partition.ToString()), 0, LogFiles.LogSuffix);
        cluster.DiskOf(broker).CorruptByte(file, (batch * BatchBytes) + 100);
        return file;
    }

    private static async Task StopAsync(TestCluster cluster, int victim, Moment moment)
    {
        switch (moment)
        {
            case Moment.Stopped or Moment.AllStopped:
                foreach (var id in TestCluster.Ids.Where(id => id == victim || moment == Moment.AllStopped)
                    .OrderBy(id => id == victim))
                {
                    await cluster.StopAsync(id);
                }

                break;
            case Moment.PowerCut:
                await CompactedReplicaTests.StopAsync(cluster, victim, losesPower: true);
                break;
            case Moment.PowerCutOfAll:
                await cluster.CutPowerAsync(last: victim);
                break;
        }
    }

    /// <summary>The files of the partition, and those of the log directory except its identity.</summary>
    private static List<string> ListDamageableFiles(TestCluster cluster, int broker) =>
    [
        .. cluster.DiskOf(broker).AllFiles.Where(path => Path.GetFileName(path) != MetaProperties.FileName
            && Path.GetExtension(path) is not (LogFiles.TemporarySuffix or LogFiles.DeletedSuffix
                or LogFiles.DamagedSuffix)),
    ];

    private static List<string> DamageRandomFiles(TestCluster cluster, int broker, Moment moment, Random random)
    {
        var disk = cluster.DiskOf(broker);
        if (moment != Moment.Running && random.Next(20) == 0)
        {
            disk.DeleteFolder(Path.Combine(TestNode.PathOf(1), Orders.ToString()));
            return ["deleted the folder"];
        }

        // Pick one or two files. All kinds of file are equally likely, except that segments get extra weight. On a
        // running broker, skip the directory's checkpoints, because the broker constantly rewrites them.
        var kinds = ListDamageableFiles(cluster, broker)
            .Where(path => moment != Moment.Running || path.Contains(Orders.ToString(), StringComparison.Ordinal))
            .GroupBy(path => Path.HasExtension(path) ? Path.GetExtension(path) : path).ToList();
        var records = kinds.Single(kind => kind.Key == LogFiles.LogSuffix);
        var chosen = Enumerable.Range(0, random.Next(1, 3)).Select(_ => PickFile()).Distinct().ToList();
        // Damage to a transaction index is detected with the summary file, so do not damage both.
        if (chosen.Exists(path => path.EndsWith(LogFiles.TransactionIndexSuffix, StringComparison.Ordinal)))
        {
            chosen.RemoveAll(path => path.EndsWith(LogFiles.Summary, StringComparison.Ordinal));
        }

        return chosen.ConvertAll(path => FileDamage.Apply(disk, path, random));

        string PickFile()
        {
            var kind = random.Next(3) == 0 ? records : kinds[random.Next(kinds.Count)];
            var index = random.Next(3) == 0 ? kind.Count() - 1 : random.Next(kind.Count());
            return kind.ElementAt(index);
        }
    }

    private static List<AbortedTransaction> GetAbortedTransactions(Replica replica) =>
        [.. replica.Log.AbortedTransactions(0, replica.Log.LogEndOffset)];

    /// <summary>
    /// Reads the partition from the start, like a consumer that skips CRC checks and retries every error. If a
    /// preferred broker is given, elects that broker first.
    /// </summary>
    private static async Task<byte[]> ConsumeAsync(
        TestCluster cluster,
        TopicPartition partition,
        int? preferred,
        long endOffset,
        List<AbortedTransaction> aborted,
        Func<string> describe)
    {
        var bytes = new List<byte>();
        var offset = 0L;
        var isElected = false;
        await cluster.WhenAsync("the consumer has read everything", async () =>
        {
            for (var before = -1L; before < offset && offset < endOffset;)
            {
                before = offset;
                await FetchNextAsync();
            }

            return offset >= endOffset;
        }, describe);
        return [.. bytes];

        async Task FetchNextAsync()
        {
            if (preferred is { } broker && !isElected && cluster.Controller.TryElect(partition, broker))
            {
                isElected = true;
            }

            if (cluster.LeaderOf(partition) is not { } leader
                || leader.Find(partition) is not { Leadership.IsLeader: true }
                || (preferred > 0 && !isElected))
            {
                return;
            }

            var from = offset;
            var (data, read) = await FetchAsync(leader, partition, offset);
            Assert.True(data.ErrorCode != ErrorCode.OffsetOutOfRange, describe());
            var rest = read.AsMemory();
            while (RecordBatchHeader.TryRead(rest.Span, out var header) == ErrorCode.None
                && header.SizeInBytes <= rest.Length)
            {
                bytes.AddRange(rest.Span[..header.SizeInBytes]);
                offset = header.NextOffset;
                rest = rest[header.SizeInBytes..];
            }

            var (committed, _) = await FetchAsync(leader, partition, from, isolationLevel: 1);
            if (committed is { ErrorCode: ErrorCode.None, Records.IsEmpty: false })
            {
                var served = committed.AbortedTransactions!.Select(
                    transaction => (transaction.ProducerId, transaction.FirstOffset)).ToList();
                var needed = aborted.Where(
                    transaction => transaction.FirstOffset <= from && transaction.LastOffset >= from);
                Assert.True(
                    served.TrueForAll(found => aborted.Exists(known => (known.ProducerId, known.FirstOffset) == found)),
                    describe());
                Assert.True(
                    needed.All(transaction => served.Contains((transaction.ProducerId, transaction.FirstOffset))),
                    describe());
            }
        }
    }

    private static async Task<(FetchResponse.PartitionData Data, byte[] Bytes)> FetchAsync(
        TestNode node, TopicPartition partition, long offset, sbyte isolationLevel = 0, short? version = null)
    {
        var wanted = new FetchRequest.FetchPartition
        {
            Partition = partition.Partition,
            FetchOffset = offset,
            PartitionMaxBytes = 1500,
        };
        var request = new FetchRequest
        {
            MaxBytes = int.MaxValue,
            IsolationLevel = isolationLevel,
            Topics =
            [
                new() { Topic = partition.Topic, TopicId = node.Find(partition)!.Id.TopicId, Partitions = [wanted] },
            ],
        };
        var data = ((FetchResponse)await node.RequestAsync(ApiKey.Fetch, request, version)).Responses[0].Partitions[0];
        using var records = data.Records;
        var bytes = new byte[records.Length];
        return (data, bytes[..(records.Source?.Read(0, bytes) ?? 0)]);
    }

    /// <summary>
    /// Waits until every broker has checked its whole log without finding anything, and all are in sync.
    /// </summary>
    private static async Task WaitForRepairAsync(TestCluster cluster, TopicPartition partition, Func<string> describe)
    {
        await Task.WhenAll(cluster.Nodes.Values.Select(WhenCleanAsync));
        await cluster.WaitUntilInSyncAsync(partition);

        Task WhenCleanAsync(TestNode node)
        {
            var repairs = node.Host.Repairs;
            var cleanAfter = long.MaxValue;
            var repaired = -1L;
            return Wait.WhenAsync(repairs.Scrubber.NextPass, () =>
            {
                var isSound = node.Find(partition) is { Log.Repair.IsNeeded: false };
                if (!isSound || repairs.Repaired != repaired)
                {
                    repaired = repairs.Repaired;
                    // The pass that runs now may have begun before the damage.
                    cleanAfter = isSound ? repairs.Scrubber.Passes + 2 : long.MaxValue;
                    return false;
                }

                cleanAfter = Math.Min(cleanAfter, repairs.Scrubber.Passes + 2);
                return repairs.Scrubber.Passes >= cleanAfter && !node.Find(partition)!.Log.Repair.IsNeeded;
            }, describe, $"broker {node.Id} is repaired");
        }
    }

    /// <summary>Plain and transactional batches of many sizes, with changes of the leader in between.</summary>
    private sealed class MixedWriter(TestCluster cluster, Random random)
    {
        private readonly int[] _sequences = new int[3];
        private readonly bool[] _isOpen = new bool[3];

        /// <summary>
        /// Must be recent. Otherwise a restarted broker expires the producers, which delays their next batches.
        /// </summary>
        private long _timestamp = DateTimeOffset.UtcNow.AddHours(-1).ToUnixTimeMilliseconds();

        public async Task WriteAsync(int batches)
        {
            for (; batches > 0; batches--)
            {
                if (random.Next(15) == 0)
                {
                    cluster.Controller.TryElect(Orders, TestCluster.Ids[random.Next(3)]);
                    await cluster.WhenAsync(
                        "the new leader leads",
                        () => cluster.LeaderOf(Orders)?.Find(Orders)?.Leadership is { IsLeader: true } role
                            && role.Epoch == cluster.Controller.Find(Orders).LeaderEpoch);
                }

                await cluster.AppendAsync(Orders, CreateNextBatch());
            }
        }

        private byte[] CreateNextBatch()
        {
            var producer = random.Next(6);
            _timestamp += random.Next(1000);
            if (producer >= 3)
            {
                return Batches.Plain(random.Next(1, 4), random.Next(4) == 0 ? 1200 : random.Next(200), _timestamp);
            }

            var ends = _isOpen[producer] && random.Next(2) == 0;
            _isOpen[producer] = !ends;
            if (ends)
            {
                return Batches.Marker(producer, 0, commit: random.Next(3) == 0, timestampMs: _timestamp);
            }

            var sequence = _sequences[producer]++;
            return Batches.Idempotent(producer, 0, sequence, transactional: true, timestampMs: _timestamp);
        }
    }
}
