using Akka.Actor;

namespace Milena.Host;

/// <summary>A timer of the actor system.</summary>
/// <param name="Interval">Null if it runs once.</param>
/// <param name="MessageType">The type of the message that it sends; null if it is an action.</param>
internal sealed record ScheduledTask(Action Run, TimeSpan? Interval, ICancelable? Cancelable, Type? MessageType)
{
    public bool IsCancelled => Cancelable is { IsCancellationRequested: true };
}

/// <summary>Orders timers by the time at which they are due. No I/O, and not thread-safe.</summary>
/// <remarks>
/// Waking up costs more than most timers' work. So a repeating timer whose interval is a multiple of
/// <see cref="Grid"/> is delayed once, until it is due together with all others of that kind.
/// </remarks>
internal sealed class ScheduledTasks
{
    public static readonly TimeSpan Grid = TimeSpan.FromMilliseconds(250);

    private const int MinCountForPurge = 1024;

    /// <summary>The sequence number keeps timers with the same time in the order in which they were added.</summary>
    private PriorityQueue<ScheduledTask, (TimeSpan DueAt, long Sequence)> _queue = new();

    private long _lastSequence;
    private int _countForPurge = MinCountForPurge;

    /// <summary>Includes cancelled timers that are not removed yet.</summary>
    public int Count => _queue.Count;

    public void Add(ScheduledTask task, TimeSpan dueAt)
    {
        if (_queue.Count >= _countForPurge)
        {
            RemoveCancelled();
        }

        _lastSequence++;
        _queue.Enqueue(task, (dueAt, _lastSequence));
    }

    /// <returns>Null if there is no timer.</returns>
    public TimeSpan? FindNextDueTime()
    {
        while (_queue.TryPeek(out var task, out var position))
        {
            if (!task.IsCancelled)
            {
                return position.DueAt;
            }

            _queue.Dequeue();
        }

        return null;
    }

    /// <summary>Takes the earliest timer if it is due. A repeating one is added again.</summary>
    public ScheduledTask? TakeDue(TimeSpan now)
    {
        if (FindNextDueTime() is not { } dueAt || dueAt > now)
        {
            return null;
        }

        var task = _queue.Dequeue();
        if (task.Interval is { } interval)
        {
            Add(task, ChooseNextTime(dueAt, interval, now));
        }

        return task;
    }

    public List<ScheduledTask> TakeAll()
    {
        List<ScheduledTask> tasks = [.. _queue.UnorderedItems.Select(item => item.Element)];
        _queue.Clear();
        return tasks;
    }

    /// <summary>Adds without overflow, because Akka accepts the largest time for "never".</summary>
    public static TimeSpan AddDelay(TimeSpan time, TimeSpan delay) =>
        delay < TimeSpan.MaxValue - time ? time + delay : TimeSpan.MaxValue;

    private static TimeSpan ChooseNextTime(TimeSpan dueAt, TimeSpan interval, TimeSpan now)
    {
        var nextAt = AddDelay(dueAt, interval);
        if (nextAt <= now)
        {
            // Runs that were missed during a stall are not made up for.
            nextAt = now + interval;
        }

        var ticksPastGrid = nextAt.Ticks % Grid.Ticks;
        if (interval.Ticks % Grid.Ticks != 0 || ticksPastGrid == 0)
        {
            return nextAt;
        }

        return AddDelay(nextAt, Grid - TimeSpan.FromTicks(ticksPastGrid));
    }

    /// <summary>A timer with a long delay that is restarted often would otherwise fill the queue.</summary>
    private void RemoveCancelled()
    {
        _queue = new(_queue.UnorderedItems.Where(item => !item.Element.IsCancelled));
        _countForPurge = Math.Max(MinCountForPurge, 2 * _queue.Count);
    }
}
