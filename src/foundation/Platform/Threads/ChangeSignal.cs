namespace Milena.Platform;

/// <summary>
/// Tells any number of waiters that something has changed. While nobody waits, a notification allocates nothing.
/// </summary>
/// <remarks>
/// The owner changes its state and then calls <see cref="Notify"/>. A waiter takes <see cref="Next"/> and then reads
/// the state.
/// </remarks>
internal sealed class ChangeSignal
{
    private TaskCompletionSource? _next;

    /// <summary>Completes at the next <see cref="Notify"/>. Continuations do not run on the notifying thread.</summary>
    public Task Next()
    {
        var created = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        return (Interlocked.CompareExchange(ref _next, created, null) ?? created).Task;
    }

    public void Notify()
    {
        // The barrier makes the owner's state change visible before _next is read. Reading first avoids a write when
        // there is no waiter, so that cores do not contend for the field.
        Interlocked.MemoryBarrier();
        if (Volatile.Read(ref _next) is not null)
        {
            Interlocked.Exchange(ref _next, null)?.SetResult();
        }
    }
}
