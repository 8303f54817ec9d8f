using Milena.Client;
using Milena.Faults.Nodes;
using Milena.Model;
using Milena.Protocol;
using Milena.Support;

namespace Milena.Faults.Tests;

/// <summary>Nodes with a disk that fills up beyond its reserve, or that fails.</summary>
[Trait("Set", "Full")]
public sealed class FullDiskTests
{
    private const string Topic = "kept";
    private const int Partitions = 4;
    private const int ValueBytes = 100_000;
    private const int MaxBatches = 1000;

    [SkippableFact]
    public void A_full_disk_rejects_only_its_own_writes_and_loses_no_acknowledged_record()
    {
        Skip.If(SmallDisk.WhyNot is not null, SmallDisk.WhyNot);
        using var disk = new SmallDisk(megabytes: 40);
        using var node = new NodeProcess();
        var directories = $"{node.Data},{Path.Combine(disk.Folder, "data")}";
        node.Start("--data", directories);
        var acknowledged = new long[Partitions];
        var rejectedPartitions = new List<int>();
        using (var client = new WireClient("127.0.0.1", node.Port))
        {
            client.CreateTopic(Topic, Partitions);
            Array.Fill(acknowledged, 1);
            Assert.All(
                Enumerable.Range(0, Partitions), partition => Assert.Equal(ErrorCode.None, Produce(client, partition)));
            disk.Fill(leaveKilobytes: 4 << 10);
            for (var batch = 0; batch < MaxBatches && rejectedPartitions.Count == 0; batch++)
            {
                for (var partition = 0; partition < Partitions; partition++)
                {
                    var error = Produce(client, partition);
                    if (error != ErrorCode.None)
                    {
                        Assert.Equal(ErrorCode.KafkaStorageError, error);
                        rejectedPartitions.Add(partition);
                        break;
                    }

                    acknowledged[partition]++;
                }
            }

            Assert.NotEmpty(rejectedPartitions);
            node.AwaitOutput("No space left");
            for (var partition = 0; partition < Partitions; partition++)
            {
                var isOnFullDisk = Directory.Exists(Path.Combine(disk.Folder, "data", $"{Topic}-{partition}"));
                var error = Produce(client, partition);
                Assert.True(
                    error == ErrorCode.None || (isOnFullDisk && error == ErrorCode.KafkaStorageError), $"{error}");
                acknowledged[partition] += error == ErrorCode.None ? 1 : 0;
            }
        }

        node.Kill();
        disk.Free();
        node.Start("--data", directories);
        using var clientAfterRestart = new WireClient("127.0.0.1", node.Port);
        clientAfterRestart.AwaitLeaders(Topic, Partitions);
        for (var partition = 0; partition < Partitions; partition++)
        {
            Assert.InRange(
                EndOffset(clientAfterRestart, partition), acknowledged[partition], acknowledged[partition] + 1);
            Assert.Equal(ErrorCode.None, Produce(clientAfterRestart, partition));
        }
    }

    [SkippableFact]
    public void A_sole_node_on_a_full_disk_rejects_changes_until_there_is_space()
    {
        Skip.If(SmallDisk.WhyNot is not null, SmallDisk.WhyNot);
        using var disk = new SmallDisk(megabytes: 16);
        using var node = new NodeProcess();
        node.Start("--data", Path.Combine(disk.Folder, "data"));
        using var client = new WireClient("127.0.0.1", node.Port);
        client.CreateTopic(Topic, Partitions);
        Assert.Equal(ErrorCode.None, Produce(client, 0));
        disk.Fill(leaveKilobytes: 16);
        Assert.Equal(ErrorCode.KafkaStorageError, Produce(client, 0));
        Assert.Throws<InvalidOperationException>(() => client.CreateTopic("later"));
        Assert.Equal(1, EndOffset(client, 0));

        disk.Free();
        client.CreateTopic("later");
        Assert.Equal(ErrorCode.None, Produce(client, 0));
        Assert.Equal(2, EndOffset(client, 0));
    }

