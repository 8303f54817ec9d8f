using System.Collections.Concurrent;
using Milena.Model;
using Milena.Streams.Testing;
using Milena.Support;

namespace Milena.Streams.Tests.Tasks;

public sealed class AsyncCallTests
{
    /// <summary>The started calls in order, each with the source that completes it.</summary>
    private readonly BlockingCollection<(string Value, TaskCompletionSource<string> End)> _startedCalls = [];

    [Fact]
    public void Calls_are_sequential_per_key_and_concurrent_across_keys()
    {
        using var task = Start(new AsyncCalls());
        task.Add("in", "a", "a1");
        task.Add("in", "a", "a2");
        task.Add("in", "b", "b1");
        task.Run();
        var begun = new[] { NextCall(), NextCall() }.ToDictionary(call => call.Value, call => call.End);
        Assert.Equal(["a1", "b1"], begun.Keys.Order());

        begun["b1"].SetResult("B1");
        task.RunAfterNextCall();
        Assert.Equal([("out", "b", "B1")], task.Sent);
        Assert.Empty(_startedCalls);

        begun["a1"].SetResult("A1");
        task.RunAfterNextCall();
        var (value, end) = NextCall();
        Assert.Equal("a2", value);
        end.SetResult("A2");
        task.RunAfterNextCall();
        Assert.Equal([("out", "b", "B1"), ("out", "a", "A1"), ("out", "a", "A2")], task.Sent);
    }

    [Fact]
    public void A_record_is_committed_when_all_before_it_are_done()
    {
        using var task = Start(new AsyncCalls());
        task.Add("in", "a", "0");
        task.Add("in", "b", "1");
        task.Add("in", "c", "2");
        task.Run();
        var begun = new[] { NextCall(), NextCall(), NextCall() }.ToDictionary(call => call.Value, call => call.End);
        Assert.Equal(0, PositionOf(task));

        begun["1"].SetResult("");
        task.RunAfterNextCall();
        Assert.Equal(0, PositionOf(task));

        begun["0"].SetResult("");
        task.RunAfterNextCall();
        Assert.Equal(2, PositionOf(task));

        begun["2"].SetResult("");
        task.RunAfterNextCall();
        Assert.Equal(3, PositionOf(task));
    }

    [Fact]
    public void No_more_calls_run_at_once_than_are_allowed()
    {
        using var task = Start(new AsyncCalls { Limit = 2 });
        foreach (var key in new[] { "a", "b", "c" })
        {
            task.Add("in", key, key);
        }

        task.Run();
        var first = NextCall();
        var second = NextCall();
        Assert.Equal(0, task.Waiting);
        Assert.Empty(_startedCalls);
        first.End.SetResult("");
        task.RunAfterNextCall();
        Assert.Equal("c", NextCall().Value);
        second.End.SetResult("");
    }

    [Fact]
    public void A_task_takes_no_more_records_while_too_many_wait_for_their_results()
    {
        using var task = Start(new AsyncCalls { MaxPending = 2 });
        var wakes = new CountdownEvent(3);
        task.Task.Context.Calls.Ended += () => wakes.Signal();
        foreach (var key in new[] { "a", "b", "c" })
        {
            task.Add("in", key, key);
        }

        task.Run();
        Assert.Equal(1, task.Waiting);
        Assert.False(task.Task.Process());
        var first = NextCall();
        var second = NextCall();
        Assert.Empty(_startedCalls);

        first.End.SetResult("");
        task.RunAfterNextCall();
        Assert.Equal(0, task.Waiting);
        second.End.SetResult("");
        NextCall().End.SetResult("");
        while (task.Sent.Count < 3)
        {
            task.RunAfterNextCall();
        }

        Assert.True(wakes.Wait(Wait.Timeout), "The task was not notified of each call that ended.");
    }

    [Fact]
    public void A_failed_call_is_retried_with_exponential_backoff()
    {
        var calls = 0;
        using var driver = CreateDriver(
            (_, _) =>
            {
                calls++;
                if (calls < 4)
                {
                    throw new IOException("busy");
                }

                return Task.FromResult("done");
            },
            new AsyncCalls { BackOff = TimeSpan.FromSeconds(1), Retries = 3 });
        driver.Send("in", "a", "1");
        Assert.Equal(1, calls);
        driver.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal(2, calls);
        driver.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal(2, calls);
        driver.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal(3, calls);
        Assert.Null(driver.Read<string, string>("out"));
        driver.Advance(TimeSpan.FromSeconds(4));
        Assert.Equal("done", driver.Read<string, string>("out")?.Value);
        driver.Advance(TimeSpan.FromMinutes(1));
        Assert.Equal(4, calls);
    }

