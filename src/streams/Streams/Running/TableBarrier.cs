using System.Runtime.CompilerServices;
using Microsoft.Extensions.Logging;
using Milena.Model;
using Milena.Platform;

namespace Milena.Streams;

/// <summary>
/// Keeps the stream of a join from overtaking the rows of its table, while these pass through a repartition topic.
/// </summary>
/// <remarks>
/// One thread uses it for all its tasks. A stream's record waits until <see cref="RepartitionedTables"/> has covered
/// it, and the task has read the table that far. Timestamps then decide as usual. If the table's queue is full, they
/// decide among the queued records.
/// </remarks>
/// <param name="wake">Called on any thread when records may have been released.</param>
internal sealed partial class TableBarrier(
    ApplicationSetup setup, RepartitionedTables tables, Action wake, CancellationToken ending)
{
    /// <summary>Limits the requests for a stream that never pauses.</summary>
    private static readonly TimeSpan MinSearchInterval = TimeSpan.FromMilliseconds(20);

    private readonly ConditionalWeakTable<PartitionQueue, EarliestQueued> _earliest = [];
    private volatile Dictionary<TopicPartition, long> _ends = [];
    private Task _search = Task.CompletedTask;
    private long _searchedAt;

    /// <returns>Null without <see cref="StreamsOptions.AwaitedTables"/>.</returns>
    public static TableBarrier? Create(ApplicationSetup setup, Action wake, CancellationToken ending) =>
        setup.Options.AwaitedTables is { Count: > 0 } topics
            ? new TableBarrier(setup, new RepartitionedTables(setup, topics), wake, ending)
            : null;

    /// <summary>Whether the task may process a record now. Sets <see cref="StreamTask.Preferred"/>.</summary>
    /// <param name="getPosition">The offset below which the thread has read a partition; null if unknown.</param>
    public bool MayProceed(RunningTask running, Func<TopicPartition, long?> getPosition)
    {
        var task = running.Task;
        task.Preferred = null;
        if (task.FindNext() is not { } next || !tables.WaitingTopics.Contains(next.Partition.Topic))
        {
            return true;
        }

        var mayProceed = IsCovered(next);
        foreach (var queue in task.Queues)
        {
            if (!tables.Topics.Contains(queue.Partition.Topic))
            {
                continue;
            }

            // Several tasks write the repartition topic, so an earlier row may be queued behind a later one.
            if (FindEarliestMs(queue) <= next.HeadTimestampMs)
            {
                task.Preferred = queue;
                return true;
            }

            var isFull = running.IsSlow ? queue.Count > 0 : queue.Count >= setup.Options.MaxWaitingRecords;
            mayProceed &= isFull || getPosition(queue.Partition) >= _ends.GetValueOrDefault(queue.Partition);
        }

        return mayProceed;
    }

    /// <summary>Starts the next search if the last one does not cover the queue's next record.</summary>
    private bool IsCovered(PartitionQueue stream)
    {
        if (stream.HeadOffset < _ends.GetValueOrDefault(stream.Partition))
        {
            return true;
        }

        if (_search.IsCompleted)
        {
            _search = SupervisedLoop.Restarts((error, _) => NotFound(setup.Logger, setup.ApplicationId, error.Message))
                .Start(SearchAsync, ending);
            _search.ConfigureAwait(false).GetAwaiter().OnCompleted(wake);
        }

        return false;
    }

    private async Task SearchAsync()
    {
        var time = setup.Options.Time;
        var pause = MinSearchInterval - time.GetElapsedTime(_searchedAt);
        if (pause > TimeSpan.Zero)
        {
            await Task.Delay(pause, time, ending);
        }

        _searchedAt = time.GetTimestamp();
        _ends = await tables.FindEndsAsync(ending);
    }

    private long FindEarliestMs(PartitionQueue queue)
    {
        if (queue.Count == 0)
        {
            return long.MaxValue;
        }

        var earliest = _earliest.GetOrCreateValue(queue);
        if (earliest.ReceivedCount != queue.ReceivedCount || earliest.Count != queue.Count)
        {
            earliest.ReceivedCount = queue.ReceivedCount;
            earliest.Count = queue.Count;
            earliest.TimeMs = queue.FindEarliestTimestampMs();
        }

        return earliest.TimeMs;
    }

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "A join of the application {Application} waits, as its table's progress is unknown: {Reason}")]
    private static partial void NotFound(ILogger logger, string application, string reason);

    /// <summary>The earliest timestamp in a queue, which is valid while the queue has these counts.</summary>
    private sealed class EarliestQueued
    {
        public long ReceivedCount { get; set; }

        public int Count { get; set; }

        public long TimeMs { get; set; }
    }
}
