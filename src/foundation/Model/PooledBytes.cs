using Milena.Platform;

namespace Milena.Model;

/// <summary>A growable byte buffer from a pool. Its last owner must dispose it, exactly once.</summary>
public sealed class PooledBytes : IDisposable
{
    private byte[] _array;

    /// <summary>Rents a buffer of at least that many bytes.</summary>
    public PooledBytes(int capacity) => _array = BytePool.Rent(Math.Max(capacity, 16));

    /// <summary>The number of bytes that were written.</summary>
    public int Length { get; private set; }

    /// <summary>The number of bytes that fit before the buffer must grow.</summary>
    public int Capacity => _array.Length;

    /// <summary>The written bytes. They are valid until the buffer grows or is disposed.</summary>
    public Span<byte> Span => _array.AsSpan(0, Length);

    /// <inheritdoc cref="Span"/>
    public Memory<byte> Memory => _array.AsMemory(0, Length);

    /// <summary>
    /// Free space of at least <paramref name="bytes"/> after the content; claim it with <see cref="Advance"/>.
    /// </summary>
    public Span<byte> Free(int bytes)
    {
        EnsureFreeSpace(bytes);
        return _array.AsSpan(Length);
    }

    /// <summary>Counts that many bytes of the free space as written.</summary>
    /// <exception cref="ArgumentOutOfRangeException">The free space is smaller.</exception>
    public void Advance(int bytes)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(bytes, _array.Length - Length);
        Length += bytes;
    }

    /// <summary>Copies the bytes to the end, and grows if it must.</summary>
    public void Append(ReadOnlySpan<byte> bytes)
    {
        bytes.CopyTo(Free(bytes.Length));
        Length += bytes.Length;
    }

    /// <summary>Forgets the content and keeps the space.</summary>
    public void Clear() => Length = 0;

    /// <summary>Returns the buffer to the pool. Its bytes must not be read afterwards.</summary>
    public void Dispose()
    {
        var array = _array;
        _array = [];
        Length = 0;
        BytePool.Return(array);
    }

    private void EnsureFreeSpace(int bytes)
    {
        if (_array.Length - Length >= bytes)
        {
            return;
        }

        var newCapacity = Math.Max((long)_array.Length * 2, (long)Length + bytes);
        var larger = BytePool.Rent((int)Math.Min(Array.MaxLength, newCapacity));
        _array.AsSpan(0, Length).CopyTo(larger);
        BytePool.Return(_array);
        _array = larger;
    }
}
