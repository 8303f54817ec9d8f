using Milena.Coordinators.Groups;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Broker.Tests.Coordinators.Groups;

/// <summary>Compares Milena's <c>__consumer_offsets</c> records with those written by a Kafka 4.3.1 broker.</summary>
public sealed class GroupRecordsTests
{
    private static readonly DateTimeOffset RecordTime = DateTimeOffset.UnixEpoch;

    /// <summary>Kafka's five records: new empty group, stable group, two offset commits, empty group again.</summary>
    private static IReadOnlyList<(byte[] Key, byte[]? Value)> ReferenceRecords() =>
        new RecordedLog(
            File.ReadAllBytes(
                Path.Combine(AppContext.BaseDirectory, "Coordinators", "Reference", "consumer-offsets.log"))).Records;

    private static GroupCoordinator NewCoordinator() => new(new GroupSettings(), Guid.NewGuid);

    private static void Replay(GroupCoordinator coordinator, (byte[] Key, byte[]? Value) record) =>
        coordinator.Replay(record.Key, record.Value, RecordTime);

    [Fact]
    public void Records_written_by_Kafka_can_be_replayed()
    {
        var records = ReferenceRecords();
        Assert.Equal(5, records.Count);
        var coordinator = NewCoordinator();
        Replay(coordinator, records[0]);
        Assert.Equal(
            (GroupState.Empty, 0), (coordinator.Snapshot().Single().State, coordinator.Snapshot().Single().Generation));
        Replay(coordinator, records[1]);
        var stable = coordinator.Snapshot().Single();
        Assert.Equal(("readers", GroupState.Stable, 1), (stable.GroupId, stable.State, stable.Generation));
        Assert.Equal(("consumer", "range"), (stable.ProtocolType, stable.ProtocolName));
        Assert.StartsWith("rdkafka-5ca71505", stable.LeaderId);
        Assert.Contains("client=rdkafka/127.0.0.1 timeouts=45000,300000", stable.Members);
        Replay(coordinator, records[2]);
        Replay(coordinator, records[3]);
        Replay(coordinator, records[4]);
        var empty = coordinator.Snapshot().Single();
        Assert.Equal((GroupState.Empty, 2), (empty.State, empty.Generation));
        Assert.Equal(("consumer", null, null), (empty.ProtocolType, empty.ProtocolName, empty.LeaderId));
        Assert.StartsWith("orders-0 CommittedOffset { Offset = 12024, LeaderEpoch = -1, Metadata = ", empty.Offsets);
        Assert.Contains("TopicId = 29c44f96-f5e0-4514-8259-bc5e73175c2a", empty.Offsets);
        Assert.Equal((0, 0), (coordinator.UnknownRecords, coordinator.MalformedRecords));
    }

    [Fact]
    public void The_same_requests_produce_the_same_records_as_Kafka()
    {
        var reference = ReferenceRecords();
        var harness = new GroupHarness();
        harness.TopicIds["orders"] = new Guid("29c44f96-f5e0-4514-8259-bc5e73175c2a");
        var client = new GroupMemberClient(harness, "readers")
        {
            SessionTimeoutMs = 45_000,
            RebalanceTimeoutMs = 300_000,
            ClientId = "rdkafka",
        };
        var join = client.JoinWithNewId();
        harness.AdvanceUntilResponse(join);
        client.ApplyJoinResponse(join);
        client.Sync((client.MemberId, "share"));
        client.Commit("orders", 0, 100);
        client.Commit("orders", 0, 12_024);
        client.Leave();
        Assert.Equal(reference.Count, harness.Log.Count);
        foreach (var (expected, actual) in reference.Zip(harness.Log))
        {
            Assert.Equal(Convert.ToHexString(expected.Key), Convert.ToHexString(actual.Key));
            Assert.Equal(expected.Value![..2], actual.Value![..2]);
        }

        // Compare the offset commit except for its timestamp, in bytes 15 to 22.
        Assert.Equal(
            Convert.ToHexString(reference[3].Value!.AsSpan(0, 15)),
            Convert.ToHexString(harness.Log[3].Value!.AsSpan(0, 15)));
        Assert.Equal(
            Convert.ToHexString(reference[3].Value!.AsSpan(23)), Convert.ToHexString(harness.Log[3].Value!.AsSpan(23)));
        // Compare the group metadata up to its state timestamp.
        Assert.Equal(reference[4].Value!.Length, harness.Log[4].Value!.Length);
        Assert.Equal(
            Convert.ToHexString(reference[4].Value!.AsSpan(0, 20)),
            Convert.ToHexString(harness.Log[4].Value!.AsSpan(0, 20)));
        Assert.Equal(
            Convert.ToHexString(reference[0].Value!.AsSpan(0, 12)),
            Convert.ToHexString(harness.Log[0].Value!.AsSpan(0, 12)));
    }

