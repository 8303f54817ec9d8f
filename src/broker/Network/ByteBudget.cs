using Milena.Platform;

namespace Milena.Network;

/// <summary>
/// Memory that many requests share. A request acquires it in steps as its bytes arrive, and waits in FIFO order when
/// none is left.
/// </summary>
/// <remarks>
/// Partly received requests go before new ones. If they held all memory, none could ever finish, so one of them at a
/// time may exceed the capacity. Memory in use is therefore at most the capacity plus one request.
/// </remarks>
public sealed class ByteBudget(long capacity)
{
    private readonly Lock _gate = new();
    private readonly Queue<(long Bytes, TaskCompletionSource Granted)> _newRequests = new();
    private readonly Queue<(long Bytes, TaskCompletionSource<bool> Granted)> _partialRequests = new();
    private long _heldBytes;
    private bool _isOverdrawn;

    /// <summary>
    /// Created by the first <see cref="NextChange"/>, so that requests otherwise skip the notification.
    /// </summary>
    private ChangeSignal? _changed;

    /// <summary>The number of bytes currently granted.</summary>
    public long Held => Interlocked.Read(ref _heldBytes);

    /// <summary>Whether a request waits for memory.</summary>
    public bool IsShort
    {
        get
        {
            lock (_gate)
            {
                return _newRequests.Count + _partialRequests.Count > 0;
            }
        }
    }

    /// <summary>Takes the bytes if half of all memory stays free.</summary>
    public bool TryTakeIfHalfStaysFree(long bytes)
    {
        lock (_gate)
        {
            if (_heldBytes + bytes > capacity / 2)
            {
                return false;
            }

            AdjustHeldBytes(bytes);
            return true;
        }
    }

    /// <summary>Takes the bytes even beyond the capacity; for requests that must not wait.</summary>
    public void Take(long bytes)
    {
        lock (_gate)
        {
            AdjustHeldBytes(bytes);
        }
    }

    /// <summary>
    /// Completes once the bytes are granted to a request that holds none yet. They are given back with
    /// <see cref="Release"/>.
    /// </summary>
    public ValueTask AcquireAsync(long bytes)
    {
        lock (_gate)
        {
            if (_newRequests.Count + _partialRequests.Count == 0 && HasCapacityForNew(bytes))
            {
                AdjustHeldBytes(bytes);
                return ValueTask.CompletedTask;
            }

            var granted = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            _newRequests.Enqueue((bytes, granted));
            _changed?.Notify();
            return new ValueTask(granted.Task);
        }
    }

    /// <summary>Completes once more bytes are granted to a partly received request.</summary>
    /// <returns>
    /// True if this request is now the one that may exceed the capacity. It then uses <see cref="Take"/>, and passes
    /// true to <see cref="Release"/>.
    /// </returns>
    public ValueTask<bool> AcquireMoreAsync(long bytes)
    {
        lock (_gate)
        {
            if (_partialRequests.Count == 0 && TryGrantMore(bytes, out var overdraws))
            {
                return ValueTask.FromResult(overdraws);
            }

            var granted = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
            _partialRequests.Enqueue((bytes, granted));
            _changed?.Notify();
            return new ValueTask<bool>(granted.Task);
        }
    }

    /// <param name="overdrew">The result of <see cref="AcquireMoreAsync"/>.</param>
    public void Release(long bytes, bool overdrew = false)
    {
        lock (_gate)
        {
            AdjustHeldBytes(-bytes);
            if (overdrew)
            {
                _isOverdrawn = false;
            }

            while (_partialRequests.TryPeek(out var next) && TryGrantMore(next.Bytes, out var overdraws))
            {
                _partialRequests.Dequeue().Granted.SetResult(overdraws);
            }

            while (_partialRequests.Count == 0 && _newRequests.TryPeek(out var next) && HasCapacityForNew(next.Bytes))
            {
                AdjustHeldBytes(next.Bytes);
                _newRequests.Dequeue().Granted.SetResult();
            }
        }
    }

    /// <summary>Completes when <see cref="Held"/> or <see cref="IsShort"/> may have changed.</summary>
    internal Task NextChange()
    {
        lock (_gate)
        {
            _changed ??= new ChangeSignal();
            return _changed.Next();
        }
    }

    private void AdjustHeldBytes(long bytes)
    {
        _heldBytes += bytes;
        _changed?.Notify();
    }

    // A request larger than the capacity is admitted when nothing is held; otherwise it would wait forever.
    private bool HasCapacityForNew(long bytes) => _heldBytes == 0 || _heldBytes + bytes <= capacity;

    private bool TryGrantMore(long bytes, out bool overdraws)
    {
        overdraws = _heldBytes + bytes > capacity;
        if (overdraws && _isOverdrawn)
        {
            return false;
        }

        _isOverdrawn |= overdraws;
        AdjustHeldBytes(bytes);
        return true;
    }
}
