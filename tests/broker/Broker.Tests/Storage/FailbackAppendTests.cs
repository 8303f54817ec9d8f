using Milena.Model;
using Milena.Storage;
using Milena.Support;

namespace Milena.Broker.Tests.Storage;

public sealed class FailbackAppendTests
{
    private const long Producer = 7;
    private const long ReplayProducer = 1L << 62;

    private readonly LogFixture _fixture = new(new LogSettings());

    [Fact]
    public void Replayed_batches_that_their_producer_resends_are_stored_once()
    {
        Replay(Build(0), Build(1), Build(2));

        Assert.Equal([1, 2, 3], new[] { Build(1), Build(2), Build(3) }.Select(Append));
        Assert.Equal(4, _fixture.Log.LogEndOffset);
    }

    [Fact]
    public void A_producer_from_before_the_cutover_gets_the_offset_of_its_replayed_batch()
    {
        Append(Build(0));
        Replay(Build(1), Build(2));

        Assert.Equal(2, Append(Build(2)));
        Assert.Equal(3, _fixture.Log.LogEndOffset);
    }

    [Fact]
    public void A_producer_from_before_the_cutover_continues_after_its_resent_batch()
    {
        Append(Build(0));
        Replay(Build(1));

        Assert.Equal([1, 2], new[] { Build(1), Build(2) }.Select(Append));
        Assert.Equal(ErrorCode.OutOfOrderSequenceNumber, _fixture.Log.Append(Build(4), 0).Error);
    }

    [Fact]
    public void Batches_that_are_resent_twice_are_stored_once()
    {
        Replay(Build(0));

        Assert.Equal([0, 1, 0, 1], new[] { Build(0), Build(1), Build(0), Build(1) }.Select(Append));
        Assert.Equal(2, _fixture.Log.LogEndOffset);
    }

    [Fact]
    public void Equal_records_of_another_producer_or_sequence_are_stored()
    {
        Replay(Build(0));

        Assert.Equal(1, Append(Batches.Idempotent(Producer + 1, epoch: 0, sequence: 0)));
        Assert.Equal(2, Append(Build(1)));
    }

    [Fact]
    public void A_batch_is_stored_if_other_records_came_with_its_crc()
    {
        RecordBatchHeader.TryRead(Build(0), out var header);
        var other = Build(0);
        other[^2] ^= 1;
        RecordBatchHeader.SetProducer(other, ReplayProducer, producerEpoch: 0, baseSequence: 0);
        _fixture.Log.Append(other, 0, originalCrc: header.Crc);

        Assert.Equal(1, Append(Build(0)));
        Assert.Equal(2, _fixture.Log.LogEndOffset);
    }

    [Fact]
    public void The_original_crc_of_an_ordinary_producer_is_ignored()
    {
        RecordBatchHeader.TryRead(Build(0), out var header);
        var other = Batches.Idempotent(Producer + 1, epoch: 0, sequence: 0);
        _fixture.Log.Append(other, 0, originalCrc: header.Crc);

        Assert.Equal(1, Append(Build(0)));
    }

    [Fact]
    public void A_replayed_batch_that_was_truncated_is_stored_again()
    {
        Replay(Build(0), Build(1));
        _fixture.Log.TruncateTo(1);

        Assert.Equal(1, Append(Build(1)));
        Assert.Equal(2, _fixture.Log.LogEndOffset);
    }

    private static byte[] Build(int sequence) => Batches.Idempotent(Producer, epoch: 0, sequence);

    private void Replay(params byte[][] batches)
    {
        foreach (var (sequence, batch) in batches.Index())
        {
            RecordBatchHeader.TryRead(batch, out var original);
            RecordBatchHeader.SetProducer(batch, ReplayProducer, producerEpoch: 0, sequence);
            using var run = _fixture.Log.BeginRun(0);
            Assert.False(run.TryAdd(batch, out _));
            _fixture.Log.Append(batch, 0, originalCrc: original.Crc);
        }
    }

    /// <summary>Appends as a leader does, which first tries to share a write.</summary>
    private long Append(byte[] batch)
    {
        using var run = _fixture.Log.BeginRun(0);
        if (!run.TryAdd(batch, out var result))
        {
            return _fixture.Log.Append(batch, 0).BaseOffset;
        }

        run.Write();
        return result.BaseOffset;
    }
}
