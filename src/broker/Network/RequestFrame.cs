using Milena.Platform;

namespace Milena.Network;

/// <summary>
/// The bytes of one request, gathered into one pooled array as they arrive, and kept until their last user releases
/// them.
/// </summary>
/// <remarks>
/// A frame starts with its size. While memory is plentiful, up to <see cref="MaxInitialBufferBytes"/> is allocated at
/// once, because nearly every request arrives quickly. Otherwise the array starts small and grows with the received
/// bytes, so that a client cannot use up memory just by announcing a large size.
/// </remarks>
/// <param name="connection">The connection's budget, from which the frame's whole size is already acquired.</param>
/// <param name="memory">The budget that all requests share.</param>
/// <param name="isTrusted">
/// Whether the client has logged in, or need not. Only then is memory allocated for the announced size.
/// </param>
/// <param name="waits">
/// Whether the request waits when memory is short. Small requests do not, because they may be what other requests are
/// waiting for.
/// </param>
internal sealed class RequestFrame(
    int size, ByteBudget connection, ByteBudget memory, bool waits, bool isTrusted = true) : IDisposable
{
    private const int MaxInitialBufferBytes = 2 * 1024 * 1024;
    public const int MinBufferBytes = 4 * 1024;

    private byte[] _array = [];
    private int _reservedBytes;
    private int _receivedBytes;
    private bool _overdraws;
    private volatile bool _isWaiting;
    private int _referenceCount = 1;

    public bool IsComplete => _receivedBytes == size;

    /// <summary>The frame is waiting for memory, not for the client.</summary>
    public bool IsWaitingForMemory => _isWaiting;

    /// <summary>
    /// The complete frame. It is writable, because brokers stamp record batches in place before they append them.
    /// </summary>
    public Memory<byte> Bytes => _array.AsMemory(0, size);

    /// <summary>The space for the next bytes; never more than the frame still needs.</summary>
    public Memory<byte> FreeSpace => _array.AsMemory(_receivedBytes, _reservedBytes - _receivedBytes);

    /// <summary>Records that this many bytes were written to <see cref="FreeSpace"/>.</summary>
    public void Advance(int bytes) => _receivedBytes += bytes;

    /// <summary>
    /// Completes when <see cref="FreeSpace"/> has space again. To be called when it has none, and the frame is not
    /// complete.
    /// </summary>
    public ValueTask EnsureCapacityAsync() => _reservedBytes == 0 ? AllocateBufferAsync() : GrowBufferAsync();

    /// <summary>Adds a user of the bytes, which must dispose the frame when it is done.</summary>
    public RequestFrame Hold()
    {
        Interlocked.Increment(ref _referenceCount);
        return this;
    }

    public void Dispose()
    {
        if (Interlocked.Decrement(ref _referenceCount) == 0)
        {
            ReturnToPool(_array);
            _array = [];
            memory.Release(_reservedBytes, _overdraws);
            connection.Release(size);
        }
    }

    private async ValueTask AllocateBufferAsync()
    {
        var initialBytes = Math.Min(size, isTrusted ? MaxInitialBufferBytes : MinBufferBytes);
        if (!memory.TryTakeIfHalfStaysFree(initialBytes))
        {
            initialBytes = Math.Min(size, MinBufferBytes);
            if (waits)
            {
                _isWaiting = true;
                await memory.AcquireAsync(initialBytes);
                _isWaiting = false;
            }
            else
            {
                memory.Take(initialBytes);
            }
        }

        // Set this first, so that Dispose returns the bytes to the budget even if renting the array fails.
        _reservedBytes = initialBytes;
        _array = BytePool.Rent(initialBytes);
    }

    private async ValueTask GrowBufferAsync()
    {
        var extraBytes = Math.Min(size - _reservedBytes, _reservedBytes);
        if (waits && !_overdraws)
        {
            _isWaiting = true;
            _overdraws = await memory.AcquireMoreAsync(extraBytes);
            _isWaiting = false;
        }
        else
        {
            memory.Take(extraBytes);
        }

        _reservedBytes += extraBytes;
        var larger = BytePool.Rent(_reservedBytes);
        _array.AsSpan(0, _receivedBytes).CopyTo(larger);
        ReturnToPool(_array);
        _array = larger;
    }

    private static void ReturnToPool(byte[] array)
    {
        if (array.Length > 0)
        {
            BytePool.Return(array);
        }
    }
}
