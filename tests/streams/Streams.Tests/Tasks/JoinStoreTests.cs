using Milena.Streams.Tests.KafkaJoinParity;

namespace Milena.Streams.Tests.Tasks;

public sealed class JoinStoreTests
{
    /// <summary>
    /// A task restored from its changelogs must produce the same results as an uninterrupted task.
    /// </summary>
    [Theory]
    [InlineData("stream-stream-join")]
    [InlineData("stream-stream-left-join-at-one-time")]
    [InlineData("stream-stream-outer-join")]
    [InlineData("foreign-join")]
    [InlineData("foreign-left-join")]
    [InlineData("versioned-table-count")]
    [InlineData("stream-versioned-join")]
    [InlineData("stream-versioned-left-join-with-grace")]
    public void Join_state_is_restored_from_changelogs(string topology)
    {
        var random = new Random(27);
        var inputs = Enumerable.Range(1, 200).Select(
            i =>
                (Topic: random.Next(2) == 0 ? "a" : "b", Key: $"k{random.Next(4)}", Value: $"{random.Next(9)}",
                    TimestampMs: 10_000L + (i * 300)))
                    .ToList();
        // Much later records close all windows.
        inputs.AddRange([("a", "end", "1", 900_000), ("b", "end", "1", 990_000)]);
        using var whole = Run(topology, inputs, null);
        using var first = Run(topology, inputs.Take(100), null);
        using var second = Run(topology, inputs.Skip(100), first);
        Assert.NotEmpty(whole.Sent);
        Assert.Equal(whole.Sent.Order(), first.Sent.Concat(second.Sent).Order());
    }

    /// <summary>
    /// A changelog is cut before its first record that is still needed, so nothing behind a record of the far future is
    /// deleted.
    /// </summary>
    [Fact]
    public void Records_that_are_too_late_for_the_store_do_not_fill_its_changelog()
    {
        var future = DateTimeOffset.UnixEpoch.AddYears(500).ToUnixTimeMilliseconds();
        using var task = Run(
            "stream-stream-join", [("a", "k", "1", future), ("a", "k", "2", 1000), ("a", "k", "3", 2000)], null);
        Assert.Equal([future], task.Logged.Select(change => change.TimestampMs));
    }

    private static TestTask Run(
        string topology,
        IEnumerable<(string Topic, string Key, string Value, long TimestampMs)> inputs,
        TestTask? before)
    {
        var described = JoinTopologies.All[topology]();
        // A topology that does not read b needs no records of it.
        var task = new TestTask(described);
        foreach (var (topic, key, value, timestampMs) in before?.Logged ?? [])
        {
            task.Task.Stores[topic["test-".Length..^"-changelog".Length]].Restore(key, value, timestampMs);
        }

        task.Task.Open();
        foreach (var (topic, key, value, timestampMs) in inputs.Where(input => task.Task.Reads(input.Topic)))
        {
            task.Add(topic, key, value, timestampMs);
            task.Run();
        }

        return task;
    }
}
