using System.Diagnostics;
using Akka.Actor;
using Akka.Configuration;
using Akka.Dispatch;
using Akka.Event;

namespace Milena.Host;

/// <summary>The scheduler of a node's actor system: a thread that sleeps until a timer is due.</summary>
/// <remarks>
/// Akka's own scheduler wakes up at every tick, so it is either imprecise or a large part of an idle node's work.
/// </remarks>
internal sealed class NodeScheduler : SchedulerBase, IDisposable
{
    private static readonly TimeSpan MaxSleep = TimeSpan.FromHours(1);

    /// <summary>Also the monitor on which the thread sleeps.</summary>
    private readonly ScheduledTasks _tasks = new();

    private readonly long _startedAt = Stopwatch.GetTimestamp();
    private volatile Type? _pausedMessage;
    private TimeSpan _wakesAt;
    private bool _isStopped;

    public NodeScheduler(Config config, ILoggingAdapter log)
        : base(config, log) =>
        new Thread(RunDueTasks) { IsBackground = true, Name = "milena.timers" }.UnsafeStart();

    public override TimeSpan MonotonicClock => HighResMonotonicClock;

    public override TimeSpan HighResMonotonicClock => Stopwatch.GetElapsedTime(_startedAt);

    /// <summary>Timers send no message of this type while it is set.</summary>
    public Type? PausedMessage
    {
        get => _pausedMessage;
        set => _pausedMessage = value;
    }

    protected override DateTimeOffset TimeNow => DateTimeOffset.UtcNow;

    /// <summary>Runs the single actions that are still waiting, because tasks may depend on their timeouts.</summary>
    public void Dispose()
    {
        List<ScheduledTask> remaining;
        lock (_tasks)
        {
            _isStopped = true;
            remaining = _tasks.TakeAll();
            Monitor.Pulse(_tasks);
        }

        foreach (var task in remaining.Where(task => task is { Interval: null, MessageType: null }))
        {
            RunTask(task);
        }
    }

    protected override void InternalScheduleTellOnce(
        TimeSpan delay, ICanTell receiver, object message, IActorRef sender, ICancelable? cancelable) =>
        AddTask(delay, new(() => receiver.Tell(message, sender), Interval: null, cancelable, message.GetType()));

    protected override void InternalScheduleTellRepeatedly(
        TimeSpan initialDelay,
        TimeSpan interval,
        ICanTell receiver,
        object message,
        IActorRef sender,
        ICancelable? cancelable) =>
        AddTask(initialDelay, new(() => receiver.Tell(message, sender), interval, cancelable, message.GetType()));

    protected override void InternalScheduleOnce(TimeSpan delay, Action action, ICancelable? cancelable) =>
        AddTask(delay, new(action, Interval: null, cancelable, MessageType: null));

    protected override void InternalScheduleOnce(TimeSpan delay, IRunnable action, ICancelable? cancelable) =>
        InternalScheduleOnce(delay, action.Run, cancelable);

    protected override void InternalScheduleRepeatedly(
        TimeSpan initialDelay, TimeSpan interval, Action action, ICancelable? cancelable) =>
        AddTask(initialDelay, new(action, interval, cancelable, MessageType: null));

    protected override void InternalScheduleRepeatedly(
        TimeSpan initialDelay, TimeSpan interval, IRunnable action, ICancelable? cancelable) =>
        InternalScheduleRepeatedly(initialDelay, interval, action.Run, cancelable);

    private void AddTask(TimeSpan delay, ScheduledTask task)
    {
        var dueAt = ScheduledTasks.AddDelay(HighResMonotonicClock, delay);
        lock (_tasks)
        {
            if (_isStopped)
            {
                throw new SchedulerException("The actor system has ended, and takes no more timers.");
            }

            if (dueAt < _wakesAt)
            {
                Monitor.Pulse(_tasks);
            }

            _tasks.Add(task, dueAt);
        }
    }

    private void RunDueTasks()
    {
        while (WaitForDueTask() is { } task)
        {
            RunTask(task);
        }
    }

    /// <returns>Null when the scheduler has stopped.</returns>
    private ScheduledTask? WaitForDueTask()
    {
        lock (_tasks)
        {
            while (!_isStopped)
            {
                var now = HighResMonotonicClock;
                if (_tasks.TakeDue(now) is { } task)
                {
                    return task;
                }

                _wakesAt = _tasks.FindNextDueTime() ?? TimeSpan.MaxValue;
                var sleepMs = Math.Min((_wakesAt - now).TotalMilliseconds, MaxSleep.TotalMilliseconds);
                // Round up, because .NET does not wait for a part of a millisecond.
                Monitor.Wait(_tasks, (int)Math.Ceiling(sleepMs));
            }

            return null;
        }
    }

    private void RunTask(ScheduledTask task)
    {
        var isPaused = task.MessageType is not null && task.MessageType == _pausedMessage;
        if (task.IsCancelled || isPaused)
        {
            return;
        }

        try
        {
            task.Run();
        }
        catch (SchedulerException) when (Volatile.Read(ref _isStopped))
        {
            // The task wanted to set another timer, which nothing needs any more.
        }
        catch (Exception e)
        {
            Log.Error(e, "A timer of the actor system has failed");
        }
    }
}
