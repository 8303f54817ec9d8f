using System.Runtime.CompilerServices;

namespace Milena.Broker.Tests.BrokerSimulation;

/// <summary>Takes the work items out of .NET's thread pool, so that the simulation chooses their order.</summary>
/// <remarks>
/// A synchronization context would not do: <c>Task.Run</c> and <c>ConfigureAwait(false)</c> bypass it. Instead, the
/// pool has a single thread, and the simulation never gives that thread back. Create the instance on that thread.
/// </remarks>
internal sealed class CapturedThreadPool
{
    private const string WorkQueueType = "System.Threading.ThreadPoolWorkQueue, System.Private.CoreLib";
    private const string ThreadLocalsType = "System.Threading.ThreadPoolWorkQueueThreadLocals, System.Private.CoreLib";

    private readonly object _workQueue = PrivateFields.ReadStatic(typeof(ThreadPool), "s_workQueue");
    private readonly object _threadLocals =
        PrivateFields.ReadStatic(Type.GetType(ThreadLocalsType, throwOnError: true)!, "threadLocals");
    private readonly Thread _thread = Thread.CurrentThread;

    /// <summary>Call it before anything in the process uses the pool.</summary>
    public static void LimitToOneThread()
    {
        AppContext.SetData("System.Threading.ThreadPool.MinThreads", "1");
        AppContext.SetData("System.Threading.ThreadPool.MaxThreads", "1");
        ThreadPool.GetMaxThreads(out var maxThreads, out _);
        if (maxThreads != 1)
        {
            throw new InvalidOperationException($"The thread pool may have {maxThreads} threads, and must have one.");
        }
    }

    /// <summary>
    /// Keeps the process-wide buffer pool from starting its real timer, whose callback would enter the queue at any time.
    /// </summary>
    public static void DisableBufferTrimming()
    {
        var bytePool = Type.GetType("Milena.Platform.BytePool, Milena.Platform", throwOnError: true)!;
        PrivateFields.Write(PrivateFields.ReadStatic(bytePool, "Medium"), "_isTrimScheduled", true);
    }

    /// <returns>Null if the pool has no work.</returns>
    public object? TakeWorkItem()
    {
        var missedSteal = false;
        return Dequeue(_workQueue, _threadLocals, ref missedSteal);
    }

    public void RunWorkItem(object workItem) => DispatchWorkItem(null, workItem, _thread);

    [UnsafeAccessor(UnsafeAccessorKind.Method)]
    private static extern object? Dequeue(
        [UnsafeAccessorType(WorkQueueType)] object workQueue,
        [UnsafeAccessorType(ThreadLocalsType)] object threadLocals,
        ref bool missedSteal);

    [UnsafeAccessor(UnsafeAccessorKind.StaticMethod)]
    private static extern void DispatchWorkItem(
        [UnsafeAccessorType(WorkQueueType)] object? declaringType, object workItem, Thread currentThread);
}
