using Milena.Client;
using Milena.Model;
using Milena.Operations.Mirrors.Positions;

namespace Milena.Operations.Tests.Mirrors.Positions;

public sealed class RewindPointsTests
{
    /// <summary>
    /// Each record goes from the input through a chain of repartition topics, whose readers lag independently.
    /// </summary>
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(4)]
    public void The_safe_position_is_never_beyond_the_records_that_have_passed_all_repartition_topics(int topics)
    {
        var random = new Random(topics);
        var chain = Enumerable.Range(0, topics + 1).Select(index => new TopicPartition($"step-{index}", 0)).ToList();
        var read = new long[topics + 1];
        var points = new RewindPoints();
        for (var step = 0; step < 1000; step++)
        {
            read[0] += random.Next(1, 10);
            for (var index = topics; index > 0; index--)
            {
                read[index] = random.Next(3) == 0
                    ? read[index - 1]
                    : random.NextInt64(read[index], read[index - 1] + 1);
            }

            Release();
            Assert.InRange(points.SafePosition?[chain[0]].Offset ?? 0, 0, read[topics]);
        }

        Assert.InRange(points.SafePosition![chain[0]].Offset, read[0] - 500, read[0]);
        Array.Fill(read, read[0]);
        Release();
        Assert.Equal(read[0], points.SafePosition[chain[0]].Offset);

        void Release() => points.Add(
            chain.Zip(read).ToDictionary(pair => pair.First, pair => new CommittedOffset(pair.Second)),
            chain.Skip(1).Zip(read).ToDictionary(pair => pair.First, pair => pair.Second));
    }
}
