using System.Buffers;
using Milena.Client;

namespace Milena.Streams;

/// <summary>
/// Reads the keys and values of a batch into one reusable buffer, to avoid allocating arrays for each record.
/// </summary>
/// <remarks>
/// Each consumer has its own instance. A record only borrows its bytes: they are valid until <see cref="Reuse"/>, and
/// only serdes see them, as spans. A record must be copied if it is needed for longer or is passed to application code.
/// A missing key or value is a segment whose array is null.
/// </remarks>
internal sealed class BorrowedBytes : ISerde<ArraySegment<byte>>
{
    /// <summary>The largest buffer. What does not fit into it gets an array of its own.</summary>
    private const int MaxBytes = 4 << 20;

    private byte[] _buffer = [];
    private int _usedBytes;

    /// <summary>Copies the record's key and value out of the shared buffer.</summary>
    public static ConsumedRecord<byte[], byte[]> Copy(ConsumedRecord<ArraySegment<byte>, ArraySegment<byte>> record) =>
        new(
            record.Topic, record.Partition, record.Offset, record.Timestamp,
            Copy(record.Key), Copy(record.Value), record.Headers)
        {
            LeaderEpoch = record.LeaderEpoch,
        };

    public static byte[]? Copy(ArraySegment<byte> bytes) => bytes.Array is null ? null : bytes.ToArray();

    public void Write(ArraySegment<byte> value, IBufferWriter<byte> destination) => destination.Write<byte>(value);

    public ArraySegment<byte> Read(ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length > MaxBytes - _usedBytes)
        {
            return bytes.ToArray();
        }

        if (bytes.Length > _buffer.Length - _usedBytes)
        {
            // Nothing needs to be copied: the earlier records of this batch still refer to the old buffer.
            _buffer = GC.AllocateUninitializedArray<byte>(Math.Min(MaxBytes, 2 * (_usedBytes + bytes.Length)));
        }

        var segment = new ArraySegment<byte>(_buffer, _usedBytes, bytes.Length);
        bytes.CopyTo(segment);
        _usedBytes += bytes.Length;
        return segment;
    }

    /// <summary>Lets the next batch overwrite this one. The consumer must not be reading.</summary>
    public void Reuse() => _usedBytes = 0;
}