    [Fact]
    public void A_non_retriable_failure_stops_the_task_and_names_the_record()
    {
        using var driver = CreateDriver(
            (_, _) => throw new IOException("the service is gone"),
            new AsyncCalls { RetryIf = error => error is not IOException });
        var error = Assert.Throws<StreamsException>(() => driver.Send("in", "a", "1"));
        Assert.Contains("in", error.Message, StringComparison.Ordinal);
        Assert.Contains("offset 0", error.Message, StringComparison.Ordinal);
        Assert.Contains("the service is gone", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_failed_record_is_dead_lettered_and_does_not_block_its_key()
    {
        var dead = new List<FailedRecord>();
        using var task = Start(
            new AsyncCalls { Retries = 0 },
            new ErrorHandling(_ => ErrorResponse.Fail, _ => ErrorResponse.Continue, dead.Add));
        task.Add("in", "a", "bad");
        task.Add("in", "a", "good");
        task.Run();
        NextCall().End.SetException(new IOException("no"));
        task.RunAfterNextCall();
        NextCall().End.SetResult("fine");
        task.RunAfterNextCall();
        Assert.Equal([("out", "a", "fine")], task.Sent);
        var failed = Assert.Single(dead);
        Assert.Equal("bad"u8.ToArray(), failed.Record.Value);
        Assert.IsType<IOException>(failed.Error);
        Assert.Equal(2, PositionOf(task));
    }

    [Fact]
    public void A_slow_call_times_out()
    {
        var never = new TaskCompletionSource<string>();
        using var driver = CreateDriver(
            (_, _) => never.Task, new AsyncCalls { Retries = 0, Timeout = TimeSpan.FromMilliseconds(10) });
        Assert.IsType<TimeoutException>(
            Assert.Throws<StreamsException>(() => driver.Send("in", "a", "1")).InnerException);
    }

    [Fact]
    public void Records_rekeyed_by_SelectAsync_are_grouped_by_the_new_key()
    {
        var builder = new StreamsBuilder();
        builder.Stream<string, string>("in")
            .SelectAsync((key, value, _) => Task.FromResult((value, key)))
            .GroupByKey()
            .Count()
            .ToStream()
            .To("out");
        using var driver = new TopologyTestDriver(builder.Build());
        driver.Send("in", "a", "x");
        driver.Send("in", "b", "x");
        Assert.Equal(
            [("x", 1L), ("x", 2L)], driver.ReadAll<string, long>("out").Select(record => (record.Key, record.Value)));
    }

    [Fact]
    public void Invalid_options_are_rejected()
    {
        var stream = new StreamsBuilder().Stream<string, string>("in");
        Assert.Throws<ArgumentOutOfRangeException>(
            () => stream.MapValuesAsync((value, _) => Task.FromResult(value), new AsyncCalls { Limit = 0 }));
        Assert.Throws<ArgumentOutOfRangeException>(
            () => stream.MapValuesAsync((value, _) => Task.FromResult(value), new AsyncCalls { Retries = -1 }));
        Assert.Throws<ArgumentOutOfRangeException>(
            () => stream.MapValuesAsync(
                (value, _) => Task.FromResult(value), new AsyncCalls { Timeout = TimeSpan.Zero }));
    }

    private static Topology BuildTopology(Func<string, CancellationToken, Task<string>> call, AsyncCalls options)
    {
        var builder = new StreamsBuilder();
        builder.Stream<string, string>("in").MapValuesAsync(call, options).To("out");
        return builder.Build();
    }

    private static TopologyTestDriver CreateDriver(
        Func<string, CancellationToken, Task<string>> call, AsyncCalls options) => new(BuildTopology(call, options));

    private static long PositionOf(TestTask task) =>
        task.Task.Positions.Single(position => position.Key == new TopicPartition("in", 0)).Value.Offset;

    private TestTask Start(AsyncCalls options, ErrorHandling? errors = null)
    {
        var task = new TestTask(
            BuildTopology(
                (value, _) =>
                {
                    var end = new TaskCompletionSource<string>();
                    _startedCalls.Add((value, end));
                    return end.Task;
                },
                options),
            errors);
        task.Task.Open();
        return task;
    }

    private (string Value, TaskCompletionSource<string> End) NextCall()
    {
        if (!_startedCalls.TryTake(out var call, Wait.Timeout))
        {
            throw new TimeoutException("No call began.");
        }

        return call;
    }
}
