using Milena.Model;
using Milena.Storage;
using Milena.Support;

namespace Milena.Broker.Tests.Storage;

public sealed class AppendRunTests
{
    public static TheoryData<int> Seeds() => [.. TestProfile.Seeds(20, 500)];

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Append_runs_are_equivalent_to_single_appends(int seed)
    {
        var random = new Random(seed);
        var settings = new LogSettings { SegmentBytes = random.Next(10_000, 300_000) };
        LogFixture alone = new(settings), together = new(settings);
        var producers = Enumerable.Range(0, 4).Select(id => new Producer(id, random)).ToList();
        var shared = 0;
        for (var round = 0; round < 20; round++)
        {
            var leaderEpoch = round / 6;
            using var run = together.Log.BeginRun(leaderEpoch);
            for (var left = random.Next(1, 60); left > 0; left--)
            {
                var batch = random.Next(3) == 0
                    ? Batches.Plain(valueBytes: random.Next(9000))
                    : producers[random.Next(4)].NextBatch();
                var expected = alone.Append([.. batch], leaderEpoch);
                if (run.TryAdd(batch, out var result))
                {
                    shared++;
                }
                else
                {
                    run.Write();
                    result = together.Append(batch, leaderEpoch);
                }

                Assert.Equal(expected, result);
            }

            run.Write();
        }

        Assert.InRange(shared, 50, int.MaxValue);
        Assert.Equal(LogFixture.ReadAll(alone.Log), LogFixture.ReadAll(together.Log));
        Assert.Equal(LogFixture.ReadAll(alone.Log), LogFixture.ReadAll(together.Reopen()));
        Assert.Equal(
            alone.Disk.Files(LogFixture.Folder).Where(IsSegment).Order(),
            together.Disk.Files(LogFixture.Folder).Where(IsSegment).Order());
    }

    private static bool IsSegment(string path) => path.EndsWith(LogFiles.LogSuffix, StringComparison.Ordinal);

    /// <summary>Mostly sends the next sequence, and sometimes a duplicate, a gap, an old epoch or a new one.</summary>
    private sealed class Producer(int id, Random random)
    {
        private short _epoch = 1;
        private int _sequence;

        public byte[] NextBatch()
        {
            switch (random.Next(20))
            {
                case 0 when _sequence > 0:
                    return Batches.Idempotent(id, _epoch, _sequence - 2, records: 2);
                case 1:
                    return Batches.Idempotent(id, _epoch, _sequence + 1, records: 2);
                case 2:
                    return Batches.Idempotent(id, (short)(_epoch - 1), _sequence, records: 2);
                case 3:
                    _epoch++;
                    _sequence = 0;
                    break;
            }

            _sequence += 2;
            return Batches.Idempotent(id, _epoch, _sequence - 2, records: 2);
        }
    }
}
