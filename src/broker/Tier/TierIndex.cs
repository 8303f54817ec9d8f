using System.Buffers.Binary;
using System.Collections.Immutable;
using Milena.Model;
using Milena.Storage;

namespace Milena.Tier;

/// <summary>Whole batches that are read from the store together.</summary>
/// <param name="FirstOffset">The base offset of the first batch.</param>
/// <param name="Timestamp">The largest timestamp of its records.</param>
/// <param name="Crc">CRC-32C of its bytes.</param>
public readonly record struct TierChunk(long FirstOffset, int Position, int Length, long Timestamp, uint Crc);

/// <summary>
/// What is needed to read an object: its chunks, and the aborted transactions that have records in it.
/// </summary>
/// <remarks>
/// Big-endian:
/// <code>
/// header             byte  0   int16    version, 0
///                    byte  2   int32    number of chunks
///                    byte  6   int32    number of transactions
/// each chunk         byte  0   int64    first offset
///                    byte  8   int32    position
///                    byte 12   int32    length
///                    byte 16   int64    timestamp
///                    byte 24   uint32   CRC-32C of the chunk
/// each transaction   byte  0   int64    producer id
///                    byte  8   int64    first offset
///                    byte 16   int64    last offset
///                    byte 24   int64    last stable offset
/// trailer            byte  0   uint32   CRC-32C of all bytes before
/// </code>
/// </remarks>
public sealed class TierIndex
{
    /// <summary>A chunk is at most this large, unless the segment has a larger batch.</summary>
    public const int ChunkBytes = 1 << 20;

    private const short Version = 0;
    private const int HeaderBytes = 10;
    private const int ChunkEntryBytes = 28;
    private const int TransactionBytes = 32;
    private const int CrcBytes = 4;

    private readonly TierChunk[] _chunks;

    private TierIndex(TierChunk[] chunks, ImmutableArray<AbortedTransaction> aborted)
    {
        _chunks = chunks;
        Aborted = aborted;
    }

    public IReadOnlyList<TierChunk> Chunks => _chunks;

    public ImmutableArray<AbortedTransaction> Aborted { get; }

    /// <summary>Builds the index of a segment's batches.</summary>
    /// <param name="lastEpoch">The leader epoch of the last batch.</param>
    /// <exception cref="InvalidDataException">A batch is damaged.</exception>
    public static TierIndex Of(LogSlice slice, ImmutableArray<AbortedTransaction> aborted, out int lastEpoch)
    {
        var chunks = new List<TierChunk>();
        var buffer = new byte[ChunkBytes];
        lastEpoch = -1;
        var position = 0;
        while (position < slice.Length)
        {
            var bytesRead = slice.Read(position, buffer);
            var bytes = buffer.AsSpan(0, bytesRead);
            if (TryCreateChunk(bytes, position, ref lastEpoch) is { } chunk)
            {
                chunks.Add(chunk);
                position += chunk.Length;
                continue;
            }

            var isBatchLargerThanBuffer = RecordBatchHeader.TryRead(bytes, out var header) == ErrorCode.None
                && header.SizeInBytes <= slice.Length - position
                && header.SizeInBytes > buffer.Length;
            if (!isBatchLargerThanBuffer)
            {
                throw new InvalidDataException($"There is no whole batch at position {position} of {slice.Length}.");
            }

            buffer = new byte[header.SizeInBytes];
        }

        return new TierIndex([.. chunks], aborted);
    }

    /// <summary>Verifies the whole batches at the start of the bytes, and describes them as one chunk.</summary>
    /// <returns>Null if the bytes do not begin with a whole batch.</returns>
    private static TierChunk? TryCreateChunk(ReadOnlySpan<byte> bytes, int position, ref int lastEpoch)
    {
        var length = 0;
        var maxTimestamp = -1L;
        var firstOffset = -1L;
        while (RecordBatchHeader.TryRead(bytes[length..], out var header) == ErrorCode.None
            && length + header.SizeInBytes <= bytes.Length)
        {
            if (RecordBatchHeader.ComputeCrc(bytes.Slice(length, header.SizeInBytes)) != header.Crc)
            {
                // Never copy a damaged batch: followers delete copied segments, and may have the only intact batch.
                throw new InvalidDataException(
                    $"The batch at offset {header.BaseOffset} is damaged on this disk, and is not copied: "
                    + "let another replica lead the partition.");
            }

            if (length == 0)
            {
                firstOffset = header.BaseOffset;
            }

            maxTimestamp = Math.Max(maxTimestamp, header.MaxTimestamp);
            lastEpoch = header.LeaderEpoch;
            length += header.SizeInBytes;
        }

        if (length == 0)
        {
            return null;
        }

        return new TierChunk(firstOffset, position, length, maxTimestamp, Crc32C.Compute(bytes[..length]));
    }

