namespace Milena.Streams;

/// <summary>Lets other stores spill a store, and keeps the error of such a spill for the store's own task.</summary>
/// <remarks>
/// The task that needs the memory must not fail for another task's files. The spilled store's task must fail, because
/// the spill may be half done.
/// </remarks>
internal sealed class SpillGuard
{
    private volatile Exception? _failure;

    public bool HasFailed => _failure is not null;

    /// <inheritdoc cref="SpillLocks.RunIfIdle"/>
    public void SpillIfIdle(Lock storeLock, Action spill) => storeLock.RunIfIdle(() =>
    {
        if (HasFailed)
        {
            return;
        }

        try
        {
            spill();
        }
        catch (Exception e)
        {
            _failure = e;
        }
    });

    /// <exception cref="StreamsException">A spill has failed since the last <see cref="Reset"/>.</exception>
    public void ThrowIfFailed()
    {
        if (_failure is { } failure)
        {
            throw new StreamsException(failure.Message, failure);
        }
    }

    /// <summary>Call it when the store has been emptied.</summary>
    public void Reset() => _failure = null;
}
