using Milena.Model;
using Milena.Storage;
using Milena.Support;

namespace Milena.Broker.Tests.Storage;

/// <summary>After a crash, a preallocated segment ends in zeros, which recovery must tell from damage.</summary>
public sealed class PreallocatedSegmentTests
{
    private const int SegmentBytes = 16 << 20;
    private const int BatchCount = 4;

    private static readonly string FirstSegment = LogFiles.Path(LogFixture.Folder, 0, LogFiles.LogSuffix);

    private readonly LogFixture _fixture = new(new LogSettings { Preallocate = true, SegmentBytes = SegmentBytes });

    private Log Log => _fixture.Log;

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

    /// <returns>The size of each batch.</returns>
    private int AppendBatches(int valueBytes)
    {
        for (var i = 0; i < BatchCount; i++)
        {
            Assert.Equal(ErrorCode.None, _fixture.Append(Batches.Plain(valueBytes: valueBytes)).Error);
        }

        Assert.Equal(SegmentBytes, _fixture.Disk.FileLength(FirstSegment));
        return (int)Log.SizeInBytes / BatchCount;
    }

    private void Recover(byte[] content, long recoveryPoint = 0)
    {
        Log.Dispose();
        _fixture.Disk.SetContent(FirstSegment, content);
        var recovery = new LogRecovery(CleanShutdown: false, recoveryPoint) { IsReplica = true };
        _fixture.Replace(Log.Open(LogFixture.Folder, _fixture.Settings, _fixture.Environment, recovery));
    }

    private List<string> FindDamagedFiles() =>
        [.. _fixture.Disk.AllFiles.Where(path => path.EndsWith(LogFiles.DamagedSuffix, StringComparison.Ordinal))];
}
