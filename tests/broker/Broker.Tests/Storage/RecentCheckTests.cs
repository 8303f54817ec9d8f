using Milena.Broker.Tests.Network;
using Milena.Model;
using Milena.Storage;
using Milena.Support;

namespace Milena.Broker.Tests.Storage;

/// <summary>Fetches share their checks of the batches, but only while the checked bytes are still in place.</summary>
public sealed class RecentCheckTests
{
    private const int FetchBytes = 1 << 20;
    private const int ValueBytes = 10_000;
    private const int BatchCount = 40;
    private const int DamagedBatch = 20;

    private static readonly int BatchBytes = Batches.Plain(valueBytes: ValueBytes).Length;
    private static readonly int IntactBytes = DamagedBatch * BatchBytes;
    private static readonly int DamagedPosition = IntactBytes + (BatchBytes / 2);

    private readonly LogFixture _fixture = new(new LogSettings { SegmentBytes = 3 << 20 });

    public RecentCheckTests() => _fixture.Disk.IsAllCached = true;

    public static TheoryData<int> Seeds() => [.. TestProfile.Seeds(4, 100)];

    private Log Log => _fixture.Log;

    private string SegmentPath => Log.Segments.Active.Path;

    [Fact]
    public void A_repeated_fetch_reads_one_header()
    {
        AppendAndFetchTwice();

        Assert.Equal(1, CountReadsOfFetch(offset: 0, expectedBytes: BatchCount * BatchBytes));
    }

    [Fact]
    public void A_fetch_of_batches_that_were_just_appended_reads_one_header()
    {
        AppendAndFetchTwice();
        AppendBatches();

        Assert.Equal(1, CountReadsOfFetch(offset: BatchCount, expectedBytes: BatchCount * BatchBytes));
    }

