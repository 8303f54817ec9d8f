using Milena.Platform;

namespace Milena.Network;

/// <summary>
/// Bytes on their way to a client, gathered so that one call sends them. Holds an array only while it holds bytes.
/// </summary>
internal sealed class SendBuffer(IClientSocket socket) : IDisposable
{
    private byte[] _array = [];

    public int Count { get; private set; }

    public void Write(ReadOnlySpan<byte> bytes)
    {
        bytes.CopyTo(GetSpan(bytes.Length));
        Advance(bytes.Length);
    }

    /// <summary>Space for exactly that many further bytes.</summary>
    public Span<byte> GetSpan(int size) => GetMemory(size).Span;

    /// <inheritdoc cref="GetSpan"/>
    public Memory<byte> GetMemory(int size)
    {
        if (_array.Length - Count < size)
        {
            var larger = BytePool.Rent(Math.Max(Count + size, 2 * Count));
            _array.AsSpan(0, Count).CopyTo(larger);
            ReturnArrayToPool();
            _array = larger;
        }

        return _array.AsMemory(Count, size);
    }

    public void Advance(int bytes) => Count += bytes;

    /// <param name="more">True if more bytes follow immediately, so that a partial packet may be held back.</param>
    public async ValueTask FlushAsync(bool more = false)
    {
        // Send even an empty buffer: this uncorks the socket and releases a partial packet.
        await socket.SendAsync(_array.AsMemory(0, Count), more);
        Count = 0;
        ReturnArrayToPool();
    }

    public void Dispose() => ReturnArrayToPool();

    private void ReturnArrayToPool()
    {
        if (_array.Length > 0)
        {
            BytePool.Return(_array);
        }

        _array = [];
    }
}
