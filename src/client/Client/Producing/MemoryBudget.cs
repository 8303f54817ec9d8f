using Milena.Platform;

namespace Milena.Client;

/// <summary>Limits the bytes that wait to be sent. If there is no space, callers wait in order of arrival.</summary>
internal sealed class MemoryBudget
{
    /// <summary>The shared budget is charged in steps, because all services of a node contend for it.</summary>
    private const int SharedStepBytes = 16 << 10;

    private readonly long _capacity;
    private readonly Lock _lock = new();
    private readonly Queue<(long Bytes, TaskCompletionSource Waiter)> _waiters = new();
    private readonly MemoryReservation? _shared;
    private long _freeBytes;

    /// <summary>The bytes that are charged to the shared budget, and not taken yet.</summary>
    private long _prepaidBytes;

    /// <param name="shared">
    /// An optional reservation in a node's memory budget. The bytes are charged to it too, and callers wait while it
    /// is full.
    /// </param>
    public MemoryBudget(long capacity, MemoryReservation? shared)
    {
        _capacity = capacity;
        _freeBytes = capacity;
        _shared = shared;
    }

    /// <returns>False if there is no space, or other callers are already waiting.</returns>
    public bool TryTake(long wanted)
    {
        lock (_lock)
        {
            var bytes = Math.Min(wanted, _capacity);
            if (_waiters.Count > 0 || !HasSpaceFor(bytes))
            {
                return false;
            }

            ReserveBytes(bytes);
            return true;
        }
    }

    public ValueTask TakeAsync(long wanted, CancellationToken cancellation)
    {
        // A record that is larger than the whole budget takes all of it, and so is sent alone.
        var bytes = Math.Min(wanted, _capacity);
        TaskCompletionSource waiter;
        lock (_lock)
        {
            if (_waiters.Count == 0 && HasSpaceFor(bytes))
            {
                ReserveBytes(bytes);
                return ValueTask.CompletedTask;
            }

            waiter = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            _waiters.Enqueue((bytes, waiter));
        }

        return new ValueTask(WaitForSpaceAsync(waiter, cancellation));
    }

    public void Return(long bytes)
    {
        lock (_lock)
        {
            _freeBytes += Math.Min(bytes, _capacity);
            _shared?.Shrink(bytes + _prepaidBytes);
            _prepaidBytes = 0;
            while (_waiters.TryPeek(out var next))
            {
                if (!HasSpaceFor(next.Bytes) && !next.Waiter.Task.IsCanceled)
                {
                    break;
                }

                _waiters.Dequeue();
                if (next.Waiter.TrySetResult())
                {
                    ReserveBytes(next.Bytes);
                }
            }
        }
    }

    private bool HasSpaceFor(long bytes) => _freeBytes >= bytes && _shared is not { IsBufferFull: true };

    private void ReserveBytes(long bytes)
    {
        _freeBytes -= bytes;
        if (bytes <= _prepaidBytes)
        {
            _prepaidBytes -= bytes;
            return;
        }

        _shared?.Overdraw(bytes - _prepaidBytes + SharedStepBytes);
        _prepaidBytes = SharedStepBytes;
    }

    private static async Task WaitForSpaceAsync(TaskCompletionSource waiter, CancellationToken cancellation)
    {
        await using var registration = cancellation.UnsafeRegister(
            static (state, token) => ((TaskCompletionSource)state!).TrySetCanceled(token),
            waiter).ConfigureAwait(false);
        await waiter.Task.ConfigureAwait(false);
    }
}
