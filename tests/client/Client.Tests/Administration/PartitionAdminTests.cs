using Milena.Model;
using Milena.Support;

namespace Milena.Client.Tests.Administration;

[Collection(MilenaServer.Collection)]
[Trait("Set", "Full")]
public sealed class PartitionAdminOnMilenaTests(MilenaServer server) : PartitionAdminTests(server);

[Collection(KafkaServer.Collection)]
[Trait("Set", "Full")]
public sealed class PartitionAdminOnKafkaTests(KafkaServer server) : PartitionAdminTests(server);

public abstract class PartitionAdminTests(IAdminServer server) : AdministrationTest(server)
{
    [SkippableFact]
    public async Task ListOffsets_finds_offsets_by_timestamp_earliest_and_latest()
    {
        await Admin.CreateTopicAsync("timed", partitions: 2);
        var start = DateTimeOffset.FromUnixTimeMilliseconds(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds())
            .AddMinutes(-10);
        foreach (var minute in new[] { 1, 5, 3 })
        {
            await Client.Producer.SendAsync(
                "timed", null, [1], partition: 1, timestamp: start.AddMinutes(minute));
        }

        var partition = new TopicPartition("timed", 1);

        async Task<FoundOffset> Find(OffsetSpec spec) =>
            (await Admin.ListOffsetsAsync(
                new Dictionary<TopicPartition, OffsetSpec> { [partition] = spec }))[partition];

        Assert.Equal(
            (1, start.AddMinutes(5)),
            ((await Find(OffsetSpec.At(start.AddMinutes(2)))).Offset,
                (await Find(OffsetSpec.At(start.AddMinutes(2)))).Timestamp));
        Assert.Null((await Find(OffsetSpec.At(start.AddMinutes(6)))).Offset);
        Assert.Equal(1, (await Find(OffsetSpec.MaxTimestamp)).Offset);
        Assert.Equal(
            [0, 0L],
            (await Admin.ListOffsetsAsync("timed", OffsetSpec.Earliest)).Values.Select(found => found.Offset!.Value));
        var ends = await Admin.ListOffsetsAsync("timed", OffsetSpec.Latest);
        Assert.Equal((0, 3), (ends[0].Offset, ends[1].Offset));
    }

    [SkippableFact]
    public async Task DeleteRecords_deletes_up_to_an_offset_or_all_records()
    {
        await Admin.CreateTopicAsync("shrinking", partitions: 1);
        for (var number = 0; number < 4; number++)
        {
            await Client.SendAsync("shrinking", "key", number);
        }

        var partition = new TopicPartition("shrinking", 0);
        Assert.Equal(3, await Admin.DeleteRecordsAsync(partition, before: 3));
        Assert.Equal(3, (await Admin.ListOffsetsAsync("shrinking", OffsetSpec.Earliest))[0].Offset);
        var beyond = await Assert.ThrowsAsync<ClientException>(() => Admin.DeleteRecordsAsync(partition, before: 10));
        Assert.Equal(ErrorCode.OffsetOutOfRange, beyond.Code);
        Assert.Equal(4, await Admin.DeleteRecordsAsync(partition, before: null));
    }

    [SkippableFact]
    public async Task A_missing_partition_fails_only_its_own_result()
    {
        await Admin.CreateTopicAsync("short", partitions: 1);
        await Admin.DescribeTopicAsync("short");
        var found = await Admin.ListOffsetsAsync(new Dictionary<TopicPartition, OffsetSpec>
        {
            [new("short", 0)] = OffsetSpec.Latest,
            [new("nowhere", 0)] = OffsetSpec.Latest,
        });
        Assert.Equal(0, found[new("short", 0)].Offset);
        Assert.Equal(ErrorCode.UnknownTopicOrPartition, found.Errors[new("nowhere", 0)].Code);
        Assert.Throws<ClientException>(() => found[new("nowhere", 0)]);
    }

