using System.Text;
using Milena.Metadata.Log;
using Milena.Metadata.Quorum;
using Milena.Metadata.Snapshots;
using Milena.Model;
using Milena.Protocol;
using Milena.Storage;
using Milena.Support;

namespace Milena.Broker.Tests.Quorum;

public sealed class QuorumLogTests : IDiskErrorSink
{
    private static readonly string Directory = Path.GetFullPath("/data");
    private static readonly string StatePath = Path.Combine(
        Directory, "__cluster_metadata-0", QuorumStateFile.FileName);

    private readonly FaultyDisk _disk = new();
    private readonly List<Exception> _failures = [];

    private LogEnvironment Environment => new(_disk, TestClock.Create(), new Random(1), this);

    void IDiskErrorSink.DiskFailed(string logDirectory, Exception error) => _failures.Add(error);

    [Fact]
    public void The_election_state_file_uses_the_Kafka_format()
    {
        using var log = QuorumLog.Open(Directory, true, Environment, new MetadataLogSettings());
        var state = new ElectionState(7, 2, new ReplicaKey(2, new Guid("00112233-4455-6677-8899-aabbccddeeff")));
        log.WriteElectionState(state);
        Assert.Equal(
            """{"leaderId":2,"leaderEpoch":7,"votedId":2,"votedDirectoryId":"ABEiM0RVZneImaq7zN3u_w","data_version":1}""",
            Encoding.UTF8.GetString(_disk.Content(StatePath)));
        Assert.Equal(state, log.ReadElectionState());
    }

    [Fact]
    public void The_election_state_of_an_older_Kafka_is_read()
    {
        using var log = QuorumLog.Open(Directory, true, Environment, new MetadataLogSettings());
        _disk.SetContent(
            StatePath,
            """{"clusterId":"","leaderId":-1,"leaderEpoch":3,"votedId":1,"appliedOffset":0,"currentVoters":[{"voterId":1}],"data_version":0}"""u8.ToArray());
        Assert.Equal(new ElectionState(3, null, new ReplicaKey(1, Guid.Empty)), log.ReadElectionState());
    }

    [Theory]
    [InlineData("")]
    [InlineData("{")]
    [InlineData("""{"leaderId":1,"votedId":1,"votedDirectoryId":"AAAAAAAAAAAAAAAAAAAAAA","data_version":1}""")]
    [InlineData(
        """{"leaderId":1,"leaderEpoch":"x","votedId":1,"votedDirectoryId":"AAAAAAAAAAAAAAAAAAAAAA","data_version":1}""")]
    [InlineData("""{"leaderId":1,"leaderEpoch":1,"votedId":1,"votedDirectoryId":"?","data_version":1}""")]
    [InlineData(
        """{"leaderId":1,"leaderEpoch":1,"votedId":1,"votedDirectoryId":"AAAAAAAAAAAAAAAAAAAAAA","data_version":2}""")]
    public void A_corrupt_election_state_file_throws_instead_of_forgetting_the_vote(string content)
    {
        using var log = QuorumLog.Open(Directory, true, Environment, new MetadataLogSettings());
        _disk.SetContent(StatePath, Encoding.UTF8.GetBytes(content));
        Assert.Throws<InvalidDataException>(() => log.ReadElectionState());
    }

    [Fact]
    public void CheckRecords_rejects_an_unknown_record_type()
    {
        using var log = QuorumLog.Open(Directory, false, Environment, new MetadataLogSettings());
        log.Append(MetadataRecords.ToBatch([new TopicRecord { Name = "orders", TopicId = Guid.NewGuid() }], nowMs: 0));
        log.CheckRecords();
        using var unknown = new RecordBatchBuilder { BaseOffset = 1 };
        log.Append(unknown.Add(0, null, [1, 99, 0]).Build());
        Assert.Contains("at offset 1", Assert.Throws<InvalidDataException>(log.CheckRecords).Message);
    }

    [Fact]
    public void Flushed_records_and_the_vote_survive_a_crash()
    {
        for (var seed = 0; seed < 50; seed++)
        {
            var random = new Random(seed);
            var log = QuorumLog.Open(Directory, false, Environment, new MetadataLogSettings());
            var outline = log.Outline(VoterSet.Empty);
            var epoch = outline.LastEpoch + 1;
            log.WriteElectionState(new ElectionState(epoch, null, MachineFixture.KeyOf(seed)));
            var flushed = outline.EndOffset;
            for (var i = random.Next(10); i >= 0; i--)
            {
                log.Append(MachineFixture.Batch(outline.EndOffset, epoch, records: 2));
                outline.Appended(MachineFixture.Batch(outline.EndOffset, epoch, records: 2));
                if (random.Next(3) == 0)
                {
                    log.Flush();
                    flushed = outline.EndOffset;
                }
            }

            log.Dispose();
            _disk.Crash(random);
            using var reopened = QuorumLog.Open(Directory, false, Environment, new MetadataLogSettings());
            var end = reopened.Outline(VoterSet.Empty).EndOffset;
            Assert.True(
                end >= flushed && end <= outline.EndOffset,
                $"seed {seed}: {end} after a crash, where {flushed} of {outline.EndOffset} were flushed");
            Assert.Equal(new ElectionState(epoch, null, MachineFixture.KeyOf(seed)), reopened.ReadElectionState());
        }
    }

