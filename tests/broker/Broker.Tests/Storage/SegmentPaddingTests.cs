using System.Text;
using Milena.Model;
using Milena.Storage;
using Milena.Support;

namespace Milena.Broker.Tests.Storage;

/// <summary>Release 0.5.0 wrote padding after the last batch. It is neither records nor damage.</summary>
public sealed class SegmentPaddingTests
{
    private const int SectorBytes = 512;
    private const int ValueBytes = 1000;

    private static readonly string FirstSegment = LogFiles.Path(LogFixture.Folder, 0, LogFiles.LogSuffix);

    private readonly LogFixture _fixture = new(new LogSettings { FlushMessages = 1 });

    private Log Log => _fixture.Log;

    private long FileLength => _fixture.Disk.FileLength(FirstSegment);

    [Fact]
    public void Recovery_cuts_padding_without_reporting_a_repair()
    {
        PadLog();
        var records = LogFixture.ReadAll(Log);

        Recover(_fixture.Disk.Content(FirstSegment));

        Assert.True(Log.Recovery.IsClean, Log.Recovery.ToString());
        Assert.Equal(records, _fixture.Disk.Content(FirstSegment));
    }

    [Fact]
    public void Recovery_cuts_the_padding_of_a_sealed_segment_and_keeps_the_next_one()
    {
        PadLog();
        var padded = _fixture.Disk.Content(FirstSegment);
        CutPaddingAndRoll();
        AppendAndSync(times: 1);
        var records = LogFixture.ReadAll(Log);

        Recover(padded);

        Assert.True(Log.Recovery.IsClean, Log.Recovery.ToString());
        Assert.Equal(records, LogFixture.ReadAll(Log));
        Assert.Equal(records.Length, Log.SizeInBytes);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void An_old_segment_that_is_restored_from_a_copy_of_a_running_node_loses_its_padding(bool cleanShutdown)
    {
        Recover(content: []);
        PadLog();
        var copy = _fixture.Disk.Content(FirstSegment);
        var size = Log.SizeInBytes;
        for (var segment = 0; segment < 3; segment++)
        {
            CutPaddingAndRoll();
            AppendAndSync(times: 1);
        }

        var recovery = new LogRecovery(cleanShutdown, RecoveryPoint: Log.LogEndOffset) { IsReplica = true };
        var records = LogFixture.ReadAll(Log);
        Log.Close();
        _fixture.Disk.SetContent(FirstSegment, copy);

        _fixture.Replace(Log.Open(LogFixture.Folder, _fixture.Settings, _fixture.Environment, recovery));

        Assert.Equal(size, FileLength);
        Assert.Equal(records, LogFixture.ReadAll(Log));
    }

    [Fact]
    public void A_last_batch_that_ends_like_padding_is_kept_whole()
    {
        PadLog();
        var padding = _fixture.Disk.Content(FirstSegment);
        var end = (int)Log.SizeInBytes + BuildBatchEndingWith(new byte[100]).Length;
        _fixture.Append(BuildBatchEndingWith(padding[(end - 100)..end]));
        var records = LogFixture.ReadAll(Log);

        Recover(_fixture.Disk.Content(FirstSegment));

        Assert.Equal(records, _fixture.Disk.Content(FirstSegment));

        static byte[] BuildBatchEndingWith(byte[] headerValue)
        {
            using var builder = new RecordBatchBuilder();
            return builder.Add(Batches.DefaultTimestampMs, key: null, value: null, [new("h", headerValue)]).Build();
        }
    }

    [Fact]
    public void Lost_sectors_end_the_log_and_are_reported_if_an_intact_batch_follows()
    {
        const int Sectors = 7;
        const int BatchCount = 3;
        PadLog();
        var firstOffset = Log.LogEndOffset;
        var start = (int)Log.SizeInBytes;
        var before = _fixture.Disk.Content(FirstSegment);
        AppendAndSync(times: BatchCount);
        var after = _fixture.Disk.Content(FirstSegment);
        var batchBytes = ((int)Log.SizeInBytes - start) / BatchCount;

        for (var subset = 0; subset < 1 << Sectors; subset++)
        {
            var content = after.ToArray();
            foreach (var sector in Enumerable.Range(0, Sectors).Where(sector => (subset & (1 << sector)) != 0))
            {
                var position = ((start / SectorBytes) + sector) * SectorBytes;
                before.AsSpan(position, SectorBytes).CopyTo(content.AsSpan(position));
            }

            var areIntact = Enumerable.Range(0, BatchCount)
                .Select(batch => new Range(start + (batch * batchBytes), start + ((batch + 1) * batchBytes)))
                .Select(range => content.AsSpan(range).SequenceEqual(after.AsSpan(range)))
                .ToList();
            var keptBatches = areIntact.TakeWhile(isIntact => isIntact).Count();
            var cutsIntactBatch = areIntact.Skip(keptBatches).Contains(true);

            Recover(content);

            Assert.Equal(firstOffset + keptBatches, Log.LogEndOffset);
            Assert.Empty(Log.Repair.Damage);
            Assert.True(cutsIntactBatch == Log.Recovery.HasCutLaterBatches, $"sectors {subset:b}");
            Assert.Equal(cutsIntactBatch, FindDamagedFiles().Count > 0);
            FindDamagedFiles().ForEach(_fixture.Disk.DeleteFile);
        }
    }

    [Fact]
    public void An_intact_batch_between_two_lost_writes_is_reported()
    {
        PadLog();
        var padding = _fixture.Disk.Content(FirstSegment);
        var firstPosition = (int)Log.SizeInBytes;
        AppendAndSync(times: 2);
        var thirdPosition = (int)Log.SizeInBytes;
        AppendAndSync(times: 1);
        var content = _fixture.Disk.Content(FirstSegment);
        padding.AsSpan(firstPosition, SectorBytes).CopyTo(content.AsSpan(firstPosition));
        padding.AsSpan(thirdPosition, SectorBytes).CopyTo(content.AsSpan(thirdPosition));

        Recover(content);

        Assert.True(Log.Recovery.HasCutLaterBatches);
        Assert.Single(FindDamagedFiles());
    }

    [Theory]
    [InlineData(0)]
    [InlineData(0xFF)]
    public void A_damaged_sector_before_the_last_batch_is_reported(byte damage)
    {
        PadLog();
        var sector = (int)Log.SizeInBytes / SectorBytes;
        AppendAndSync(times: 2);
        var content = _fixture.Disk.Content(FirstSegment);
        content.AsSpan(sector * SectorBytes, SectorBytes).Fill(damage);

        Recover(content);

        Assert.True(Log.Recovery.HasCutLaterBatches);
        Assert.Single(FindDamagedFiles());
    }

    [Fact]
    public void A_lost_write_below_the_checkpoint_is_damage()
    {
        PadLog();
        var lostOffset = Log.LogEndOffset;
        var position = (int)Log.SizeInBytes;
        var before = _fixture.Disk.Content(FirstSegment);
        AppendAndSync(times: 3);
        var content = _fixture.Disk.Content(FirstSegment);
        before.AsSpan(position, SectorBytes).CopyTo(content.AsSpan(position));

        Recover(content, checkpoint: lostOffset + 3);

        Assert.Equal(lostOffset, Assert.Single(Log.Repair.Damage).From);
        Assert.Equal(lostOffset + 3, Log.LogEndOffset);
    }

    [Fact]
    public void A_lost_end_below_the_checkpoint_is_reported()
    {
        PadLog();
        var before = _fixture.Disk.Content(FirstSegment);
        AppendAndSync(times: 3);
        var end = Log.LogEndOffset;

        Recover(before, checkpoint: end);

        Assert.Equal(end, Log.Completeness.ExpectedEndOffset);
    }

    [Fact]
    public void A_raised_offset_of_the_batch_before_the_padding_is_noticed()
    {
        PadLog();
        var end = Log.LogEndOffset;
        var position = (int)Log.SizeInBytes;
        AppendAndSync(times: 1);
        var content = _fixture.Disk.Content(FirstSegment);
        RecordBatchHeader.SetBaseOffset(content.AsSpan(position), end + 1024);

        Recover(content);

        Assert.Equal(end, Log.LogEndOffset);
    }

    private void PadLog()
    {
        AppendAndSync(times: 18);
        var size = (int)Log.SizeInBytes;
        using var file = _fixture.Disk.Open(FirstSegment, FileOpenMode.Existing);
        var padding = Encoding.ASCII.GetBytes(string.Concat(Enumerable.Repeat("~milena~padding~", 8192)));
        file.Write(size, padding.AsSpan(size));
        file.Sync();
    }

    private void CutPaddingAndRoll()
    {
        Log.Segments.Active.CutToSize();
        Log.Roll();
    }

    private void AppendAndSync(int times)
    {
        for (var i = 0; i < times; i++)
        {
            Assert.Equal(ErrorCode.None, _fixture.Append(Batches.Plain(valueBytes: ValueBytes)).Error);
            Log.FlushRecords();
        }
    }

    /// <summary>Recovers the replica as after a crash that has left its first segment with this content.</summary>
    private void Recover(byte[] content, long checkpoint = 0)
    {
        Log.Dispose();
        _fixture.Disk.SetContent(FirstSegment, content);
        var recovery = new LogRecovery(CleanShutdown: false, checkpoint, HighWatermark: checkpoint)
        {
            IsReplica = true,
        };
        _fixture.Replace(Log.Open(LogFixture.Folder, _fixture.Settings, _fixture.Environment, recovery));
    }

    private List<string> FindDamagedFiles() =>
        [.. _fixture.Disk.AllFiles.Where(path => path.EndsWith(LogFiles.DamagedSuffix, StringComparison.Ordinal))];
}
