using Microsoft.Extensions.Time.Testing;
using Milena.Model;
using Milena.Storage;
using Milena.Support;

namespace Milena.Broker.Tests.Storage;

public sealed class MirroredAppendTests
{
    private const long Producer = 7;

    private readonly LogFixture _fixture = new(new LogSettings { OwnFromEpoch = 1 });

    [Theory]
    [InlineData("running")]
    [InlineData("stopped")]
    [InlineData("crashed")]
    [InlineData("follower")]
    public void A_local_producer_with_the_id_of_a_mirrored_producer_is_neither_fenced_nor_deduplicated(string history)
    {
        Mirror(
            Batches.Idempotent(Producer, epoch: 0, sequence: 0, timestampMs: Batches.DefaultTimestampMs - 1),
            Batches.Idempotent(Producer, 0, 1),
            Batches.Idempotent(Producer, 0, 2));
        Mirror(
            Batches.Idempotent(Producer + 1, epoch: 9, 0, transactional: true),
            Batches.Marker(Producer + 1, 9, true, coordinatorEpoch: 50));
        Assert.Equal(5, _fixture.Append(Batches.Idempotent(Producer, 0, 0), leaderEpoch: 1).BaseOffset);
        _fixture.Log.Flush();
        var log = history switch
        {
            "stopped" => _fixture.Reopen(),
            "crashed" => _fixture.CrashAndReopen(recoveryPoint: 0),
            "follower" => new LogFixture(_fixture.Settings).Log,
            _ => _fixture.Log,
        };
        log.AppendAsFollower(history == "follower" ? LogFixture.ReadAll(_fixture.Log) : []);

        Assert.Equal((5, true), Append(Batches.Idempotent(Producer, 0, 0)));
        Assert.Equal((6, false), Append(Batches.Idempotent(Producer, 0, 1)));
        Assert.Equal((7, false), Append(Batches.Idempotent(Producer + 1, epoch: 0, 0, transactional: true)));
        Assert.Equal((8, false), Append(Batches.Marker(Producer + 1, 0, commit: true), AppendOrigin.Coordinator));

        (long, bool) Append(byte[] batch, AppendOrigin origin = AppendOrigin.Client)
        {
            var result = log.Append(batch, 1, origin);
            return (result.BaseOffset, result.IsDuplicate);
        }
    }

    [Theory]
    [InlineData(CompressionCodec.None, 10)]
    [InlineData(CompressionCodec.None, 900_000)]
    [InlineData(CompressionCodec.Zstd, 900_000)]
    public void A_batch_with_the_same_producer_id_and_sequence_but_different_records_is_rejected(
        CompressionCodec codec, int valueBytes)
    {
        Mirror(Batches.Plain());
        Assert.Equal(1, _fixture.Log.Append(Build(lastByte: 1, timestampMs: 5), 1).BaseOffset);

        Assert.Equal(
            ErrorCode.OutOfOrderSequenceNumber, _fixture.Log.Append(Build(lastByte: 2, timestampMs: 5), 1).Error);
        var retried = _fixture.Log.Append(Build(lastByte: 1, timestampMs: 6), 1);
        Assert.Equal((1, true), (retried.BaseOffset, retried.IsDuplicate));

        byte[] Build(byte lastByte, long timestampMs)
        {
            using var builder = new RecordBatchBuilder
            {
                ProducerId = Producer,
                ProducerEpoch = 0,
                BaseSequence = 0,
                Codec = codec,
            };
            builder.Add(timestampMs, [1], [1]);
            builder.Add(timestampMs, [2], [.. new byte[valueBytes], lastByte]);
            return builder.Build();
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Mirrored_batches_that_their_producer_resends_after_a_cutover_are_stored_once(bool restarts)
    {
        var nowMs = _fixture.Time.NowMs;
        Mirror([.. Enumerable.Range(0, 8).Select(Build)]);
        _fixture.Append(Batches.Plain(), leaderEpoch: 1);
        var log = restarts ? _fixture.Reopen() : _fixture.Log;

        var offsets = new List<long>();
        foreach (var sequence in Enumerable.Range(4, 5))
        {
            // A leader first tries to share a write.
            using var run = log.BeginRun(1);
            var isInRun = run.TryAdd(Build(sequence), out var result);
            offsets.Add(isInRun ? result.BaseOffset : log.Append(Build(sequence), 1).BaseOffset);
        }

        Assert.Equal([4, 5, 6, 7, 9], offsets);

        byte[] Build(int sequence) => Batches.Idempotent(Producer, epoch: 0, sequence, timestampMs: nowMs);
    }

    [Theory]
    [InlineData(1, true)]
    [InlineData(25, false)]
    public void A_mirrored_batch_with_old_timestamps_is_recognized_for_a_day(int hoursLater, bool isRecognized)
    {
        var folder = Directory.CreateTempSubdirectory("milena-cutover-");
        var clock = new FakeTimeProvider(DateTimeOffset.UtcNow.AddHours(hoursLater));
        var environment = new LogEnvironment(PhysicalDisk.Instance, clock, _fixture.Random, _fixture);
        try
        {
            using var log = Log.Open(
                Path.Combine(folder.FullName, "orders-0"), _fixture.Settings, environment, new LogRecovery(true, 0, 0));
            Assert.Equal(ErrorCode.None, log.AppendMirrored(Build(), leaderEpoch: 0).Error);

            Assert.Equal(isRecognized, log.Append(Build(), 1).IsDuplicate);
        }
        finally
        {
            folder.Delete(recursive: true);
        }

        static byte[] Build() => Batches.Idempotent(Producer, epoch: 0, sequence: 0, timestampMs: 1);
    }

    [Fact]
    public void A_mirrored_batch_with_log_append_time_is_stored_once_if_it_is_resent()
    {
        var nowMs = _fixture.Time.NowMs;
        Mirror(Build(createdMs: 1, appendedMs: nowMs));

        Assert.True(_fixture.Log.Append(Build(createdMs: 1, appendedMs: nowMs + 5), 1).IsDuplicate);
        Assert.False(_fixture.Log.Append(Build(createdMs: 2, appendedMs: nowMs + 5), 1).IsDuplicate);

        static byte[] Build(long createdMs, long appendedMs)
        {
            var batch = Batches.Idempotent(Producer, epoch: 0, sequence: 0, timestampMs: createdMs);
            RecordBatchHeader.StampLogAppendTime(batch, appendedMs);
            return batch;
        }
    }

    [Fact]
    public void An_open_mirrored_transaction_survives_a_restart_and_is_aborted_by_its_marker()
    {
        Mirror(Batches.Plain(), Batches.Idempotent(Producer, 3, 0, transactional: true));
        Assert.Equal(1, _fixture.Reopen().LastStableOffset(highWatermark: 2));

        Mirror(Batches.Marker(Producer, 3, commit: false));
        _fixture.Log.OnHighWatermark(3);
        Assert.Equal(3, _fixture.Log.LastStableOffset(highWatermark: 3));
        Assert.Equal(1, Assert.Single(_fixture.Log.AbortedTransactions(0, 3)).FirstOffset);
        Assert.Equal(0, _fixture.Log.ProducerCount);
    }

    private void Mirror(params byte[][] batches)
    {
        foreach (var batch in batches)
        {
            RecordBatchHeader.SetBaseOffset(batch, _fixture.Log.LogEndOffset);
            RecordBatchHeader.SetLeaderEpoch(batch, 40);
            Assert.Equal(ErrorCode.None, _fixture.Log.AppendMirrored(batch, leaderEpoch: 0).Error);
        }
    }
}