    /// <summary>The index of the chunk that holds an offset; 0 if the offset is below all chunks.</summary>
    public int Find(long offset)
    {
        int low = 0, high = _chunks.Length - 1;
        while (low < high)
        {
            var middle = (low + high + 1) / 2;
            if (_chunks[middle].FirstOffset <= offset)
            {
                low = middle;
            }
            else
            {
                high = middle - 1;
            }
        }

        return low;
    }

    public byte[] Write()
    {
        var bytes =
            new byte[HeaderBytes + (_chunks.Length * ChunkEntryBytes) + (Aborted.Length * TransactionBytes) + CrcBytes];
        BinaryPrimitives.WriteInt16BigEndian(bytes, Version);
        BinaryPrimitives.WriteInt32BigEndian(bytes.AsSpan(2), _chunks.Length);
        BinaryPrimitives.WriteInt32BigEndian(bytes.AsSpan(6), Aborted.Length);
        var rest = bytes.AsSpan(HeaderBytes);
        foreach (var chunk in _chunks)
        {
            BinaryPrimitives.WriteInt64BigEndian(rest, chunk.FirstOffset);
            BinaryPrimitives.WriteInt32BigEndian(rest[8..], chunk.Position);
            BinaryPrimitives.WriteInt32BigEndian(rest[12..], chunk.Length);
            BinaryPrimitives.WriteInt64BigEndian(rest[16..], chunk.Timestamp);
            BinaryPrimitives.WriteUInt32BigEndian(rest[24..], chunk.Crc);
            rest = rest[ChunkEntryBytes..];
        }

        foreach (var aborted in Aborted)
        {
            BinaryPrimitives.WriteInt64BigEndian(rest, aborted.ProducerId);
            BinaryPrimitives.WriteInt64BigEndian(rest[8..], aborted.FirstOffset);
            BinaryPrimitives.WriteInt64BigEndian(rest[16..], aborted.LastOffset);
            BinaryPrimitives.WriteInt64BigEndian(rest[24..], aborted.LastStableOffset);
            rest = rest[TransactionBytes..];
        }

        BinaryPrimitives.WriteUInt32BigEndian(rest, Crc32C.Compute(bytes.AsSpan(0, bytes.Length - CrcBytes)));
        return bytes;
    }

    /// <exception cref="InvalidDataException">The bytes are damaged, or have an unknown version.</exception>
    public static TierIndex Read(ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length < HeaderBytes + CrcBytes
            || BinaryPrimitives.ReadUInt32BigEndian(bytes[^CrcBytes..]) != Crc32C.Compute(bytes[..^CrcBytes]))
        {
            throw new InvalidDataException("The index of an object is damaged.");
        }

        var version = BinaryPrimitives.ReadInt16BigEndian(bytes);
        if (version != Version)
        {
            throw new InvalidDataException(
                $"The index of an object has version {version}, and this program reads version {Version}.");
        }

        var chunks = new TierChunk[BinaryPrimitives.ReadInt32BigEndian(bytes[2..])];
        var aborted = new AbortedTransaction[BinaryPrimitives.ReadInt32BigEndian(bytes[6..])];
        var rest = bytes[HeaderBytes..];
        for (var i = 0; i < chunks.Length; i++)
        {
            chunks[i] = new TierChunk(
                FirstOffset: BinaryPrimitives.ReadInt64BigEndian(rest),
                Position: BinaryPrimitives.ReadInt32BigEndian(rest[8..]),
                Length: BinaryPrimitives.ReadInt32BigEndian(rest[12..]),
                Timestamp: BinaryPrimitives.ReadInt64BigEndian(rest[16..]),
                Crc: BinaryPrimitives.ReadUInt32BigEndian(rest[24..]));
            rest = rest[ChunkEntryBytes..];
        }

        for (var i = 0; i < aborted.Length; i++)
        {
            aborted[i] = new AbortedTransaction(
                ProducerId: BinaryPrimitives.ReadInt64BigEndian(rest),
                FirstOffset: BinaryPrimitives.ReadInt64BigEndian(rest[8..]),
                LastOffset: BinaryPrimitives.ReadInt64BigEndian(rest[16..]),
                LastStableOffset: BinaryPrimitives.ReadInt64BigEndian(rest[24..]));
            rest = rest[TransactionBytes..];
        }

        return new TierIndex(chunks, [.. aborted]);
    }
}
