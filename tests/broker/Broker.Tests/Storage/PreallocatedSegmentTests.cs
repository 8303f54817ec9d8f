using Milena.Model;
using Milena.Storage;
using Milena.Support;

namespace Milena.Broker.Tests.Storage;

/// <summary>After a crash, a preallocated segment ends in zeros, which recovery must tell from damage.</summary>
public sealed class PreallocatedSegmentTests : IDisposable
{
    private const int SegmentBytes = 16 << 20;
    private const int BatchCount = 4;

    private static readonly string FirstSegment = LogFiles.Path(LogFixture.Folder, 0, LogFiles.LogSuffix);

    private readonly LogFixture _fixture = new(new LogSettings { Preallocate = true, SegmentBytes = SegmentBytes });
    private readonly DirectoryInfo _temporaryFolder = Directory.CreateTempSubdirectory("milena-preallocated-");

    private Log Log => _fixture.Log;

    private string RealFolder => Path.Combine(_temporaryFolder.FullName, "orders-0");

    public void Dispose() => _temporaryFolder.Delete(recursive: true);

    [Theory]
    [InlineData(1000, 0, false)]
    [InlineData(1000, 2, false)]
    [InlineData(1000, 1, true)]
    [InlineData(1_000_000, 0, false)]
    [InlineData(1_000_000, 2, true)]
    public void Intact_batches_after_a_bad_one_are_reported_and_saved(int valueBytes, int badBatch, bool isZeroed)
    {
        var batchBytes = AppendBatches(valueBytes);
        var content = _fixture.Disk.Content(FirstSegment);
        var badPosition = badBatch * batchBytes;
        if (isZeroed)
        {
            content.AsSpan(badPosition, batchBytes).Clear();
        }
        else
        {
            content[badPosition + RecordBatchHeader.Size] ^= 1;
        }

        var cutBytes = content[badPosition..(BatchCount * batchBytes)];

        Recover(content);

        Assert.Equal(badBatch, Log.LogEndOffset);
        Assert.True(Log.Recovery.HasCutLaterBatches);
        var copy = _fixture.Disk.Content(Assert.Single(FindDamagedFiles()));
        Assert.True(copy.AsSpan().StartsWith(cutBytes));
        Assert.InRange(copy.Length, cutBytes.Length, cutBytes.Length + (64 << 10));
    }

    [Theory]
    [InlineData(false, BatchCount)]
    [InlineData(true, BatchCount - 1)]
    public void Unused_space_and_an_unfinished_last_write_are_not_reported(bool isUnfinished, int keptBatches)
    {
        var batchBytes = AppendBatches(valueBytes: 1000);
        var content = _fixture.Disk.Content(FirstSegment);
        if (isUnfinished)
        {
            var lastPosition = (BatchCount - 1) * batchBytes;
            content.AsSpan(lastPosition + RecordBatchHeader.Size).Clear();
        }

        Recover(content);

        Assert.Equal(keptBatches, Log.LogEndOffset);
        Assert.False(Log.Recovery.HasCutLaterBatches);
        Assert.Empty(FindDamagedFiles());
    }

    [Fact]
    public void An_intact_batch_between_two_damaged_headers_is_reported()
    {
        var batchBytes = AppendBatches(valueBytes: 1000);
        var content = _fixture.Disk.Content(FirstSegment);
        content[batchBytes + RecordBatchHeader.MagicAt] ^= 1;
        content[(3 * batchBytes) + RecordBatchHeader.MagicAt] ^= 1;

        Recover(content);

        Assert.Equal(1, Log.LogEndOffset);
        Assert.True(Log.Recovery.HasCutLaterBatches);
    }

    [Fact]
    public void A_hole_in_durable_records_after_a_gap_does_not_end_the_log()
    {
        var batchBytes = AppendBatches(valueBytes: 1_000_000);
        var content = _fixture.Disk.Content(FirstSegment);
        RecordBatchHeader.SetBaseOffset(content, 10);
        content.AsSpan(batchBytes, 2 * batchBytes).Clear();
        RecordBatchHeader.SetBaseOffset(content.AsSpan(3 * batchBytes), 13);

        Recover(content, recoveryPoint: 14);

        Assert.Equal(14, Log.LogEndOffset);
    }

    [Fact]
    public void A_raised_offset_of_the_last_batch_is_noticed()
    {
        var batchBytes = AppendBatches(valueBytes: 1000);
        var content = _fixture.Disk.Content(FirstSegment);
        RecordBatchHeader.SetBaseOffset(content.AsSpan((BatchCount - 1) * batchBytes), 1024);

        Recover(content);

        Assert.Equal(BatchCount - 1, Log.LogEndOffset);
    }

