using Milena.Client;
using Milena.Model;
using Milena.Streams;

namespace Milena.Sql.Integration.Tests.ServerApi.Views;

public sealed class ResultCutTests
{
    private const int Partitions = 1000;

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void The_cut_of_a_thousand_partitions_outlasts_commits_that_overwrite_any_offsets(int seed)
    {
        var random = new Random(seed);
        var committed = new Dictionary<TopicPartition, CommittedOffset>();
        var cut = CreateCut(number: 1, random);
        for (var commit = 0; commit < 20; commit++)
        {
            // A commit between two cuts repeats the earlier one, with other metadata before it.
            if (random.Next(2) == 0)
            {
                cut = CreateCut(cut.Number + 1, random);
            }

            var offsets = CreateOffsets(Partitions, () => random.Next(TaskTimes.MaxLength - 100));
            random.Shuffle(offsets);
            foreach (var (partition, offset) in offsets.Take(Partitions / 2).Concat(cut.SpreadOver(offsets)))
            {
                Assert.InRange(offset.Metadata.Length, 0, TaskTimes.MaxLength);
                committed[partition] = offset;
            }

            var found = ResultCut.FindLatest(committed.Values)!;
            Assert.Equal(cut.Number, found.Number);
            Assert.True(found.IsComplete && found.HasSameEnds(cut));
        }
    }

    [Theory]
    [InlineData(1, 0)]
    [InlineData(4, 1)]
    public void A_cut_that_does_not_fit_says_so_and_has_only_whole_topics(int offsetCount, int topicCount)
    {
        var cut = CreateCut(number: 7, new Random(1));

        var found = WriteAndRead(cut);

        Assert.Equal((7, false, topicCount), (found.Number, found.IsComplete, found.Topics.Count));
        Assert.All(found.Topics, entry => Assert.Equal(cut.FindEnds(entry.Topic), entry.Ends));
        Assert.False(WriteAndRead(found).IsComplete, "The next owner of the task repeats what it has found.");

        ResultCut WriteAndRead(ResultCut written) =>
            ResultCut.FindLatest(written.SpreadOver(CreateOffsets(offsetCount, () => 0)).Select(pair => pair.Value))!;
    }

    [Fact]
    public void The_metadata_of_another_program_is_no_cut() =>
        Assert.Null(ResultCut.FindLatest([new CommittedOffset(1, "cut=short"), new CommittedOffset(1, "cut=a@b@c")]));

    private static ResultCut CreateCut(long number, Random random)
    {
        return new ResultCut(number, [("results", CreateEnds()), ("input", CreateEnds())]);

        long[] CreateEnds() => [.. Enumerable.Range(0, Partitions).Select(_ => random.NextInt64(1L << 40))];
    }

    private static KeyValuePair<TopicPartition, CommittedOffset>[] CreateOffsets(int count, Func<int> chooseLength) =>
    [
        .. Enumerable.Range(0, count).Select(partition => KeyValuePair.Create(
            new TopicPartition("input", partition), new CommittedOffset(1, new string('x', chooseLength())))),
    ];
}
