using Milena.Model;
using Milena.Operations.Mirrors.Positions;
using Milena.Support;

namespace Milena.Operations.Tests.Mirrors.Positions;

public sealed class PositionRuleTests
{
    public static TheoryData<int> Seeds => [.. Enumerable.Range(1, TestProfile.IsNightly ? 2000 : 20)];

    [Theory]
    [InlineData(50, 50L, null, 0, long.MaxValue, false, 50)]
    [InlineData(50, 20L, 10L, 0, long.MaxValue, false, 20)]
    [InlineData(50, null, 10L, 0, long.MaxValue, false, 10)]
    [InlineData(50, null, null, 7, long.MaxValue, false, 7)]
    [InlineData(50, 5L, 5L, 7, long.MaxValue, false, 7)]
    [InlineData(3, 20L, 20L, 0, long.MaxValue, false, 3)]
    [InlineData(110, 110L, 110L, 0, 10, false, 10)]
    [InlineData(120, 120L, 110L, 0, 10, true, 110)]
    [InlineData(110, 10L, 110L, 0, 110, true, 110)]
    [InlineData(4, 4L, 110L, 0, 10, true, 4)]
    public void The_newest_offset_with_mirrored_output_is_chosen_within_the_records_both_clusters_have(
        long source, long? released, long? stored, long start, long sharedEnd, bool hasFlowedBack, long expected) =>
        Assert.Equal(
            expected,
            PositionRule.Choose(source, released, stored, new PartitionBounds(start, sharedEnd, hasFlowedBack)));

    /// <summary>
    /// Simulates an application that writes one output record per input record, to any of three partitions that lag
    /// independently. The mirror's supervisor restarts at random.
    /// </summary>
    [Theory]
    [MemberData(nameof(Seeds))]
    public void The_chosen_offset_neither_skips_unmirrored_output_nor_repeats_input_known_to_be_complete(int seed)
    {
        var random = new Random(seed);
        var outputs = Enumerable.Range(0, 3).Select(index => new TopicPartition("results", index)).ToList();
        var written = outputs.ToDictionary(output => output, _ => 0L);
        var arrived = outputs.ToDictionary(output => output, _ => 0L);
        var results = new List<(TopicPartition Partition, long Offset)>();
        var seen = new List<long>();
        var pending = NewSupervisor();
        var lagPercent = random.Next(100);
        long? stored = null;
        for (var step = 0; step < 500; step++)
        {
            for (var count = random.Next(4); count > 0; count--)
            {
                var output = outputs[random.Next(outputs.Count)];
                results.Add((output, written[output]++));
            }

            foreach (var output in outputs.Where(_ => random.Next(100) >= lagPercent))
            {
                arrived[output] = random.NextInt64(arrived[output], written[output] + 1);
            }

            if (random.Next(200) == 0)
            {
                pending = NewSupervisor();
                seen.Clear();
            }

            var isLeaderless = random.Next(20) == 0;
            if (!isLeaderless)
            {
                seen.Add(results.Count);
            }

            pending.Add(
                [results.Count],
                outputs.ToDictionary(
                    output => output, output => isLeaderless ? LogEnds.Unknown : new(written[output], 0)));
            pending.Release(
                outputs.ToDictionary(output => output, output => new LogEnds(arrived[output], arrived[output])));
            var before = stored ?? 0;
            stored = PositionRule.Choose(
                results.Count, pending.Released?[0], stored, new PartitionBounds(0, long.MaxValue));

            var complete = results.TakeWhile(result => result.Offset < arrived[result.Partition]).Count();
            Assert.InRange(stored.Value, before, complete);
            if (seen.Count < PendingPositions<long[]>.MaxPending / 2 || (complete == results.Count && !isLeaderless))
            {
                Assert.True(
                    stored >= seen.LastOrDefault(position => position <= complete),
                    $"Step {step} repeats records from {stored} on.");
            }
        }

        static PendingPositions<long[]> NewSupervisor() => new((first, second) => first[0] == second[0]);
    }
}
