using Milena.Model;
using Milena.Storage;
using Milena.Support;

namespace Milena.Broker.Tests.Storage;

/// <summary>
/// Seeded runs of idempotent producers with restarts, truncations and crashes in between. After each step, duplicate
/// detection must agree with the records that are in the log.
/// </summary>
public sealed class IdempotenceCrashTests
{
    private const int Steps = 60;
    private const int Producers = 3;
    private const int RetainedBatchesPerProducer = 5;

    public static TheoryData<int> Seeds() => new(TestProfile.Seeds(usual: 40, nightly: 4_000));

    [Theory]
    [MemberData(nameof(Seeds))]
    [Trait("Set", "Full")]
    public void Only_the_last_five_batches_of_a_producer_epoch_are_detected_as_duplicates(int seed)
    {
        var random = new Random(seed);
        var fixture = new LogFixture(
            new LogSettings { SegmentBytes = random.Next(200, 2000), IndexIntervalBytes = random.Next(300) }, seed);
        var leaderEpoch = 0;
        var checkpoint = 0L;
        for (var step = 0; step < Steps; step++)
        {
            switch (random.Next(12))
            {
                case < 8:
                    Append(fixture, random, leaderEpoch);
                    break;
                case 8:
                    checkpoint = fixture.Log.Flush();
                    break;
                case 9:
                    fixture.Reopen();
                    checkpoint = fixture.Log.RecoveryPoint;
                    break;
                case 10:
                    fixture.Log.TruncateTo(random.NextInt64(fixture.Log.LogEndOffset + 1));
                    // A replica also flushes after a truncation, before it appends again.
                    checkpoint = fixture.Log.Flush();
                    leaderEpoch++;
                    break;
                default:
                    fixture.CrashAndReopen(checkpoint);
                    leaderEpoch++;
                    break;
            }

            for (var producer = 0; producer < Producers; producer++)
            {
                AssertDuplicateDetection(fixture.Log, producer, leaderEpoch);
            }
        }
    }

    private static void Append(LogFixture fixture, Random random, int leaderEpoch)
    {
        var producer = random.Next(Producers);
        var last = ReadProducerBatches(fixture.Log, producer).LastOrDefault();
        short epoch = 0;
        var sequence = 0;
        if (last is { } previous)
        {
            var bumpsEpoch = random.Next(10) == 0;
            if (bumpsEpoch)
            {
                epoch = (short)(previous.ProducerEpoch + 1);
            }
            else
            {
                epoch = previous.ProducerEpoch;
                sequence = previous.LastSequence + 1;
            }
        }

        var result = fixture.Append(Batches.Idempotent(producer, epoch, sequence, random.Next(1, 4)), leaderEpoch);
        Assert.Equal((ErrorCode.None, false), (result.Error, result.IsDuplicate));
    }

    private static void AssertDuplicateDetection(Log log, long producer, int leaderEpoch)
    {
        var batches = ReadProducerBatches(log, producer);
        if (batches.Count == 0)
        {
            return;
        }

        var end = log.LogEndOffset;
        var currentEpochBatches = batches.FindAll(
            batch => batch!.Value.ProducerEpoch == batches[^1]!.Value.ProducerEpoch);
        foreach (var (index, batch) in currentEpochBatches.Index())
        {
            var epoch = batch!.Value.ProducerEpoch;
            var sequence = batch.Value.BaseSequence;
            var records = batch.Value.RecordCount;
            var retry = log.Append(Batches.Idempotent(producer, epoch, sequence, records), leaderEpoch);
            if (index < currentEpochBatches.Count - RetainedBatchesPerProducer)
            {
                Assert.Equal(ErrorCode.OutOfOrderSequenceNumber, retry.Error);
            }
            else
            {
                Assert.Equal(
                    (ErrorCode.None, true, batch.Value.BaseOffset), (retry.Error, retry.IsDuplicate, retry.BaseOffset));
            }
        }

        Assert.Equal(end, log.LogEndOffset);
    }

    private static List<RecordBatchHeader?> ReadProducerBatches(Log log, long producer) =>
        [
            .. LogFixture.Headers(LogFixture.ReadAll(log))
                .Where(header => header.ProducerId == producer)
                .Select(header => (RecordBatchHeader?)header),
        ];
}
