using Milena.Client;
using Milena.Model;

namespace Milena.Streams;

/// <summary>
/// The service calls that the steps of one task have started. The task continues meanwhile, and handles their results
/// between two records.
/// </summary>
/// <remarks>
/// A task that has reached the limit of a step takes no records until a call has ended:
/// <see cref="StreamTask.Process"/> returns false, and <see cref="Ended"/> says when to call it again. Only the task's
/// thread uses this class, except for <see cref="OnCallEnded"/>.
/// </remarks>
internal sealed class ServiceCalls
{
    private readonly Queue<(Call Call, Action RunContinuations)> _completedCalls = new();
    private readonly Dictionary<TopicPartition, SortedDictionary<long, (int Calls, long TimeMs)>> _pendingOffsets = [];
    private readonly HashSet<Node> _fullSteps = [];
    private int _runningCount;
    private int _unfinishedCount;
    private int _unrepeatableCount;

    /// <summary>Raised on any thread when a call has ended and the task can handle its result.</summary>
    public event Action? Ended;

    /// <summary>Whether a step can take no more records.</summary>
    public bool IsAnyStepFull => _fullSteps.Count > 0;

    /// <summary>
    /// Whether any call's result is still unhandled, including calls caused by scheduled actions or buffered updates.
    /// </summary>
    public bool HasUnfinishedCalls => _unfinishedCount > 0;

    /// <summary>
    /// Whether an unfinished call could be lost: if the task wrote its stores now and later restarted at the call's
    /// record, it would not make that call again.
    /// </summary>
    public bool HasUnrepeatableCalls => _unrepeatableCount > 0;

    /// <summary>
    /// The time of the earliest record that waits for a call, and whose results are therefore still to come;
    /// <see cref="long.MaxValue"/> if there is none.
    /// </summary>
    public long EarliestPendingTimeMs
    {
        get
        {
            var earliestMs = long.MaxValue;
            foreach (var (_, offsets) in _pendingOffsets)
            {
                if (offsets.Count > 0)
                {
                    earliestMs = Math.Min(earliestMs, offsets.First().Value.TimeMs);
                }
            }

            return earliestMs;
        }
    }

    /// <summary>
    /// Keeps the current record from being committed until <see cref="RunContinuations"/> has handled the result of its
    /// call.
    /// </summary>
    /// <param name="isBehindState">Whether a step with a store comes before the call.</param>
    public Call HoldCurrentRecord(TaskContext context, bool isBehindState)
    {
        var call = new Call(context.CurrentRecord, context.Source, context.RecordTimeMs)
        {
            IsRepeatable = !isBehindState && context.CurrentRecord is not null,
        };
        _unfinishedCount++;
        if (!call.IsRepeatable)
        {
            _unrepeatableCount++;
        }

        if (call.Origin is { } origin)
        {
            if (!_pendingOffsets.TryGetValue(origin.TopicPartition, out var offsets))
            {
                offsets = [];
                _pendingOffsets[origin.TopicPartition] = offsets;
            }

            offsets[origin.Offset] = (offsets.GetValueOrDefault(origin.Offset).Calls + 1, call.RecordTimeMs);
        }

        return call;
    }

    /// <summary>The offset of the partition's first record that waits for a call; null if there is none.</summary>
    public long? GetFirstPendingOffset(TopicPartition partition) =>
        _pendingOffsets.TryGetValue(partition, out var offsets) && offsets.Count > 0 ? offsets.First().Key : null;

    public void SetFull(Node step, bool isFull)
    {
        if (isFull)
        {
            _fullSteps.Add(step);
        }
        else
        {
            _fullSteps.Remove(step);
        }
    }

    public void OnCallStarted()
    {
        lock (_completedCalls)
        {
            _runningCount++;
        }
    }

    /// <summary>Queues the continuation of a finished call for the task's thread.</summary>
    public void OnCallEnded(Call call, Action continuation)
    {
        lock (_completedCalls)
        {
            _runningCount--;
            _completedCalls.Enqueue((call, continuation));
            Monitor.PulseAll(_completedCalls);
        }

        Ended?.Invoke();
    }

    /// <summary>
    /// Runs the continuations of all finished calls. An error in one is handled like a processing error of its record.
    /// </summary>
    /// <returns>Whether there were any.</returns>
    public bool RunContinuations(TaskContext context)
    {
        var hasRunAny = false;
        // This runs before every record, so check Count without the lock. If the check misses a call that is just
        // ending, the Ended event causes another run.
        while (_completedCalls.Count > 0 && TryDequeueCompleted(out var ended))
        {
            hasRunAny = true;
            var (call, continuation) = ended;
            context.CurrentRecord = call.Origin;
            context.Source = call.Source;
            context.RecordTimeMs = call.RecordTimeMs;
            call.IsDone = true;
            try
            {
                continuation();
            }
            catch (Exception e) when (e is not StreamsException)
            {
                context.SkipOrThrow(e);
            }

            if (call.IsDone)
            {
                ReleaseRecord(call);
            }
        }

        return hasRunAny;
    }

    /// <summary>Blocks until a call has ended. Used only by tests.</summary>
    /// <returns>False if no call is running.</returns>
    /// <exception cref="TimeoutException">No call ended within the timeout.</exception>
    public bool Wait(TimeSpan timeout)
    {
        lock (_completedCalls)
        {
            while (_completedCalls.Count == 0 && _runningCount > 0)
            {
                if (!Monitor.Wait(_completedCalls, timeout))
                {
                    throw new TimeoutException($"A call that the topology has begun did not end within {timeout}.");
                }
            }

            return _completedCalls.Count > 0;
        }
    }

    private bool TryDequeueCompleted(out (Call Call, Action RunContinuations) ended)
    {
        lock (_completedCalls)
        {
            return _completedCalls.TryDequeue(out ended);
        }
    }

    private void ReleaseRecord(Call call)
    {
        _unfinishedCount--;
        if (!call.IsRepeatable)
        {
            _unrepeatableCount--;
        }

        if (call.Origin is not { } origin)
        {
            return;
        }

        var offsets = _pendingOffsets[origin.TopicPartition];
        if (offsets.Remove(origin.Offset, out var pending) && pending.Calls > 1)
        {
            offsets[origin.Offset] = (pending.Calls - 1, pending.TimeMs);
        }
    }

    /// <summary>A call for one record.</summary>
    /// <param name="origin">The task's current record when the call began; null within a scheduled action.</param>
    public sealed class Call(
        ConsumedRecord<byte[], byte[]>? origin, (TopicPartition Partition, long Offset)? source, long recordTimeMs)
    {
        public ConsumedRecord<byte[], byte[]>? Origin => origin;

        public (TopicPartition Partition, long Offset)? Source => source;

        public long RecordTimeMs => recordTimeMs;

        /// <summary>Whether reading its record again is enough to make the call again.</summary>
        public bool IsRepeatable { get; init; }

        /// <summary>A step that retries the call resets this to false.</summary>
        public bool IsDone { get; set; }
    }
}
