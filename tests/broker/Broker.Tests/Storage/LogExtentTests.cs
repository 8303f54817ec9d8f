using Milena.Storage;
using Milena.Support;

namespace Milena.Broker.Tests.Storage;

public sealed class LogExtentTests
{
    public static TheoryData<int> Seeds => [.. TestProfile.Seeds(5, 100)];

    [Theory]
    [MemberData(nameof(Seeds))]
    public void A_measurement_equals_the_read_while_the_log_grows_rolls_and_is_truncated(int seed)
    {
        var random = new Random(seed);
        var fixture = new LogFixture();
        var log = fixture.Log;
        LogExtent? extent = null;
        long offset = 0;
        long end = 0;
        for (var step = 0; step < 500; step++)
        {
            switch (random.Next(20))
            {
                case 0:
                    log.Roll();
                    break;
                case 1:
                    log.TruncateTo(offset);
                    offset = end = log.LogEndOffset;
                    break;
                case < 6:
                    offset = end;
                    break;
            }

            for (var batches = random.Next(1, 15); batches > 0; batches--)
            {
                fixture.Append(Batches.Plain(records: 1, valueBytes: random.Next(300)));
            }

            end = random.NextInt64(Math.Max(end, offset + 1), log.LogEndOffset + 1);
            extent = log.Measure(offset, end, extent);
            using var slice = log.Read(offset, end, int.MaxValue, atLeastOneBatch: true, out var info);
            if (log.NextSegmentBase(info.Start.SegmentBaseOffset) < end)
            {
                Assert.Null(extent);
                continue;
            }

            Assert.Equal(slice!.Length, extent!.Bytes);
            Assert.Equal(info.FirstBatchBytes, extent.FirstBatchBytes);
        }
    }
}
