namespace Milena.Streams.Tests.Tasks;

/// <summary>What tables and stores hold back until a commit.</summary>
public sealed class RecordCacheTests
{
    /// <summary>
    /// After a crash, a store that already contains a change does not emit it again, so the downstream aggregate would
    /// stay wrong.
    /// </summary>
    [Fact]
    public void The_changelog_is_written_after_downstream_updates()
    {
        var builder = new StreamsBuilder();
        builder.Stream<string, string>("votes")
            .GroupByKey()
            .Reduce((_, vote) => vote, "latest")
            .GroupBy((_, vote) => (vote, vote))
            .Count("results");
        var topology = builder.Build();
        using var task = new TestTask(topology, heldBytes: 200);
        task.Task.Open();
        for (var i = 0; !task.Task.NeedsFlush; i++)
        {
            Assert.True(i < 1000, "There is no limit.");
            task.Add("votes", $"voter{i}", "yes");
            Assert.True(task.Task.Process());
            Assert.Empty(task.Logged);
        }

        // The records for other groups come back to the same task here.
        Assert.Equal(0, task.Waiting);
        task.Task.EmitHeldUpdates();
        var reported = task.Waiting;
        Assert.True(reported > 5, $"{reported} changes are emitted.");
        Assert.Empty(task.Logged);
        task.Task.WriteStores();
        Assert.Equal(reported, task.Logged.Count);
        Assert.False(task.Task.NeedsFlush);
    }

    [Fact]
    public void Partition_times_are_restored_from_commit_metadata()
    {
        var seen = new List<long>();
        var builder = new StreamsBuilder();
        builder.Stream<string, string>(
            ["a", "b"],
            timestamps: (record, partitionTime) =>
            {
                seen.Add(partitionTime.ToUnixTimeMilliseconds());
                return record.Timestamp;
            }).To("out");
        var topology = builder.Build();
        using var first = new TestTask(topology);
        first.Task.Open();
        first.Add("a", "key", "1", 5000);
        first.Add("b", "key", "2", 3000);
        first.Run();
        first.Add("a", "key", "not processed", 9000);

        using var second = new TestTask(topology);
        foreach (var (partition, position) in first.Task.Positions)
        {
            second.Task.AddPartition(partition);
            second.Task.GetQueue(partition).Restore(TaskTimes.Read(position.Metadata, second.Task.Context));
        }

        seen.Clear();
        second.Add("a", "key", "3", 4000);
        second.Add("b", "key", "4", 4000);
        second.Add("b", "key", "5", 4000);
        second.Task.Open();
        second.Run();
        Assert.Equal([3000, 4000, 5000], seen.Order());
        Assert.Equal(5000, second.Task.Context.StreamTimeMs);
    }
}