    [Fact]
    public void Legacy_offset_commit_records_can_be_replayed()
    {
        var coordinator = NewCoordinator();
        var key = GroupHarness.Encode(new LegacyOffsetCommitKey { Group = "old", Topic = "orders", Partition = 2 }, 0);
        var value = GroupHarness.Encode(
            new LegacyOffsetCommitValue { Offset = 17, Metadata = "m", CommitTimestamp = 5 }, 0);
        coordinator.Replay([0, 0, .. key], [0, 0, .. value], RecordTime);
        Assert.Contains("orders-2 CommittedOffset { Offset = 17", coordinator.Snapshot().Single().Offsets);
    }

    [Fact]
    public void Unknown_record_types_are_counted_and_skipped()
    {
        var coordinator = NewCoordinator();
        coordinator.Replay([0, 99, 0, 1, (byte)'g'], [0, 0, 0, 0, 0, 1], RecordTime);
        coordinator.Replay([0x7F, 0xFF], null, RecordTime);
        Assert.Equal((2, 0, 0), (coordinator.UnknownRecords, coordinator.MalformedRecords, coordinator.GroupCount));
    }

    [Fact]
    public void Truncated_records_are_counted_as_malformed_and_skipped()
    {
        foreach (var (key, value) in ReferenceRecords())
        {
            for (var length = 0; length < key.Length; length++)
            {
                var coordinator = NewCoordinator();
                coordinator.Replay(key[..length], value, RecordTime);
                Assert.Equal((1, 0), (coordinator.MalformedRecords, coordinator.GroupCount));
            }

            for (var length = 0; length < value!.Length; length++)
            {
                var coordinator = NewCoordinator();
                coordinator.Replay(key, value[..length], RecordTime);
                Assert.Equal((1, 0), (coordinator.MalformedRecords, coordinator.GroupCount));
            }
        }
    }

    [Fact]
    public void Values_with_a_future_version_are_skipped()
    {
        var (key, value) = ReferenceRecords()[0];
        value![1] = 9;
        var coordinator = NewCoordinator();
        Replay(coordinator, (key, value));
        Assert.Equal((1, 0), (coordinator.MalformedRecords, coordinator.GroupCount));
    }

    [Fact]
    public void Tombstones_delete_offsets_and_groups()
    {
        var coordinator = NewCoordinator();
        var records = ReferenceRecords();
        foreach (var record in records)
        {
            Replay(coordinator, record);
        }

        Replay(coordinator, (records[3].Key, null));
        Assert.Equal("", coordinator.Snapshot().Single().Offsets);
        Replay(coordinator, (records[0].Key, null));
        Assert.Equal(0, coordinator.GroupCount);
        Replay(coordinator, (records[0].Key, null));
        Replay(coordinator, (records[3].Key, null));
        Assert.Equal(0, coordinator.GroupCount);
    }

    [Theory]
    [InlineData("", 50, 0)]
    [InlineData("group", 50, 47)]
    [InlineData("readers", 50, 28)]
    [InlineData("my-group", 50, 12)]
    [InlineData("polygenelubricants", 50, 0)]
    public void PartitionFor_matches_the_Java_implementation(string group, int partitions, int expected) =>
        Assert.Equal(expected, GroupCoordinator.PartitionFor(group, partitions));
}
