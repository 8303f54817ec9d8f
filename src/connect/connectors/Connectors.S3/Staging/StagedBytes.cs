using System.Buffers;

namespace Milena.Connectors.S3;

/// <summary>Bytes that are appended, and then read from their beginning.</summary>
internal sealed class StagedBytes(StagingArea area) : IDisposable
{
    private const int InitialCapacity = 1024;

    private readonly List<StagedBlock> _blocks = [];
    private byte[]? _tail;
    private int _tailLength;

    public long Length => ((long)_blocks.Count * StagingArea.BlockBytes) + _tailLength;

    public void Write(ReadOnlySpan<byte> bytes)
    {
        while (bytes.Length > 0)
        {
            var count = Math.Min(bytes.Length, StagingArea.BlockBytes - _tailLength);
            EnsureTailCapacity(_tailLength + count);
            bytes[..count].CopyTo(_tail.AsSpan(_tailLength));
            _tailLength += count;
            bytes = bytes[count..];
            if (_tailLength == StagingArea.BlockBytes)
            {
                _blocks.Add(area.StoreBlock(_tail!));
                _tail = null;
                _tailLength = 0;
            }
        }
    }

    /// <summary>Opens a stream over the bytes. Do not call <see cref="Write"/> while the stream is in use.</summary>
    public Stream OpenRead() => new Reader(this);

    public void Dispose()
    {
        foreach (var block in _blocks)
        {
            area.Free(block);
        }

        _blocks.Clear();
        if (_tail is not null)
        {
            ArrayPool<byte>.Shared.Return(_tail);
            _tail = null;
            _tailLength = 0;
        }
    }

    /// <summary>Grows the buffer. It starts small, because there may be many small objects.</summary>
    private void EnsureTailCapacity(int needed)
    {
        if (_tail?.Length >= needed)
        {
            return;
        }

        var capacity = Math.Clamp(Math.Max(needed, _tailLength * 2), InitialCapacity, StagingArea.BlockBytes);
        var larger = ArrayPool<byte>.Shared.Rent(capacity);
        if (_tail is not null)
        {
            _tail.AsSpan(0, _tailLength).CopyTo(larger);
            ArrayPool<byte>.Shared.Return(_tail);
        }

        _tail = larger;
    }

    private int ReadAt(long position, Span<byte> into)
    {
        var index = (int)(position / StagingArea.BlockBytes);
        var offset = (int)(position % StagingArea.BlockBytes);
        if (index < _blocks.Count)
        {
            return area.Read(_blocks[index], offset, into);
        }

        var rest = _tail.AsSpan(offset, _tailLength - offset);
        var count = Math.Min(rest.Length, into.Length);
        rest[..count].CopyTo(into);
        return count;
    }

    private sealed class Reader(StagedBytes source) : Stream
    {
        public override bool CanRead => true;

        public override bool CanSeek => false;

        public override bool CanWrite => false;

        public override long Length => source.Length;

        public override long Position { get; set; }

        public override int Read(Span<byte> buffer)
        {
            var count = Position < source.Length ? source.ReadAt(Position, buffer) : 0;
            Position += count;
            return count;
        }

        public override int Read(byte[] buffer, int offset, int count) => Read(buffer.AsSpan(offset, count));

        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
            new(Read(buffer.Span));

        public override Task<int> ReadAsync(
            byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
            Task.FromResult(Read(buffer.AsSpan(offset, count)));

        public override void Flush()
        {
        }

        public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

        public override void SetLength(long value) => throw new NotSupportedException();

        public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();
    }
}
