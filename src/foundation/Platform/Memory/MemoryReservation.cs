namespace Milena.Platform;

/// <summary>
/// The part of <see cref="ServiceMemory"/> that one statement, request or task holds until it is disposed. Thread-safe.
/// </summary>
public sealed class MemoryReservation : IDisposable
{
    private const int MinBufferBytes = 256 << 10;

    private readonly Lock _gate = new();
    private readonly ServiceMemory _memory;
    private readonly string _owner;
    private long _bytes;
    private bool _isDisposed;

    internal MemoryReservation(ServiceMemory memory, string owner)
    {
        _memory = memory;
        _owner = owner;
    }

    /// <summary>The bytes that are reserved now.</summary>
    public long Bytes => Volatile.Read(ref _bytes);

    /// <summary>
    /// Whether the buffer that this reservation covers must drain before it accepts more data. Always false below
    /// <see cref="MinBufferBytes"/>, so that the owner makes progress even if other work has exhausted the budget.
    /// </summary>
    internal bool IsBufferFull => Bytes >= MinBufferBytes && _memory.IsShort;

    /// <summary>Reserves more bytes.</summary>
    /// <returns>False if the budget lacks them, or if the reservation is disposed. Nothing is then reserved.</returns>
    public bool TryGrow(long bytes)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(bytes);
        lock (_gate)
        {
            if (_isDisposed || !_memory.TryReserve(bytes))
            {
                return false;
            }

            _bytes += bytes;
            return true;
        }
    }

    /// <summary>Reserves more bytes.</summary>
    /// <exception cref="MemoryLimitException">The budget lacks them.</exception>
    public void Grow(long bytes)
    {
        if (!TryGrow(bytes))
        {
            ObjectDisposedException.ThrowIf(_isDisposed, this);
            var held = Bytes;
            throw new MemoryLimitException(_owner, held + Math.Min(bytes, long.MaxValue - held), _memory.MaxBytes);
        }
    }

    /// <summary>Releases bytes, at most those that are reserved.</summary>
    public void Shrink(long bytes)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(bytes);
        lock (_gate)
        {
            var released = Math.Min(bytes, _bytes);
            _bytes -= released;
            _memory.Release(released);
        }
    }

    /// <summary>Releases all bytes.</summary>
    public void Dispose()
    {
        lock (_gate)
        {
            _isDisposed = true;
            Shrink(_bytes);
        }
    }

    /// <summary>
    /// Reserves bytes even if that exceeds the budget, for a buffer that must not drop data. The owner must apply
    /// backpressure by checking <see cref="IsBufferFull"/>.
    /// </summary>
    internal void Overdraw(long bytes)
    {
        lock (_gate)
        {
            if (!_isDisposed)
            {
                _bytes += bytes;
                _memory.Overdraw(bytes);
            }
        }
    }
}
