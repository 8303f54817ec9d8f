using Milena.Model;

namespace Milena.Client;

/// <summary>Limits the bytes that wait to be sent. If there is no space, callers wait in order of arrival.</summary>
internal sealed class MemoryBudget
{
    private readonly long _capacity;
    private readonly Lock _lock = new();
    private readonly Queue<(long Bytes, TaskCompletionSource Waiter)> _waiters = new();
    private readonly MemoryReservation? _shared;
    private long _freeBytes;

    /// <param name="shared">Counts the bytes in a node's budget, and lowers the capacity while that is short.</param>
    public MemoryBudget(long capacity, MemoryReservation? shared)
    {
        _capacity = capacity;
        _freeBytes = capacity;
        _shared = shared;
    }

    /// <returns>False when there is no space, or others wait for it.</returns>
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

    public void Return(long given)
    {
        lock (_lock)
        {
            _freeBytes += Math.Min(given, _capacity);
            _shared?.Shrink(given);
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
        _shared?.Overdraw(bytes);
    }

    private static async Task WaitForSpaceAsync(TaskCompletionSource waiter, CancellationToken cancellation)
    {
        await using var registration = cancellation.UnsafeRegister(
            static (state, token) => ((TaskCompletionSource)state!).TrySetCanceled(token),
            waiter).ConfigureAwait(false);
        await waiter.Task.ConfigureAwait(false);
    }
}