    [Fact]
    public void A_crash_while_a_snapshot_replaces_the_log_leaves_either_the_old_log_or_the_snapshot()
    {
        var kept = 0;
        var replaced = 0;
        for (var seed = 0; seed < 300; seed++)
        {
            var disk = new FaultyDisk();
            var random = new Random(seed);
            var environment = new LogEnvironment(disk, TestClock.Create(), random, this);
            var settings = new MetadataLogSettings { SegmentBytes = 200 };
            var id = new SnapshotId(6, 5);
            var log = QuorumLog.Open(Directory, false, environment, settings);
            // Fill the log with records of an older epoch, beyond the snapshot's end offset.
            for (var offset = 0; offset < 10; offset++)
            {
                log.Append(MachineFixture.Batch(offset, 3));
            }

            log.Flush();
            var operationsUntilCrash = random.Next(40);
            disk.Fault = (_, _) =>
            {
                operationsUntilCrash--;
                if (operationsUntilCrash < 0)
                {
                    throw new IOException("The machine is gone.");
                }
            };
            var flushed = 0L;
            try
            {
                using (var part = log.BeginSnapshot(id))
                {
                    foreach (var batch in SnapshotBatches.Of(
                        id, 1, [new NoOpRecord()], VoterSet.Of(MachineFixture.VoterOf(1)).ToRecord()))
                    {
                        part.Append(batch);
                    }

                    part.Freeze();
                }

                log.ResetTo(id);
                log.Append(MachineFixture.Batch(6, 5));
                log.Append(MachineFixture.Batch(7, 6));
                log.Flush();
                flushed = 8;
            }
            catch (IOException)
            {
                // The simulated crash interrupted one of the steps.
            }

            // The disk fault stays active, so pending deletions in Dispose may fail too.
            Assert.True(Record.Exception(log.Dispose) is null or IOException);
            disk.Fault = null;
            disk.Crash(random);
            using var reopened = QuorumLog.Open(Directory, false, environment, settings);
            var outline = reopened.Outline(VoterSet.Empty);
            if (reopened.TakeRestored() is null)
            {
                Assert.True(
                    (0L, 10L, 3, 0L) == (outline.StartOffset, outline.EndOffset, outline.LastEpoch, flushed),
                    $"seed {seed}: the old log is not whole");
                kept++;
                continue;
            }

            Assert.True(
                outline.StartOffset == 6 && outline.Voters.Count == 1,
                $"seed {seed}: a snapshot, and a log from {outline.StartOffset} with the voters {outline.Voters}");
            Assert.True(
                outline.EndOffset >= Math.Max(6, flushed)
                    && outline.LastEpoch == (int)outline.EndOffset - (outline.EndOffset == 6 ? 1 : 2),
                $"seed {seed}: the log ends at {outline.EndOffset} in epoch {outline.LastEpoch}");
            replaced++;
        }

        Assert.True(kept > 30 && replaced > 30, $"{kept} old histories and {replaced} new ones: both have to be seen");
    }

    [Fact]
    public void A_disk_error_while_writing_the_election_state_is_reported()
    {
        using var log = QuorumLog.Open(Directory, true, Environment, new MetadataLogSettings());
        _disk.Fault = (operation, path) =>
        {
            if (operation == DiskOperation.Sync && path.StartsWith(StatePath, StringComparison.Ordinal))
            {
                throw new IOException("the disk is gone");
            }
        };
        Assert.Throws<LogIOException>(() => log.WriteElectionState(new ElectionState(1, null, null)));
        Assert.Single(_failures);
    }

    [Fact]
    public async Task QuorumLog_opens_a_log_written_by_LocalMetadataLog()
    {
        Assert.True(
            LogDirectory.TryOpen(Directory, "cluster", 1, Environment, out var directory, out var problem), problem);
        var local = LocalMetadataLog.Open(directory!, Environment, new MetadataLogSettings());
        local.Start(new Ignoring());
        local.Append(1, [new TopicRecord { Name = "orders", TopicId = Guid.NewGuid() }]);
        await local.DisposeAsync();
        using var log = QuorumLog.Open(Directory, true, Environment, new MetadataLogSettings());
        Assert.Equal(1, log.Outline(VoterSet.Empty).EndOffset);
        Assert.Equal(new ElectionState(1, null, null), log.ReadElectionState());
    }

    private sealed class Ignoring : IMetadataLogListener
    {
        public void Committed(IReadOnlyList<IMessage> records, long lastOffset, int epoch, bool isSnapshot)
        {
        }

        public void BecameLeader(int epoch)
        {
        }

        public void LostLeadership(Exception? cause)
        {
        }
    }
}
