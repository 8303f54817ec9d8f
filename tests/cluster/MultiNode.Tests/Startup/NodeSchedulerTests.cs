using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Milena.Host;
using Milena.Support;

namespace Milena.MultiNode.Tests.Startup;

public sealed class NodeSchedulerTests
{
    private readonly ScheduledTasks _tasks = new();

    [Theory]
    [InlineData(500, new[] { 70, 750, 1250, 1750 })]
    [InlineData(300, new[] { 70, 370, 670, 970 })]
    public void A_repeating_timer_moves_to_the_grid_if_its_interval_fits(int intervalMs, int[] expectedMs)
    {
        _tasks.Add(CreateTask(Ms(intervalMs)), Ms(70));
        foreach (var dueMs in expectedMs)
        {
            Assert.Null(_tasks.TakeDue(Ms(dueMs - 1)));
            Assert.NotNull(_tasks.TakeDue(Ms(dueMs)));
        }
    }

    [Fact]
    public void A_repeating_timer_runs_once_after_a_stall()
    {
        _tasks.Add(CreateTask(Ms(100)), Ms(100));
        Assert.NotNull(_tasks.TakeDue(Ms(60_000)));
        Assert.Equal(Ms(60_100), _tasks.FindNextDueTime());
    }

    [Fact]
    public void A_timer_may_repeat_after_the_largest_time()
    {
        _tasks.Add(CreateTask(TimeSpan.MaxValue), Ms(100));
        Assert.NotNull(_tasks.TakeDue(Ms(100)));
        Assert.Equal(TimeSpan.MaxValue, _tasks.FindNextDueTime());
    }

    [Fact]
    public void Timers_come_by_time_and_then_in_the_order_in_which_they_were_added()
    {
        var random = new Random(1);
        var added = Enumerable.Range(0, 3000)
            .Select(_ => (Task: CreateTask(interval: null), DueAt: Ms(random.Next(20))))
            .ToList();
        added.ForEach(timer => _tasks.Add(timer.Task, timer.DueAt));
        Assert.All(added.OrderBy(timer => timer.DueAt), timer => Assert.Same(timer.Task, _tasks.TakeDue(Ms(20))));
    }

    [Fact]
    public void Cancelled_timers_neither_wake_the_thread_nor_fill_the_queue()
    {
        var cancelled = CreateTask(interval: null) with { Cancelable = Cancelable.CreateCanceled() };
        _tasks.Add(CreateTask(interval: null), Ms(5000));
        for (var index = 0; index < 100_000; index++)
        {
            _tasks.Add(cancelled, Ms(index));
        }

        Assert.InRange(_tasks.Count, 1, 2000);
        Assert.Equal(Ms(5000), _tasks.FindNextDueTime());
    }

    [Fact]
    public async Task An_earlier_timer_wakes_the_thread_and_a_failing_one_does_not_end_it()
    {
        using var scheduler = new NodeScheduler(Config.Empty, NoLogger.Instance);
        IActionScheduler actions = scheduler;
        var hasRun = new TaskCompletionSource();
        actions.ScheduleOnce(TimeSpan.FromDays(100), () => { });
        actions.ScheduleOnce(Ms(1), () => throw new InvalidOperationException());
        actions.ScheduleOnce(Ms(5), hasRun.SetResult);
        await hasRun.Task.InTime();
    }

    [Fact]
    public void The_end_runs_waiting_actions_and_refuses_new_ones()
    {
        var scheduler = new NodeScheduler(Config.Empty, NoLogger.Instance);
        IActionScheduler actions = scheduler;
        var runs = new List<string>();
        actions.ScheduleOnce(TimeSpan.FromDays(1), () => runs.Add("single"));
        actions.ScheduleRepeatedly(TimeSpan.FromDays(1), Ms(1), () => runs.Add("repeating"));
        scheduler.Dispose();
        Assert.Equal(["single"], runs);
        Assert.Throws<SchedulerException>(() => actions.ScheduleOnce(Ms(1), () => { }));
    }

    private static TimeSpan Ms(int ms) => TimeSpan.FromMilliseconds(ms);

    private static ScheduledTask CreateTask(TimeSpan? interval) =>
        new(() => { }, interval, Cancelable: null, MessageType: null);
}
