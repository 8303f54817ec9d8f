using System.Text;
using Milena.Model;
using Milena.Storage;
using Milena.Support;

namespace Milena.Broker.Tests.Storage;

public sealed class LogReplayTests
{
    [Theory]
    [InlineData(CompressionCodec.None)]
    [InlineData(CompressionCodec.Zstd)]
    public void Every_record_is_replayed_once_and_in_order_across_segments(CompressionCodec codec)
    {
        var fixture = new LogFixture(new LogSettings { SegmentBytes = 4096 });
        var log = fixture.Log;
        for (var batch = 0; batch < 50; batch++)
        {
            log.Append(CreateBatch(batch * 4, codec), leaderEpoch: 1);
        }

        var seen = new List<string>();
        LogReplay.Run(log, 6, log.LogEndOffset, (in RecordBatchHeader header, in RecordView record) =>
        {
            Assert.Equal(header.BaseOffset + record.OffsetDelta, seen.Count + 6);
            seen.Add(Encoding.UTF8.GetString(record.Value));
        });

        Assert.Equal(Enumerable.Range(6, 194).Select(number => $"record {number}"), seen);
    }

    [Fact]
    public void Replay_throws_if_the_log_is_closed_during_the_replay()
    {
        var log = CreateLogWithTwoSegments();
        Assert.Throws<ObjectDisposedException>(
            () => LogReplay.Run(log, 0, log.LogEndOffset, (in header, in record) => log.Close()));
    }

    [Fact]
    public void Replay_throws_if_the_log_is_closed_while_searching_for_the_next_segment()
    {
        var fixture = new LogFixture(new LogSettings { SegmentBytes = 200 });
        fixture.Append(CreateBatch(0, CompressionCodec.None));
        // Leave an offset gap, as compaction does, that is too large for one segment. A read that starts in the gap
        // then searches both segments.
        using var later = new RecordBatchBuilder { BaseOffset = 1L << 32, LeaderEpoch = 0 };
        Assert.Equal(ErrorCode.None, fixture.Log.AppendAsFollower(later.Add(1_000, null, new byte[100]).Build()).Error);
        Assert.Equal(2, fixture.Log.SegmentCount);
        fixture.Disk.Fault = (operation, _) =>
        {
            if (operation == DiskOperation.Read)
            {
                fixture.Log.Dispose();
            }
        };
        Assert.Throws<ObjectDisposedException>(
            () => LogReplay.Run(fixture.Log, 5, fixture.Log.LogEndOffset, (in header, in record) => { }));
    }

    [Fact]
    public void Replay_throws_if_records_are_deleted_during_the_replay()
    {
        var log = CreateLogWithTwoSegments();
        Assert.Throws<InvalidDataException>(
            () => LogReplay.Run(
                log, 0, log.LogEndOffset, (in header, in record) => log.AdvanceLogStartOffset(log.LogEndOffset)));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void Replay_throws_at_a_damaged_batch_instead_of_skipping_it(int segment)
    {
        const int magicAt = 16;
        var fixture = new LogFixture();
        long[] bases = [0, 8];
        foreach (var _ in bases)
        {
            fixture.Append(CreateBatch(0, CompressionCodec.None));
            fixture.Append(CreateBatch(4, CompressionCodec.None));
            fixture.Log.Roll();
        }

        fixture.Disk.CorruptByte(
            LogFiles.Path(LogFixture.Folder, bases[segment], LogFiles.LogSuffix),
            CreateBatch(0, CompressionCodec.None).Length + magicAt);
        Assert.Null(fixture.Log.Read(bases[segment] + 4, long.MaxValue, 1000, atLeastOneBatch: true, out var info));
        Assert.Equal(ErrorCode.CorruptMessage, info.Error);
        Assert.Throws<InvalidDataException>(
            () => LogReplay.Run(fixture.Log, 0, fixture.Log.LogEndOffset, (in header, in record) => { }));
        Assert.Empty(fixture.Failures);
    }

    private static Log CreateLogWithTwoSegments()
    {
        var log = new LogFixture().Log;
        log.Append(CreateBatch(0, CompressionCodec.None), leaderEpoch: 1);
        log.Roll();
        log.Append(CreateBatch(4, CompressionCodec.None), leaderEpoch: 1);
        return log;
    }

    private static byte[] CreateBatch(int first, CompressionCodec codec)
    {
        using var builder = new RecordBatchBuilder { Codec = codec };
        for (var i = 0; i < 4; i++)
        {
            builder.Add(1_000 + first + i, null, Encoding.UTF8.GetBytes($"record {first + i}"));
        }

        return builder.Build();
    }
}