    [SkippableTheory]
    [InlineData(2)]
    [InlineData(5)]
    public void Intact_batches_behind_a_long_hole_of_a_real_file_are_reported_and_saved(int lostBatches)
    {
        Skip.IfNot(OperatingSystem.IsLinux(), "Only Linux is asked for a file's holes.");
        var batchBytes = AppendBatches(valueBytes: 1_000_000, count: lostBatches + 2);
        var content = _fixture.Disk.Content(FirstSegment);
        var lastPosition = (lostBatches + 1) * batchBytes;
        var lastBatch = content.AsSpan(lastPosition, batchBytes);

        using var log = RecoverSparseFile(content.AsSpan(0, batchBytes), lastBatch, lastPosition);

        Assert.Equal(1, log.LogEndOffset);
        Assert.True(log.Recovery.HasCutLaterBatches);
        var copy = File.ReadAllBytes(Assert.Single(Directory.GetFiles(RealFolder, $"*{LogFiles.DamagedSuffix}")));
        Assert.True(copy.AsSpan().EndsWith(lastBatch));
    }

    [Fact]
    public void A_raised_offset_before_a_long_hole_is_noticed()
    {
        var batchBytes = AppendBatches(valueBytes: 1_000_000);
        var content = _fixture.Disk.Content(FirstSegment);
        var lastPosition = (BatchCount - 1) * batchBytes;
        RecordBatchHeader.SetBaseOffset(content, 1024);

        using var log = RecoverSparseFile(
            content.AsSpan(0, batchBytes), content.AsSpan(lastPosition, batchBytes), lastPosition);

        Assert.Equal(0, log.LogEndOffset);
    }

    [Fact]
    public void The_copy_of_a_durable_batch_needs_no_room_for_the_unused_space()
    {
        var batchBytes = AppendBatches(valueBytes: 1000);
        var content = _fixture.Disk.Content(FirstSegment);
        var lastBatch = content.AsSpan((BatchCount - 1) * batchBytes, batchBytes);
        RecordBatchHeader.SetBaseOffset(lastBatch, 1024);
        _fixture.Disk.CapacityBytes = _fixture.Disk.UsedBytes + (2 << 20);

        Recover(content, recoveryPoint: BatchCount);

        Assert.Equal(BatchCount - 1, Log.LogEndOffset);
        var copy = _fixture.Disk.Content(Assert.Single(FindDamagedFiles()));
        Assert.True(copy.AsSpan().StartsWith(lastBatch));
    }

    [Fact]
    public void A_segment_after_the_cut_is_kept_without_its_unused_space()
    {
        var batchBytes = AppendBatches(valueBytes: 1_000_000, count: (SegmentBytes / 1_000_000) + 1);
        var lastSegment = LogFiles.Path(LogFixture.Folder, Log.LogEndOffset - 1, LogFiles.LogSuffix);
        var lastBatch = _fixture.Disk.Content(lastSegment)[..batchBytes];
        var content = _fixture.Disk.Content(FirstSegment);

        Recover(content[..^batchBytes]);

        Assert.True(Log.Recovery.HasCutLaterBatches);
        var kept = _fixture.Disk.Content(Assert.Single(FindDamagedFiles()));
        Assert.True(kept.AsSpan().StartsWith(lastBatch));
        Assert.InRange(kept.Length, batchBytes, batchBytes + (2 << 20));
    }

    private static LogRecovery AfterCrash(long recoveryPoint) =>
        new(CleanShutdown: false, recoveryPoint) { IsReplica = true };

    /// <returns>The size of each batch.</returns>
    private int AppendBatches(int valueBytes, int count = BatchCount)
    {
        for (var i = 0; i < count; i++)
        {
            Assert.Equal(ErrorCode.None, _fixture.Append(Batches.Plain(valueBytes: valueBytes)).Error);
        }

        Assert.Contains(_fixture.Disk.AllFiles, path => _fixture.Disk.FileLength(path) == SegmentBytes);
        return (int)Log.SizeInBytes / count;
    }

    private void Recover(byte[] content, long recoveryPoint = 0)
    {
        Log.Dispose();
        _fixture.Disk.SetContent(FirstSegment, content);
        _fixture.Replace(
            Log.Open(LogFixture.Folder, _fixture.Settings, _fixture.Environment, AfterCrash(recoveryPoint)));
    }

    /// <summary>Opens a log on the real disk. Its segment has a hole between the two batches.</summary>
    private Log RecoverSparseFile(ReadOnlySpan<byte> firstBatch, ReadOnlySpan<byte> lastBatch, int lastPosition)
    {
        Directory.CreateDirectory(RealFolder);
        var path = LogFiles.Path(RealFolder, 0, LogFiles.LogSuffix);
        using (var file = File.OpenHandle(path, FileMode.CreateNew, FileAccess.Write))
        {
            RandomAccess.SetLength(file, SegmentBytes);
            RandomAccess.Write(file, firstBatch, fileOffset: 0);
            RandomAccess.Write(file, lastBatch, lastPosition);
        }

        var environment = new LogEnvironment(PhysicalDisk.Instance, _fixture.Time, _fixture.Random, _fixture);
        return Log.Open(RealFolder, _fixture.Settings, environment, AfterCrash(recoveryPoint: 0));
    }

    private List<string> FindDamagedFiles() =>
        [.. _fixture.Disk.AllFiles.Where(path => path.EndsWith(LogFiles.DamagedSuffix, StringComparison.Ordinal))];
}
