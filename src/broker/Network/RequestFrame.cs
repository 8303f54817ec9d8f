using Milena.Model;

namespace Milena.Network;

/// <summary>The bytes of one request, gathered into one pooled array as they arrive, and held until the last of those that need them has let go.</summary>
/// <remarks>
/// A frame announces its size first. While memory is plentiful, up to <see cref="TrustedSize"/> of it is taken at once, since nearly every request is here
/// in a moment. Else the array begins small and grows with what really arrives, so that announcing much costs the sender as much as it costs us.
/// </remarks>
/// <param name="connection">What the requests of one connection hold; the frame has its whole size of it already.</param>
/// <param name="memory">What all requests hold.</param>
/// <param name="isTrusted">Whether the client is known, so that memory is taken for what it announces.</param>
/// <param name="waits">Where memory is short, the request waits for it. The others are small, and what ends other requests' waits may be among them.</param>
internal sealed class RequestFrame(int size, ByteBudget connection, ByteBudget memory, bool waits, bool isTrusted = true) : IDisposable
{
    private const int TrustedSize = 2 * 1024 * 1024;
    private const int SmallestSize = 4 * 1024;

    private byte[] _array = [];
    private int _taken;
    private int _filled;
    private bool _overdraws;
    private volatile bool _isWaiting;
    private int _holders = 1;

    public bool IsComplete => _filled == size;

    /// <summary>It waits for memory, and not for its sender.</summary>
    public bool IsWaiting => _isWaiting;

    /// <summary>Once complete. The frame is its connection's own: brokers stamp record batches in place before they append them.</summary>
    public Memory<byte> Bytes => _array.AsMemory(0, size);

    /// <summary>Where the next bytes belong; never more than the frame lacks.</summary>
    public Memory<byte> Free => _array.AsMemory(_filled, _taken - _filled);

    /// <summary>So many bytes have been put into <see cref="Free"/>.</summary>
    public void Advance(int bytes) => _filled += bytes;

    /// <summary>Completes when <see cref="Free"/> has room again. To be called when it has none, and the frame is not complete.</summary>
    public ValueTask MakeRoomAsync() => _taken == 0 ? BeginAsync() : GrowAsync();

    /// <summary>One more user of the bytes, which disposes the frame when it is done with them.</summary>
    public RequestFrame Hold()
    {
        Interlocked.Increment(ref _holders);
        return this;
    }

    public void Dispose()
    {
        if (Interlocked.Decrement(ref _holders) == 0)
        {
            Return(_array);
            _array = [];
            memory.Release(_taken, _overdraws);
            connection.Release(size);
        }
    }

    private async ValueTask BeginAsync()
    {
        var first = Math.Min(size, isTrusted ? TrustedSize : SmallestSize);
        if (!memory.TryTakeOfPlenty(first))
        {
            first = Math.Min(size, SmallestSize);
            if (waits)
            {
                _isWaiting = true;
                await memory.AcquireAsync(first);
                _isWaiting = false;
            }
            else
            {
                memory.Take(first);
            }
        }

        // First, so that the budget gets it back also where there is no memory for the array.
        _taken = first;
        _array = BytePool.Rent(first);
    }

    private async ValueTask GrowAsync()
    {
        var more = Math.Min(size - _taken, _taken);
        if (waits && !_overdraws)
        {
            _isWaiting = true;
            _overdraws = await memory.AcquireMoreAsync(more);
            _isWaiting = false;
        }
        else
        {
            memory.Take(more);
        }

        _taken += more;
        var larger = BytePool.Rent(_taken);
        _array.AsSpan(0, _filled).CopyTo(larger);
        Return(_array);
        _array = larger;
    }

    private static void Return(byte[] array)
    {
        if (array.Length > 0)
        {
            BytePool.Return(array);
        }
    }
}
