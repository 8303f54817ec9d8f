using Milena.Protocol;

namespace Milena.Network;

/// <summary>Starts the requests of one client in the order of its calls, each when those before it have their answers, or when the dispatcher lets them overlap.</summary>
/// <remarks>As <see cref="StartOrder"/> on a connection over TCP, but for requests that are parked: they hold nothing up. Safe for several threads.</remarks>
internal sealed class InProcessOrder(IRequestDispatcher dispatcher, Action<InProcessCall, ValueTask<IResponseMessage?>> started)
{
    private readonly Lock _lock = new();
    private readonly Queue<InProcessCall> _waiting = new();
    private int _unanswered;
    private short _lastApiKey;
    private bool _isStarting;

    public void Start(InProcessCall call)
    {
        lock (_lock)
        {
            _waiting.Enqueue(call);
            StartDue();
        }
    }

    /// <summary>A request that was started has its answer, or never gets one.</summary>
    public void Answered(InProcessCall call)
    {
        if (!call.IsParked)
        {
            lock (_lock)
            {
                _unanswered--;
                StartDue();
            }
        }
    }

    private void StartDue()
    {
        if (_isStarting)
        {
            // A request was answered while it was started: whoever started it looks for the next.
            return;
        }

        _isStarting = true;
        while (_waiting.TryPeek(out var next) && (_unanswered == 0 || dispatcher.MayOverlap(_lastApiKey, next.Context.ApiKey)))
        {
            _waiting.Dequeue();
            if (!next.IsParked)
            {
                _lastApiKey = next.Context.ApiKey;
                _unanswered++;
            }

            // Under the lock, since a handler fixes the place of its request before it first waits.
            started(next, Dispatch(next));
        }

        _isStarting = false;
    }

    private ValueTask<IResponseMessage?> Dispatch(InProcessCall call)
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
