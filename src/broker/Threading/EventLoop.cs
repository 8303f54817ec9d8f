using System.Collections.Concurrent;
using System.Diagnostics;
using System.Runtime.InteropServices;

namespace Milena.Threading;

/// <summary>
/// Waits for socket events, and runs the work that follows from them in FIFO order, without waking another thread.
/// Thread-safe.
/// </summary>
public sealed class EventLoop : SynchronizationContext
{
    /// <summary>Sockets are polled at least this often, so that a steady stream of work cannot starve them.</summary>
    private static readonly TimeSpan MaxPollInterval = TimeSpan.FromMilliseconds(1);

    private static readonly Lock CreationLock = new();
    private static readonly EventLoop?[] Loops = new EventLoop?[Environment.ProcessorCount];
    private static int _nextIndex;

    [ThreadStatic]
    private static Turn _currentThreadTurn;

    private readonly Epoll _epoll = new();
    private readonly BusyPolling _polling;
    private readonly ConcurrentQueue<WorkItem> _work = new();
    private readonly ConcurrentDictionary<long, SocketWatch> _watches = new();
    private long _lastWatchId;
    private bool _isPolling;

    /// <summary>
    /// Numbers the loop's turns: odd while a work item runs (and before the loop has a thread), even between items. The
    /// thread that advances an odd number owns the loop, so another thread can take over while a work item blocks.
    /// </summary>
    private long _turnNumber = 1;

    private EventLoop() => _polling = new BusyPolling(_epoll);

    public static bool IsSupported => Epoll.IsSupported;

    /// <summary>The loop whose work item this thread runs; null on other threads.</summary>
    public static EventLoop? ForCurrentThread => _currentThreadTurn.Loop;

    internal Turn CurrentTurn => new(this, Volatile.Read(ref _turnNumber));

    /// <summary>Returns the process's loops round-robin, and starts each on first use.</summary>
    /// <exception cref="System.Net.Sockets.SocketException">No file descriptor is left.</exception>
    public static EventLoop Next()
    {
        lock (CreationLock)
        {
            _nextIndex = (_nextIndex + 1) % Loops.Length;
            Loops[_nextIndex] ??= StartLoop();
            return Loops[_nextIndex]!;
        }
    }

    /// <summary>Hands the current thread's loop, if any, to another thread. Call this before blocking.</summary>
    public static void HandOff()
    {
        var turn = _currentThreadTurn;
        var ownsLoop = turn.Loop is not null && turn.Loop.CurrentTurn == turn;
        if (ownsLoop && LoopThreads.HasCapacity)
        {
            LoopThreads.Offer(turn);
        }
    }

    /// <summary>Starts an asynchronous method on this loop. It continues there after each <c>await</c>.</summary>
    public Task RunAsync(Func<Task> method)
    {
        var started = new TaskCompletionSource<Task>();
        Post(_ => started.SetResult(CallAsync()), null);
        return started.Task.Unwrap();

        async Task CallAsync() => await method();
    }

    public override void Post(SendOrPostCallback d, object? state) => Enqueue(new WorkItem(d, state, HasContext: true));

    public override SynchronizationContext CreateCopy() => this;

    /// <summary>Queues work that runs as on the thread pool: without a <see cref="SynchronizationContext"/>.</summary>
    public void Queue(IThreadPoolWorkItem work) =>
        Enqueue(new WorkItem(static state => ((IThreadPoolWorkItem)state!).Execute(), work, HasContext: false));

    /// <param name="socket">In non-blocking mode.</param>
    /// <exception cref="System.Net.Sockets.SocketException">The system can watch no more sockets.</exception>
    internal SocketWatch Watch(SafeHandle socket)
    {
        // Identify events by id, because the descriptor may be reused by another socket before an event is handled.
        var id = Interlocked.Increment(ref _lastWatchId);
        var watch = new SocketWatch(() => _watches.TryRemove(id, out _));
        _watches[id] = watch;
        try
        {
            _epoll.Add(socket, id);
            return watch;
        }
        catch
        {
            watch.Dispose();
            throw;
        }
    }

    /// <summary>
    /// Takes ownership of the loop if the given turn has not ended yet, and runs it until another thread takes over.
    /// </summary>
    internal void TakeOverAndRun(long turnNumber)
    {
        var emptyContext = ExecutionContext.Capture()!;
        var polledAt = 0L;
        while (TryEndTurn(turnNumber))
        {
            WorkItem item;
            while (Stopwatch.GetElapsedTime(polledAt) > MaxPollInterval || !_work.TryDequeue(out item))
            {
                PollSockets();
                polledAt = Stopwatch.GetTimestamp();
            }

            turnNumber = Interlocked.Increment(ref _turnNumber);
            LoopWatchdog.Resume();
            _currentThreadTurn = new Turn(this, turnNumber);
            SetSynchronizationContext(item.HasContext ? this : null);
            item.Callback(item.State);
            ExecutionContext.Restore(emptyContext);
        }

        _currentThreadTurn = default;
        SetSynchronizationContext(null);
    }

    private static EventLoop StartLoop()
    {
        var loop = new EventLoop();
        LoopWatchdog.Add(loop);
        LoopThreads.Offer(loop.CurrentTurn);
        return loop;
    }

    private bool TryEndTurn(long number) => Interlocked.CompareExchange(ref _turnNumber, number + 1, number) == number;

    private void Enqueue(in WorkItem item)
    {
        _work.Enqueue(item);
        if (!Volatile.Read(ref _isPolling))
        {
            return;
        }

        var wasPolling = Interlocked.Exchange(ref _isPolling, false);
        if (wasPolling)
        {
            _epoll.Wake();
        }
    }

    private void PollSockets()
    {
        // The flag is set before the queue is checked, and Enqueue does the reverse. Both have a fence in between, so
        // one sees the other.
        Interlocked.Exchange(ref _isPolling, true);
        var count = _work.IsEmpty ? _polling.Wait() : _epoll.Wait(blocks: false);
        Volatile.Write(ref _isPolling, false);
        for (var i = 0; i < count; i++)
        {
            var (id, events) = _epoll.GetEvent(i);
            if (_watches.TryGetValue(id, out var watch))
            {
                watch.AddEvents(events);
                Queue(watch);
            }
        }
    }

    private readonly record struct WorkItem(SendOrPostCallback Callback, object? State, bool HasContext);
}

/// <summary>
/// A period of an event loop: running one work item (odd number), or between two items (even number).
/// </summary>
internal readonly record struct Turn(EventLoop? Loop, long Number)
{
    public bool IsWork => long.IsOddInteger(Number);
}