    [SkippableTheory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_topic_can_be_deleted_on_a_disk_that_another_program_has_filled(bool whileNodeIsDown)
    {
        Skip.If(SmallDisk.WhyNot is not null, SmallDisk.WhyNot);
        using var disk = new SmallDisk(megabytes: 40);
        using var node = new NodeProcess();
        var data = Path.Combine(disk.Folder, "data");
        node.Variables.Remove("MILENA_DISK_RESERVE_BYTES");
        node.Start("--data", data);
        await using var client = MilenaClient.Connect(node.Address);
        await client.SendAsync(Topic, "key", "value");
        if (whileNodeIsDown)
        {
            node.Kill();
            disk.Fill(leaveKilobytes: 0);
            node.Start("--data", data);
        }
        else
        {
            disk.Fill(leaveKilobytes: 0);
        }

        await client.Admin.DeleteTopicAsync(Topic);

        Wait.Until(() => !Directory.EnumerateDirectories(data, $"{Topic}-*").Any());
    }

    [SkippableFact]
    public async Task The_doctor_names_a_disk_that_has_bytes_but_no_inodes()
    {
        Skip.If(SmallDisk.WhyNot is not null, SmallDisk.WhyNot);
        using var disk = new SmallDisk(megabytes: 40);
        ExternalProgram.Run("mount", "-o", "remount,nr_inodes=200", disk.Folder).EnsureSuccess();
        using var node = new NodeProcess();
        node.Start("--data", Path.Combine(disk.Folder, "data"), "--set", $"metadata.log.dir={node.Data}");
        await using var client = MilenaClient.Connect(node.Address);

        await client.Admin.CreateTopicAsync(Topic);
        await client.SendAsync(Topic, "key", "value");

        await Wait.UntilAsync(async () =>
        {
            // Again each time, because a checkpoint holds an inode for a moment. The new record makes the next one due.
            await ExternalProgram.RunAsync("sh", "-c", "cd \"$0\" && touch $(seq 200)", disk.Folder);
            await client.SendAsync(Topic, "key", "value");
            var doctor = await NodeProcess.RunAsync("doctor", "--server", node.Address);
            return doctor.Output.Contains("df -i", StringComparison.Ordinal);
        });
    }

    [SkippableFact]
    public void A_node_that_starts_on_a_full_disk_waits_for_space()
    {
        Skip.If(SmallDisk.WhyNot is not null, SmallDisk.WhyNot);
        using var disk = new SmallDisk(megabytes: 40);
        using var node = new NodeProcess { OnLine = FreeWhenNodeWaits };
        disk.Fill(leaveKilobytes: 0);

        node.Start("--data", Path.Combine(disk.Folder, "data"));

        using var client = new WireClient("127.0.0.1", node.Port);
        client.CreateTopic(Topic);
        Assert.Equal(ErrorCode.None, Produce(client, 0));

        void FreeWhenNodeWaits(string line)
        {
            if (line.Contains("A shortage keeps this node from starting", StringComparison.Ordinal))
            {
                disk.Free();
            }
        }
    }

    [SkippableFact]
    public async Task A_directory_that_was_full_at_the_start_is_used_when_it_has_space()
    {
        Skip.If(SmallDisk.WhyNot is not null, SmallDisk.WhyNot);
        using var disk = new SmallDisk(megabytes: 40);
        using var node = new NodeProcess();
        var second = Path.Combine(disk.Folder, "data");
        disk.Fill(leaveKilobytes: 0);
        node.Start("--data", $"{node.Data},{second}");

        disk.Free();
        Wait.Until(() => File.Exists(Path.Combine(second, "meta.properties")));

        await using var client = MilenaClient.Connect(node.Address);
        await client.Admin.CreateTopicAsync(Topic, Partitions);
        Wait.Until(() => Directory.EnumerateDirectories(second, $"{Topic}-*").Any());
    }

    [SkippableFact]
    public void A_leader_with_a_full_disk_is_replaced_without_losing_acknowledged_records()
    {
        Skip.If(SmallDisk.WhyNot is not null, SmallDisk.WhyNot);
        SmallDisk[] disks = [.. Enumerable.Range(0, RealCluster.Replicas).Select(_ => new SmallDisk(megabytes: 40))];
        try
        {
            // Only the full disk may change the leader: not a machine pause, and not the return of leaderships to
            // their preferred brokers, which follows each start of a broker or of a controller.
            string[] settings = ["broker.session.timeout.ms=120000", "auto.leader.rebalance.enable=false"];
            using var cluster = new RealCluster(disks: disks, settings: settings).Start();
            // A random half of a node's replicas is on its small disk. Use enough partitions to include a leader.
            cluster.CreateTopic(Topic, Partitions * 4);
            cluster.WaitUntilAllInSync(Topic);
            // The nodes create the folders after they know of the topic.
            var partitionLeaders = cluster.Describe(Topic)
                .Select(state => (Partition: state.PartitionIndex, Leader: state.LeaderId))
                .ToList();
            Wait.Until(() => partitionLeaders.Exists(IsOnSmallDisk));
            var (partition, leader) = partitionLeaders.Find(IsOnSmallDisk);
            using (var client = new WireClient("127.0.0.1", cluster.Node(leader).Port))
            {
                Wait.Until(() => Produce(client, partition) == ErrorCode.None);
                disks[leader - 1].Fill(leaveKilobytes: 2 << 10);
                var acknowledged = 1;
                var error = Produce(client, partition);
                while (error == ErrorCode.None && acknowledged < MaxBatches)
                {
                    acknowledged++;
                    error = Produce(client, partition);
                }

                Assert.Equal(ErrorCode.KafkaStorageError, error);
                long? endOffset = null;
                Wait.Until(
                    () =>
                    {
                        endOffset = TryProduceAtNewLeader(cluster, partition, leader);
                        return endOffset is not null;
                    },
                    () => $"another node than {leader} takes records. Its log:\n{cluster.Node(leader).Output}");
                Assert.InRange(endOffset!.Value, acknowledged + 1, MaxBatches);
            }

            Assert.True(cluster.Node(leader).IsRunning);
            disks[leader - 1].Free();
            cluster.WaitUntilAllInSync(Topic);
        }
        finally
        {
            Array.ForEach(disks, disk => disk.Dispose());
        }

        bool IsOnSmallDisk((int Partition, int Leader) replica) =>
            Directory.Exists(Path.Combine(disks[replica.Leader - 1].Folder, "data", $"{Topic}-{replica.Partition}"));
    }

    [SkippableTheory]
    [InlineData(true, "which holds the metadata log, failed")]
    [InlineData(false, "the last log directory that worked, failed")]
    public void A_node_exits_with_an_explanation_when_its_only_log_directory_disappears(
        bool holdsMetadata, string reason)
    {
        Skip.If(OperatingSystem.IsWindows(), "Windows renames no folder with open files.");
        using var node = new NodeProcess();
        var logs = Path.Combine(node.Data, "logs");
        var metadata = holdsMetadata ? logs : Path.Combine(node.Data, "metadata");
        node.Start(
            "--data", logs, "--set", $"metadata.log.dir={metadata}", "--set",
            "replica.high.watermark.checkpoint.interval.ms=100");
        Directory.Move(logs, logs + "-gone");
        Assert.Equal(1, node.WaitForExit());
        Assert.Contains(reason, node.Output);
    }

    /// <returns>The end offset at the new leader; null while no other node takes the record.</returns>
    private static long? TryProduceAtNewLeader(RealCluster cluster, int partition, int formerLeader)
    {
        var leader = cluster.Describe(Topic)[partition].LeaderId;
        if (leader <= 0 || leader == formerLeader)
        {
            return null;
        }

        using var client = new WireClient("127.0.0.1", cluster.Node(leader).Port);
        return Produce(client, partition) == ErrorCode.None ? EndOffset(client, partition) : null;
    }

    /// <returns>KafkaStorageError also where the node ended instead of responding.</returns>
    private static ErrorCode Produce(WireClient client, int partition)
    {
        using var builder = new RecordBatchBuilder();
        builder.Add(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(), null, new byte[ValueBytes]);
        var request = new ProduceRequest
        {
            Acks = -1,
            TimeoutMs = (int)Wait.Timeout.TotalMilliseconds,
            TopicData =
            [
                new()
                {
                    Name = Topic,
                    PartitionData = [new() { Index = partition, Records = new Records(builder.Build()) }],
                },
            ],
        };
        return client.Ask(ApiKey.Produce, 12, request) is ProduceResponse response
            ? response.Responses[0].PartitionResponses[0].ErrorCode
            : ErrorCode.KafkaStorageError;
    }

    private static long EndOffset(WireClient client, int partition)
    {
        var request = new ListOffsetsRequest
        {
            ReplicaId = -1,
            Topics = [new() { Name = Topic, Partitions = [new() { PartitionIndex = partition, Timestamp = -1 }] }]
        };
        var response = ((ListOffsetsResponse)client.Ask(ApiKey.ListOffsets, 7, request)!).Topics[0].Partitions[0];
        Assert.Equal(ErrorCode.None, response.ErrorCode);
        return response.Offset;
    }
}