    [SkippableFact]
    public async Task An_unneeded_election_succeeds_and_an_election_for_an_unknown_partition_fails()
    {
        // Create the topic with another client. The creating client assumes that an unknown partition means stale
        // metadata, and would retry for seconds.
        await using (var creator = MilenaClient.Connect(Address))
        {
            await creator.Admin.CreateTopicAsync("led", partitions: 2);
        }

        var elected = await Admin.ElectLeadersAsync([new("led", 0), new("led", 1), new("led", 7)]);
        Assert.Equal(
            [new("led", 0), new TopicPartition("led", 1)], elected.Succeeded.OrderBy(partition => partition.Partition));
        Assert.Equal(ErrorCode.UnknownTopicOrPartition, elected.Errors[new("led", 7)].Code);
        await Server.WhenAsync(
            async () => (await Admin.ElectLeadersAsync()).Succeeded.Contains(new TopicPartition("led", 1)),
            expected: "an election of all partitions is about this one too");
    }

    [SkippableFact]
    public async Task A_partition_can_be_reassigned_only_to_existing_brokers()
    {
        var broker = (await Admin.DescribeClusterAsync()).Brokers.Single().Id;
        await Admin.CreateTopicAsync("settled", partitions: 1);
        var partition = new TopicPartition("settled", 0);
        await Admin.ReassignPartitionAsync(partition, [broker]);
        Assert.Equal(
            ErrorCode.InvalidReplicaAssignment,
            (await Assert.ThrowsAsync<ClientException>(() => Admin.ReassignPartitionAsync(partition, [broker + 77])))
                .Code);
        var cancelled = await Admin.ReassignPartitionsAsync(
            new Dictionary<TopicPartition, IReadOnlyList<int>?> { [partition] = null });
        Assert.Equal(ErrorCode.NoReassignmentInProgress, cancelled.Errors[partition].Code);
        Assert.Empty(await Admin.ListReassignmentsAsync());
    }

    [SkippableFact]
    public async Task A_replica_moves_to_the_other_log_directory_of_its_broker()
    {
        var broker = (await Admin.DescribeClusterAsync()).Brokers.Single().Id;
        await Admin.CreateTopicAsync("moving", partitions: 1);
        await Client.SendAsync("moving", "key", "value");
        var partition = new TopicPartition("moving", 0);

        // Kafka may briefly list a replica in both directories while the move completes.
        async Task<List<LogDirectory>> FindReplicaDirectoriesAsync() =>
            [
                .. (await Admin.DescribeLogDirectoriesAsync(partitions: [partition]))[broker]
                    .Where(directory => directory.Replicas.Any(replica => !replica.IsFuture))
            ];

        var before = Assert.Single(await FindReplicaDirectoriesAsync());
        Assert.Equal((null, partition), (before.Error, before.Replicas.Single().Partition));
        Assert.True(
            before.Replicas.Single().SizeBytes > 0
                && before.UsableBytes > 0
                && before.TotalBytes >= before.UsableBytes);
        var target = Server.Directories.Single(path => path != before.Path);
        await Admin.MoveReplicaAsync(new Replica(partition, broker), target);
        // Poll, because brokers send no notification when a log has moved.
        await Wait.UntilAsync(
            async () => await FindReplicaDirectoriesAsync() is [var home] && home.Path == target,
            expected: "the replica has moved");

        var nowhere = await Assert.ThrowsAsync<ClientException>(
            () => Admin.MoveReplicaAsync(new Replica(partition, broker), "/no/such/directory"));
        Assert.Equal(ErrorCode.LogDirNotFound, nowhere.Code);
        var absent = await Admin.DescribeLogDirectoriesAsync([broker, broker + 77]);
        Assert.Equal(ErrorCode.BrokerNotAvailable, absent.Errors[broker + 77].Code);
        Assert.Equal(2, absent[broker].Count);
    }
}
