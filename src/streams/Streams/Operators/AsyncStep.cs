using Milena.Client;

namespace Milena.Streams;

/// <summary>
/// Calls a service for each record. The calls for records with equal keys run sequentially, to preserve their order.
/// </summary>
internal sealed class AsyncStep<TKey, TValue, TNewKey, TNewValue>(
    Func<Record<TKey, TValue>, CancellationToken, Task<Record<TNewKey, TNewValue>>> call, AsyncCalls options,
    ISerde<TKey> keys) : Mapper<TKey, TValue, TNewKey, TNewValue>
{
    private readonly SerdeBytes<TKey> _keys = new(keys, "", isKey: true);
    private readonly CancellationTokenSource _closing = new();

    /// <summary>Records whose call may begin.</summary>
    private readonly Queue<Entry> _ready = new();

    /// <summary>The keys that have a running or ready call, each with the records that wait behind it.</summary>
    private readonly Dictionary<byte[], Queue<Entry>> _waitingByKey = new(ByteKeys.Instance);

    private TaskContext _context = null!;
    private int _runningCount;
    private int _unfinishedCount;

    public override bool MakesCalls => true;

    public override void Open(TaskContext context)
    {
        base.Open(context);
        _context = context;
    }

    public override void Receive(in Record<TKey, TValue> record)
    {
        _unfinishedCount++;
        byte[]? key = null;
        if (record.HasKey)
        {
            using var bytes = _keys.Write(record.Key);
            key = bytes.Span.ToArray();
        }

        var entry = new Entry(record, key, _context.Calls.HoldCurrentRecord(_context, HasUpstreamStore));
        if (key is null)
        {
            _ready.Enqueue(entry);
        }
        else if (_waitingByKey.TryGetValue(key, out var waiting))
        {
            waiting.Enqueue(entry);
        }
        else
        {
            _waitingByKey.Add(key, new Queue<Entry>());
            _ready.Enqueue(entry);
        }

        StartReadyCalls();
    }

    public override void Close()
    {
        _closing.Cancel();
        _closing.Dispose();
    }

    private void StartReadyCalls()
    {
        while (_runningCount < options.Limit && _ready.TryDequeue(out var entry))
        {
            _runningCount++;
            StartCall(entry);
        }

        _context.Calls.SetFull(this, _unfinishedCount >= options.MaxPending);
    }

    private void StartCall(Entry entry)
    {
        var cancellation = _closing.Token;
        _context.Calls.OnCallStarted();
        // Run the whole call on the thread pool, even the part before its first await, so that it cannot block the
        // task's other records.
        Task.Run(() => CallWithTimeoutAsync(entry.Record, cancellation), CancellationToken.None)
            .ContinueWith(
                ended => _context.Calls.OnCallEnded(entry.Call, () => HandleCallResult(entry, ended)),
                CancellationToken.None,
                TaskContinuationOptions.ExecuteSynchronously,
                TaskScheduler.Default);
    }

    private async Task<Record<TNewKey, TNewValue>> CallWithTimeoutAsync(
        Record<TKey, TValue> record, CancellationToken closing)
    {
        if (options.Timeout is not { } timeout)
        {
            return await call(record, closing).ConfigureAwait(false);
        }

        using var cancellation = CancellationTokenSource.CreateLinkedTokenSource(closing);
        cancellation.CancelAfter(timeout);
        try
        {
            // Stop waiting at the timeout even if the call ignores its token. Such a call keeps running.
            return await call(record, cancellation.Token).WaitAsync(cancellation.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException e)
            when (!closing.IsCancellationRequested && cancellation.IsCancellationRequested)
        {
            throw new TimeoutException($"The call took longer than {timeout}.", e);
        }
    }

    private void HandleCallResult(Entry entry, Task<Record<TNewKey, TNewValue>> attempt)
    {
        if (ShouldRetry(entry, attempt))
        {
            ScheduleRetry(entry);
            return;
        }

        _runningCount--;
        _unfinishedCount--;
        if (entry.Key is not null)
        {
            if (_waitingByKey[entry.Key].TryDequeue(out var next))
            {
                _ready.Enqueue(next);
            }
            else
            {
                _waitingByKey.Remove(entry.Key);
            }
        }

        StartReadyCalls();
        ForwardResult(entry.Record, attempt.GetAwaiter().GetResult());
    }

    private bool ShouldRetry(Entry entry, Task attempt)
    {
        if (attempt.IsCompletedSuccessfully || entry.Failures >= options.Retries)
        {
            return false;
        }

        if (options.RetryIf is null)
        {
            return true;
        }

        var error = attempt.Exception?.InnerException ?? new TaskCanceledException(attempt);
        return options.RetryIf(error);
    }

    private void ScheduleRetry(Entry entry)
    {
        entry.Call.IsDone = false;
        entry.Failures++;
        var backOff = options.GetBackOff(entry.Failures);
        IDisposable schedule = null!;
        schedule = _context.CallRetries.Add(backOff, PunctuationTime.Clock, _context.StreamTimeMs, _ =>
        {
            // Schedules are periodic, and a retry must run only once.
            schedule.Dispose();
            StartCall(entry);
        });
    }

    private sealed class Entry(Record<TKey, TValue> record, byte[]? key, ServiceCalls.Call call)
    {
        public Record<TKey, TValue> Record => record;

        public byte[]? Key => key;

        public ServiceCalls.Call Call => call;

        public int Failures { get; set; }
    }
}
