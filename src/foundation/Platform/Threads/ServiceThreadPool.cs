using System.Diagnostics;
using System.Runtime.CompilerServices;

namespace Milena.Platform;

/// <summary>
/// The thread pool behind <see cref="ServiceThreads"/>. Short work items share a few threads. A long-running or blocked
/// item keeps its thread, and another thread takes over the queue.
/// </summary>
/// <remarks>
/// A fixed number of slots limits concurrency: a worker must hold a slot to dequeue work. While there is a backlog, a
/// supervisor thread reassigns the slots of long-running workers to idle or new workers. Only the supervisor starts
/// threads, so that each inherits the normal priority of the process. As on .NET's thread pool, an unhandled exception
/// in a callback terminates the process. Tasks capture their exceptions and are not affected.
/// </remarks>
internal sealed class ServiceThreadPool : SynchronizationContext
{
    public const string ThreadName = "milena.service";

    /// <summary>
    /// Exceeds the total connection limit of all ports, because each connection may block a thread until other queued
    /// work has run.
    /// </summary>
    private const int MaxThreads = 8192;

    private static readonly int SlotCount = Math.Max(4, Environment.ProcessorCount);
    private static readonly TimeSpan LongRunningThreshold = TimeSpan.FromMilliseconds(5);
    private static readonly TimeSpan IdleTimeout = TimeSpan.FromSeconds(20);

    private readonly Lock _gate = new();
    private readonly Queue<Work> _queue = new();
    private readonly List<Worker> _workersInSlots = new(SlotCount);
    private readonly LinkedList<Worker> _idleWorkers = new();
    private readonly AutoResetEvent _backlogSignal = new(false);
    private bool _isSupervising;
    private int _threadCount;

    /// <summary>The workers that have got a slot, and have not looked at the queue yet.</summary>
    private int _wakingWorkerCount;

    public ServiceThreadPool() => new Thread(Supervise) { IsBackground = true, Name = "milena.spawner" }.UnsafeStart();

    private bool HasBacklog => _queue.Count > _wakingWorkerCount;

    public override SynchronizationContext CreateCopy() => this;

    public override void Post(SendOrPostCallback d, object? state)
    {
        var work = new Work(d, state, ExecutionContext.Capture());
        AutoResetEvent? signal = null;
        lock (_gate)
        {
            _queue.Enqueue(work);
            if (HasBacklog && _workersInSlots.Count < SlotCount && TakeIdleWorker() is { } worker)
            {
                GiveSlot(worker);
                signal = worker.Signal;
            }
            else if (HasBacklog && !_isSupervising)
            {
                _isSupervising = true;
                signal = _backlogSignal;
            }
        }

        // Signal outside the lock. The woken thread may preempt this one, which would block broker threads on the lock.
        signal?.Set();
    }

    private void Supervise()
    {
        while (_backlogSignal.WaitOne())
        {
            while (ContinuesSupervising())
            {
                if (!TryAddWorker())
                {
                    Thread.Sleep(LongRunningThreshold);
                }
            }
        }
    }

    private bool ContinuesSupervising()
    {
        lock (_gate)
        {
            _isSupervising = HasBacklog;
            return _isSupervising;
        }
    }

    private bool TryAddWorker()
    {
        Worker? added = null;
        try
        {
            Worker? idle;
            lock (_gate)
            {
                _workersInSlots.RemoveAll(
                    static worker =>
                        !worker.IsWaking && Stopwatch.GetElapsedTime(worker.BusySince) >= LongRunningThreshold);
                if (_workersInSlots.Count == SlotCount || (_idleWorkers.Count == 0 && _threadCount == MaxThreads))
                {
                    return false;
                }

                idle = TakeIdleWorker();
                if (idle is null)
                {
                    added = new Worker();
                    _threadCount++;
                }

                GiveSlot(idle ?? added!);
            }

            idle?.Signal.Set();
            if (added is not null)
            {
                new Thread(RunWorker) { IsBackground = true, Name = ThreadName }.UnsafeStart(added);
            }

            return true;
        }
        catch (Exception e) when (e is OutOfMemoryException or ThreadStartException)
        {
            // The system has no thread to give. The work stays in the queue, and the supervisor tries again.
            lock (_gate)
            {
                if (added is not null)
                {
                    _workersInSlots.Remove(added);
                    _wakingWorkerCount--;
                    _threadCount--;
                }
            }

            return false;
        }
    }

    /// <summary>
    /// Takes the most recently active worker, so that surplus workers reach their idle timeout and exit.
    /// </summary>
    private Worker? TakeIdleWorker()
    {
        var worker = _idleWorkers.Last?.Value;
        if (worker is not null)
        {
            _idleWorkers.RemoveLast();
        }

        return worker;
    }

    private void GiveSlot(Worker worker)
    {
        _workersInSlots.Add(worker);
        worker.IsWaking = true;
        _wakingWorkerCount++;
    }

    private void RunWorker(object? state)
    {
        var worker = (Worker)state!;
        using var signal = worker.Signal;
        ServicePriority.ApplyToCurrentThread();
        SetSynchronizationContext(this);
        var defaultContext = ExecutionContext.Capture()!;
        var isNeeded = true;
        while (isNeeded)
        {
            var hasRunWork = TryRunNext(worker, defaultContext);
            if (!hasRunWork)
            {
                isNeeded = WaitForSlot(worker);
            }
        }
    }

    /// <returns>False if the worker is now idle.</returns>
    /// <remarks>Not inlined, so that an idle thread's stack does not keep its last work alive.</remarks>
    [MethodImpl(MethodImplOptions.NoInlining)]
    private bool TryRunNext(Worker worker, ExecutionContext defaultContext)
    {
        Work work;
        lock (_gate)
        {
            if (worker.IsWaking)
            {
                _wakingWorkerCount--;
                worker.IsWaking = false;
            }

            _workersInSlots.Remove(worker);
            if (_workersInSlots.Count == SlotCount || !_queue.TryDequeue(out work))
            {
                _idleWorkers.AddLast(worker.Node);
                return false;
            }

            _workersInSlots.Add(worker);
            worker.BusySince = Stopwatch.GetTimestamp();
        }

        ExecutionContext.Restore(work.Context ?? defaultContext);
        work.Callback(work.State);
        ExecutionContext.Restore(defaultContext);
        SetSynchronizationContext(this);
        return true;
    }

    /// <returns>False if the thread has been idle for so long that it ends.</returns>
    private bool WaitForSlot(Worker worker)
    {
        while (!worker.Signal.WaitOne(IdleTimeout))
        {
            lock (_gate)
            {
                if (!worker.IsWaking)
                {
                    _idleWorkers.Remove(worker.Node);
                    _threadCount--;
                    return false;
                }
            }
        }

        return true;
    }

    private readonly record struct Work(SendOrPostCallback Callback, object? State, ExecutionContext? Context);

    private sealed class Worker
    {
        public Worker() => Node = new LinkedListNode<Worker>(this);

        /// <summary>Allocated once, so that a worker can become idle while the heap is full.</summary>
        public LinkedListNode<Worker> Node { get; }

        public AutoResetEvent Signal { get; } = new(false);

        public bool IsWaking { get; set; }

        public long BusySince { get; set; }
    }
}
