using Milena.Metadata.Quorum;
using Milena.Metadata.Snapshots;
using Milena.Protocol;
using Milena.Storage;
using Milena.Support;

namespace Milena.Broker.Tests.Quorum;

/// <summary>
/// Damages each file of a replica in many ways. The replica must then still have all acknowledged data, detect what it
/// has lost, or refuse to start.
/// </summary>
public sealed class QuorumRecoveryTests : IDiskErrorSink
{
    private const int EndOffset = 24;
    private const int LastEpoch = 6;

    private static readonly string Directory = Path.GetFullPath("/data");
    private static readonly string Folder = Path.Combine(Directory, "__cluster_metadata-0");
    private static readonly string Checkpoint = Path.Combine(Directory, QuorumCheckpointFile.FileName);
    private static readonly ElectionState Vote = new(8, null, MachineFixture.KeyOf(2));
    private static readonly SnapshotId Snapshot = new(8, 2);

    void IDiskErrorSink.DiskFailed(string logDirectory, Exception error) =>
        Assert.Fail($"Damage was taken for a failed disk: {error}");

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_damaged_voter_keeps_its_vote_and_rejects_candidates_that_lack_its_acknowledged_records(
        bool hasSnapshot)
    {
        var losses = 0;
        foreach (var (disk, damage) in EnumerateDamagedDisks(voters: 3, hasSnapshot))
        {
            // The second start verifies the files that the first start has repaired.
            for (var start = 0; start < 2; start++)
            {
                using var log = Open(disk);
                var outline = log.Outline(VotersOf(3));
                log.BeginCheckpoints(outline.ExtentOf(MachineFixture.KeyOf(1)));
                AssertIntact(log, outline, damage);
                Assert.True(
                    outline.Lost is null == (outline.EndOffset == EndOffset),
                    $"{damage}: the log ends at {outline.EndOffset}");
                Assert.True(
                    outline.IsCoveredBy(LastEpoch, EndOffset) && !outline.IsCoveredBy(LastEpoch, EndOffset - 1),
                    damage);
                losses += outline.Lost is null ? 0 : 1;
            }
        }

        Assert.True(losses > 0);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Set", "Full")]
    public void A_damaged_sole_voter_either_recovers_all_records_or_fails_without_changing_files(bool hasSnapshot)
    {
        var errors = 0;
        foreach (var (disk, damage) in EnumerateDamagedDisks(voters: 1, hasSnapshot))
        {
            var before = ContentOf(disk);
            try
            {
                using var log = Open(disk);
                var outline = log.Outline(VotersOf(1));
                AssertIntact(log, outline, damage);
                Assert.True(outline.EndOffset == EndOffset, $"{damage}: the log ends at {outline.EndOffset}");
            }
            catch (InvalidDataException e)
            {
                errors++;
                Assert.Matches(
                    $@"lost the offsets \d+ to {EndOffset - 1}: .*__cluster_metadata-0.*milena cluster recover",
                    e.Message);
                Assert.Equal(before, ContentOf(disk));
            }
        }

        Assert.True(errors > 0);
    }

    [Fact]
    public void Deleting_the_checkpoint_lets_a_sole_voter_start_with_the_records_before_the_damage()
    {
        var disk = CreateIntactDisk(voters: 1, hasSnapshot: false);
        disk.CorruptByte(LogFiles.Path(Folder, 16, LogFiles.LogSuffix), 30);
        Assert.Contains("00000000000000000016.log", Assert.Throws<InvalidDataException>(() => Open(disk)).Message);
        disk.DeleteFile(Checkpoint);
        using var log = Open(disk);
        Assert.Equal(16, log.Outline(VotersOf(1)).EndOffset);
    }

    [Fact]
    public void A_voter_whose_log_and_checkpoint_are_both_damaged_refuses_to_start()
    {
        var disk = CreateIntactDisk(voters: 3, hasSnapshot: false);
        disk.CorruptByte(LogFiles.Path(Folder, 16, LogFiles.LogSuffix), 30);
        disk.SetContent(Checkpoint, [1, 2, 3]);
        Assert.Contains("empty the directory", Assert.Throws<InvalidDataException>(() => Open(disk)).Message);
    }

    [Fact]
    public void Reads_detect_any_flipped_bit()
    {
        var disk = CreateIntactDisk(voters: 3, hasSnapshot: false);
        using var log = Open(disk);
        var path = LogFiles.Path(Folder, 8, LogFiles.LogSuffix);
        var written = disk.Content(path);
        for (var bit = 0; bit < 8 * written.Length; bit++)
        {
            disk.SetContent(path, FlipBit(written, bit));
            Assert.Throws<MetadataDamagedException>(() =>
            {
                for (var offset = 8; offset < 16; offset += 2)
                {
                    Assert.Equal(BatchAt(offset), log.Read(offset, offset + 2, 1));
                }
            });
        }

        disk.SetContent(path, written);
        Assert.Equal(BatchAt(10), log.Read(11, EndOffset, 1));
    }

    [Fact]
    public void A_damaged_or_missing_snapshot_is_not_served()
    {
        var disk = CreateIntactDisk(voters: 3, hasSnapshot: true);
        using var log = Open(disk);
        log.VerifySnapshot(Snapshot);
        disk.CorruptByte(Path.Combine(Folder, Snapshot.FileName), 70);
        Assert.Contains(
            "is damaged", Assert.Throws<MetadataDamagedException>(() => log.VerifySnapshot(Snapshot)).Message);
        Assert.Contains(
            "is missing", Assert.Throws<MetadataDamagedException>(() => log.VerifySnapshot(Snapshot)).Message);
    }

    private static void AssertIntact(QuorumLog log, LogOutline outline, string damage)
    {
        var election = log.ReadElectionState();
        Assert.True(election.Epoch > Vote.Epoch || election with { LeaderId = null } == Vote, $"{damage}: {election}");
        for (var offset = outline.StartOffset; offset < outline.EndOffset; offset += 2)
        {
            Assert.True(
                BatchAt(offset).AsSpan().SequenceEqual(log.Read(offset, offset + 2, 1)),
                $"{damage}: offset {offset} has changed");
        }
    }

    private IEnumerable<(FaultyDisk Disk, string Damage)> EnumerateDamagedDisks(int voters, bool hasSnapshot)
    {
        var intact = CreateIntactDisk(voters, hasSnapshot);
        var random = new Random(voters);
        var sampleOneIn = TestProfile.IsNightly ? 1 : 40;
        foreach (var path in intact.AllFiles.Order(StringComparer.Ordinal))
        {
            var bytes = intact.Content(path);
            yield return (Copy(intact, other => other != path), $"{path} deleted");
            // Skip the interior of long runs of zeros, which occur between checkpoint slots and in active indexes.
            var positions = Enumerable.Range(0, bytes.Length)
                .Where(at => bytes.AsSpan(at, Math.Min(32, bytes.Length - at)).ContainsAnyExcept((byte)0));
            foreach (var position in positions)
            {
                foreach (var bit in Enumerable.Range(8 * position, 8).Where(_ => random.Next(sampleOneIn) == 0))
                {
                    yield return (CopyWithContent(FlipBit(bytes, bit)), $"{path}, bit {bit} flipped");
                }

                if (random.Next(sampleOneIn) == 0 || position % BatchAt(0).Length == 0)
                {
                    yield return (CopyWithContent(bytes[..position]), $"{path} cut at {position}");
                    yield return (CopyWithContent([.. bytes[..position], .. new byte[bytes.Length - position]]),
                        $"{path} zeroed from {position}");
                }
            }

            FaultyDisk CopyWithContent(byte[] content)
            {
                var disk = Copy(intact, _ => true);
                disk.SetContent(path, content);
                return disk;
            }
        }

        yield return (Copy(intact, path => path == Checkpoint), "the folder deleted");
    }

    /// <summary>Three segments of two epochs each, all acknowledged; the snapshot replaces the first.</summary>
    private FaultyDisk CreateIntactDisk(int voters, bool hasSnapshot)
    {
        var disk = new FaultyDisk();
        using var log = Open(disk);
        var outline = log.Outline(VotersOf(voters));
        log.BeginCheckpoints(outline.ExtentOf(MachineFixture.KeyOf(1)));
        log.WriteElectionState(Vote);
        for (var offset = 0; offset < EndOffset; offset += 2)
        {
            if (offset % 8 == 0 && offset > 0)
            {
                log.Roll();
            }

            log.Append(BatchAt(offset));
            outline.Appended(BatchAt(offset));
            log.Flush();
            log.WriteExtent(outline.ExtentOf(MachineFixture.KeyOf(1)));
        }

        if (hasSnapshot)
        {
            new SnapshotFolder(disk, Folder).Write(Snapshot, 1, [new NoOpRecord()], VotersOf(voters).ToRecord());
            Assert.Equal(Snapshot, log.TryDropOldest());
        }

        log.Close();
        return disk;
    }

    private QuorumLog Open(FaultyDisk disk) => QuorumLog.Open(
        Directory,
        wasCleanShutdown: false,
        new LogEnvironment(disk, TestClock.Create(), new Random(1), this),
        new() { MaxRetentionBytes = 0 });

    private static byte[] BatchAt(long offset) =>
        MachineFixture.Batch(offset, epoch: 1 + (int)(offset / 4), records: 2);

    private static VoterSet VotersOf(int count) =>
        VoterSet.Of(Enumerable.Range(1, count).Select(MachineFixture.VoterOf));

    private static byte[] FlipBit(byte[] bytes, int bit)
    {
        byte[] flipped = [.. bytes];
        flipped[bit / 8] ^= (byte)(1 << (bit % 8));
        return flipped;
    }

    private static FaultyDisk Copy(FaultyDisk from, Func<string, bool> keeps)
    {
        var disk = new FaultyDisk();
        foreach (var path in from.AllFiles.Where(keeps))
        {
            disk.CreateFolder(Path.GetDirectoryName(path)!);
            disk.SetContent(path, from.Content(path));
        }

        return disk;
    }

    /// <summary>Returns all file contents except quorum-state, which is repaired before the log is read.</summary>
    private static List<string> ContentOf(FaultyDisk disk) =>
    [
        .. disk.AllFiles.Where(path => Path.GetFileName(path) != QuorumStateFile.FileName).Order(StringComparer.Ordinal)
            .Select(path => $"{path} {Convert.ToBase64String(disk.Content(path))}"),
    ];
}