    [Fact]
    public void Small_fetches_leave_no_state_in_the_segment()
    {
        for (var offset = 0; offset < BatchCount; offset++)
        {
            _fixture.Append(Batches.Plain(valueBytes: ValueBytes));
            Assert.Equal(BatchBytes, MeasureFetch(Log, offset));
        }

        Assert.Null(Log.Segments.Active.RecentChecks);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_write_by_another_program_is_noticed_at_once(bool isFollowedByAppend)
    {
        AppendAndFetchTwice();
        using var file = _fixture.Disk.Open(SegmentPath, FileOpenMode.Existing);
        file.Write(DamagedPosition, [0xFF]);
        if (isFollowedByAppend)
        {
            AppendBatches();
        }

        AssertFetchStopsAtDamage(Log);
    }

    [Fact]
    public void Bytes_that_have_left_the_page_cache_are_checked_again()
    {
        AppendAndFetchTwice();
        _fixture.Disk.CorruptByte(SegmentPath, DamagedPosition);
        _fixture.Disk.IsAllCached = false;

        AssertFetchStopsAtDamage(Log);
    }

    [Fact]
    public void Fetches_and_appends_do_not_prolong_the_trust()
    {
        AppendAndFetchTwice();
        _fixture.Time.Advance(RecentChecks.MaxAge / 2);
        AppendAndFetchTwice();
        _fixture.Disk.CorruptByte(SegmentPath, DamagedPosition);
        _fixture.Time.Advance(RecentChecks.MaxAge / 2);

        AssertFetchStopsAtDamage(Log);
    }

    [Fact]
    public void Other_reads_check_every_batch_and_their_finding_ends_the_trust()
    {
        AppendAndFetchTwice();
        _fixture.Disk.CorruptByte(SegmentPath, DamagedPosition);

        using var slice = Log.Read(0, long.MaxValue, FetchBytes, atLeastOneBatch: true, out _);

        Assert.Equal(IntactBytes, slice!.Length);
        AssertFetchStopsAtDamage(Log);
    }

    [Fact]
    public void A_write_to_a_real_file_is_noticed()
    {
        using var onDisk = new LogOnDisk(batches: 0, batchBytes: 0, segmentBytes: 1 << 30);
        var path = AppendAndFetchTwice(onDisk);

        DamageFile(path);

        AssertFetchStopsAtDamage(onDisk.Log);
    }

    [Fact]
    public void A_real_file_that_the_disk_returns_damaged_is_noticed_although_another_read_has_cached_it_again()
    {
        using var onDisk = new LogOnDisk(batches: 0, batchBytes: 0, segmentBytes: 1 << 30);
        var path = AppendAndFetchTwice(onDisk);
        var writtenAt = File.GetLastWriteTimeUtc(path);

        DamageFile(path);
        File.SetLastWriteTimeUtc(path, writtenAt);
        onDisk.Log.Flush();
        var segment = onDisk.Log.Segments.Active;
        segment.Evict(0, segment.Size);
        Assert.Equal(segment.Size, segment.ReadIfPresent(0, new byte[segment.Size]));

        AssertFetchStopsAtDamage(onDisk.Log);
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public void A_fetch_returns_what_a_fully_checked_read_returns(int seed)
    {
        var random = new Random(seed);
        var savedReads = 0;
        for (var step = 0; step < 150; step++)
        {
            ChangeLog(random);
            var offset = random.NextInt64(Math.Max(0, Log.LogEndOffset - 150), Log.LogEndOffset + 1);
            for (var fetch = 0; fetch < 4; fetch++)
            {
                savedReads += CompareFetchWithRead(offset, random);
                offset = Math.Min(Log.LogEndOffset, offset + random.Next(3));
            }
        }

        Assert.True(savedReads > 0, "No fetch has relied on an earlier check.");
    }

    private static int MeasureFetch(Log log, long offset)
    {
        using var slice = log.ReadForFetch(offset, long.MaxValue, FetchBytes, atLeastOneBatch: true, out _);
        return slice!.Length;
    }

    private static void AssertFetchStopsAtDamage(Log log)
    {
        Assert.Equal(IntactBytes, MeasureFetch(log, offset: 0));
        Assert.True(log.Repair.IsNeeded);
    }

    /// <returns>The segment's path.</returns>
    private static string AppendAndFetchTwice(LogOnDisk onDisk)
    {
        AppendBatches(onDisk.Log);

        // Some file systems keep one time for all writes within a few milliseconds.
        var path = onDisk.SegmentFiles[0];
        File.SetLastWriteTimeUtc(path, DateTime.UnixEpoch);
        FetchTwice(onDisk.Log);
        return path;
    }

    private static void DamageFile(string path)
    {
        using var file = PhysicalDisk.Instance.Open(path, FileOpenMode.Existing);
        file.Write(DamagedPosition, [0xFF]);
    }

    private static void AppendBatches(Log log)
    {
        for (var i = 0; i < BatchCount; i++)
        {
            log.Append(Batches.Plain(valueBytes: ValueBytes), leaderEpoch: 0);
        }
    }

    /// <summary>The first fetch begins the period, and the second one's check is remembered.</summary>
    private static void FetchTwice(Log log)
    {
        Assert.Equal(log.SizeInBytes, MeasureFetch(log, offset: 0));
        Assert.Equal(log.SizeInBytes, MeasureFetch(log, offset: 0));
    }

    private void AppendBatches() => AppendBatches(Log);

    private void AppendAndFetchTwice()
    {
        AppendBatches();
        FetchTwice(Log);
    }

    private int CountReadsOfFetch(long offset, int expectedBytes) =>
        CountReads(() => Assert.Equal(expectedBytes, MeasureFetch(Log, offset)));

    private int CountReads(Action action)
    {
        var reads = 0;
        _fixture.Disk.Fault = (operation, _) => reads += operation == DiskOperation.Read ? 1 : 0;
        action();
        _fixture.Disk.Fault = null;
        return reads;
    }

    private void ChangeLog(Random random)
    {
        var batch = Batches.Plain(records: random.Next(1, 4), valueBytes: random.Next(1 << random.Next(4, 18)));
        switch (random.Next(20))
        {
            case 0:
                Log.TruncateTo(Math.Max(0, Log.LogEndOffset - random.Next(20)));
                break;
            case 1:
                _fixture.Time.Advance(RecentChecks.MaxAge / 2);
                break;
            case < 6:
                // A gap, as compaction leaves it.
                RecordBatchHeader.SetBaseOffset(batch, Log.LogEndOffset + random.Next(3));
                RecordBatchHeader.SetLeaderEpoch(batch, 0);
                Assert.Equal(ErrorCode.None, Log.AppendAsFollower(batch).Error);
                break;
            default:
                Assert.Equal(ErrorCode.None, _fixture.Append(batch).Error);
                break;
        }
    }

    /// <returns>How many reads of the disk the fetch has saved.</returns>
    private int CompareFetchWithRead(long offset, Random random)
    {
        var end = random.Next(2) == 0 ? long.MaxValue : offset + random.Next(100);
        var maxBytes = random.Next(1 << random.Next(17, 22));
        var atLeastOne = random.Next(4) > 0;
        LogSlice? fetched = null, read = null;
        LogReadInfo fetchInfo = default, readInfo = default;

        var fetchReads = CountReads(() => fetched = Log.ReadForFetch(offset, end, maxBytes, atLeastOne, out fetchInfo));
        var reads = CountReads(() => read = Log.Read(offset, end, maxBytes, atLeastOne, out readInfo));

        // Slices of the same position and length have the same bytes.
        Assert.Equal(readInfo, fetchInfo);
        Assert.Equal(read?.Length, fetched?.Length);
        fetched?.Dispose();
        read?.Dispose();
        return Math.Max(0, reads - fetchReads);
    }
}
