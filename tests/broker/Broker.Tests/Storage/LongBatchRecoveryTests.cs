using Milena.Model;
using Milena.Storage;
using Milena.Support;

namespace Milena.Broker.Tests.Storage;

/// <summary>Recovery distrusts the length of a very long batch, and must keep an intact one all the same.</summary>
public sealed class LongBatchRecoveryTests
{
    private const int ValueBytes = 17 << 20;

    private static readonly string FirstSegment = LogFiles.Path(LogFixture.Folder, 0, LogFiles.LogSuffix);

    private readonly LogFixture _fixture =
        new(new LogSettings { MaxMessageBytes = 18 << 20, SegmentBytes = 40 << 20, Preallocate = true });

    private Log Log => _fixture.Log;

    [Fact]
    public void A_long_batch_before_unused_space_is_kept()
    {
        Append(ValueBytes);

        Recover(_fixture.Disk.Content(FirstSegment));

        Assert.Equal(1, Log.LogEndOffset);
    }

    [Theory]
    [InlineData(10)]
    [InlineData(500)]
    public void A_long_batch_before_an_unfinished_write_is_kept(int writtenBytes)
    {
        Append(ValueBytes);
        var end = (int)Log.SizeInBytes + writtenBytes;
        Append(valueBytes: 1000);
        _fixture.Settings = _fixture.Settings with { Preallocate = false };

        Recover(_fixture.Disk.Content(FirstSegment)[..end]);

        Assert.Equal(1, Log.LogEndOffset);
    }

    [Fact]
    public void A_batch_behind_a_damaged_long_batch_of_zeros_is_reported()
    {
        Append(ValueBytes);
        Append(valueBytes: 1000);
        var content = _fixture.Disk.Content(FirstSegment);
        content[RecordBatchHeader.MagicAt] ^= 1;

        Recover(content);

        Assert.Equal(0, Log.LogEndOffset);
        Assert.True(Log.Recovery.HasCutLaterBatches);
    }

    private void Append(int valueBytes) =>
        Assert.Equal(ErrorCode.None, _fixture.Append(Batches.Plain(valueBytes: valueBytes)).Error);

    private void Recover(byte[] content)
    {
        Log.Dispose();
        _fixture.Disk.SetContent(FirstSegment, content);
        var recovery = new LogRecovery(CleanShutdown: false) { IsReplica = true };
        _fixture.Replace(Log.Open(LogFixture.Folder, _fixture.Settings, _fixture.Environment, recovery));
    }
}
