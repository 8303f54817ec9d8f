using System.Collections.Concurrent;
using Milena.Platform;
using Milena.Protocol;

namespace Milena.Network;

/// <summary>
/// Starts one client's requests in call order. Each waits until the earlier ones are served, unless the dispatcher lets
/// them overlap.
/// </summary>
/// <remarks>
/// Like <see cref="RequestSequencer"/> on a TCP connection, except that long-waiting requests (Fetch, JoinGroup and
/// SyncGroup) do not delay later ones.
/// Thread-safe.
/// </remarks>
internal sealed class InProcessOrder(
    IRequestDispatcher dispatcher, Action<InProcessCall, ValueTask<IResponseMessage?>> started)
{
    private readonly Lock _lock = new();
    private readonly ConcurrentQueue<InProcessCall> _waiting = new();
    private int _pendingCount;
    private short _lastApiKey;
    private bool _isStarting;

    public void Start(InProcessCall call)
    {
        _waiting.Enqueue(call);
        if (ServiceThreads.IsCurrent)
        {
            // Service threads have low priority. A handler running on one would hold the broker's locks longer, and
            // threads that it starts would inherit the low priority.
            ThreadPool.QueueUserWorkItem(static order => order.LockAndStartReadyCalls(), this, preferLocal: false);
        }
        else
        {
            LockAndStartReadyCalls();
        }
    }

    /// <summary>Called when a started request has completed, with or without a response.</summary>
    public void OnResponse(InProcessCall call)
    {
        if (!call.MayWaitLong)
        {
            lock (_lock)
            {
                _pendingCount--;
                StartReadyCalls();
            }
        }
    }

    private void LockAndStartReadyCalls()
    {
        lock (_lock)
        {
            StartReadyCalls();
        }
    }

    private void StartReadyCalls()
    {
        if (_isStarting)
        {
            // A reentrant call: a request completed while it was being started. The outer call starts the next one.
            return;
        }

        _isStarting = true;
        while (_waiting.TryPeek(out var next) && CanStart(next))
        {
            _waiting.TryDequeue(out _);
            if (!next.MayWaitLong)
            {
                _lastApiKey = next.Context.ApiKey;
                _pendingCount++;
            }

            // Dispatch under the lock: a handler fixes its request's order before its first await.
            started(next, DispatchCallAsync(next));
        }

        _isStarting = false;
    }

    private bool CanStart(InProcessCall call) =>
        _pendingCount == 0 || dispatcher.MayOverlap(_lastApiKey, call.Context.ApiKey);

    private ValueTask<IResponseMessage?> DispatchCallAsync(InProcessCall call)
    {
        try
        {
            return dispatcher.DispatchAsync(call.Context, call.Request);
        }
        catch (Exception e)
        {
            return ValueTask.FromException<IResponseMessage?>(e);
        }
    }
}
