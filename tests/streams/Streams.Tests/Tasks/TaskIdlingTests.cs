using Microsoft.Extensions.Time.Testing;
using Milena.Model;

namespace Milena.Streams.Tests.Tasks;

/// <summary>A task that has no record of some of its partitions.</summary>
public sealed class TaskIdlingTests : IDisposable
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    private readonly FakeTimeProvider _clock = new();
    private readonly Dictionary<string, long?> _lags = new() { ["a"] = 0, ["b"] = 0, ["c"] = 0 };
    private readonly TestTask _task;

    public TaskIdlingTests()
    {
        var builder = new StreamsBuilder();
        builder.Stream<string, string>(["a", "b", "c"]).To("out");
        _task = new TestTask(builder.Build());
        foreach (var topic in _lags.Keys)
        {
            _task.Task.AddPartition(new TopicPartition(topic, 0));
        }

        _task.Task.Open();
        _task.Add("a", "key", "value");
    }

    [Fact]
    public void A_task_waits_indefinitely_for_a_lagging_partition()
    {
        var empty = new EmptyPartitions(TimeSpan.Zero, _clock);
        Assert.True(MayProceed(empty));
        foreach (var lag in new long?[] { 1, null })
        {
            // The last one counts as much as the first.
            _lags["c"] = lag;
            Assert.False(MayProceed(empty));
            _clock.Advance(1000 * Second);
            Assert.False(MayProceed(empty));
        }

        Assert.True(MayProceed(new EmptyPartitions(-Second, _clock)));
    }

    [Fact]
    public void The_idle_timeout_applies_to_each_empty_partition()
    {
        var empty = new EmptyPartitions(10 * Second, _clock);
        Assert.False(MayProceed(empty));
        _clock.Advance(9 * Second);
        Assert.False(MayProceed(empty));
        _clock.Advance(Second);
        Assert.True(MayProceed(empty));

        // The task has waited long enough for one of them, which does not count for another.
        _task.Add("b", "key", "value");
        _task.Run();
        _task.Add("b", "key", "value");
        Assert.False(MayProceed(empty));
        _clock.Advance(10 * Second);
        Assert.True(MayProceed(empty));

        _lags["c"] = 5;
        Assert.False(MayProceed(empty));
    }

    [Fact]
    public void A_partition_that_is_gone_is_not_waited_for()
    {
        _lags["c"] = null;
        var empty = new EmptyPartitions(TimeSpan.Zero, _clock);
        Assert.False(MayProceed(empty));
        _task.Task.RemovePartition(new TopicPartition("c", 0));
        Assert.True(MayProceed(empty));
        _task.Run();
        Assert.Single(_task.Sent);
    }

    public void Dispose() => _task.Dispose();

    private bool MayProceed(EmptyPartitions empty) => empty.MayProceed(_task.Task, partition => _lags[partition.Topic]);
}
