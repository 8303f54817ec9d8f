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

/// <summary>What is needed to read an object: its chunks, and the aborted transactions that have records in it.</summary>
/// <remarks>
/// Big-endian: int16 version 0, int32 number of chunks, int32 number of transactions; for each chunk int64 first offset, int32 position, int32
/// length, int64 timestamp, uint32 CRC; for each transaction int64 producer id, first offset, last offset, last stable offset; at last uint32
/// CRC-32C of all before.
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
        for (var position = 0; position < slice.Length;)
        {
            var read = slice.Read(position, buffer);
            var used = 0;
            var timestamp = -1L;
            var first = -1L;
            while (RecordBatchHeader.TryRead(buffer.AsSpan(used, read - used), out var header) == ErrorCode.None && used + header.SizeInBytes <= read)
            {
                if (RecordBatchHeader.ComputeCrc(buffer.AsSpan(used, header.SizeInBytes)) != header.Crc)
                {
                    // Never copy a damaged batch: followers delete copied segments, and a follower may have the only intact batch.
                    throw new InvalidDataException(
                        $"The batch at offset {header.BaseOffset} is damaged on this disk, and is not copied: "
                        + "let another replica lead the partition.");
                }

                first = used == 0 ? header.BaseOffset : first;
                timestamp = Math.Max(timestamp, header.MaxTimestamp);
                lastEpoch = header.LeaderEpoch;
                used += header.SizeInBytes;
            }

            if (used == 0)
            {
                // The batch is larger than the buffer, or these bytes are not a batch.
                if (RecordBatchHeader.TryRead(buffer.AsSpan(0, read), out var large) != ErrorCode.None
                    || large.SizeInBytes > slice.Length - position || large.SizeInBytes <= buffer.Length)
                {
                    throw new InvalidDataException($"There is no whole batch at position {position} of {slice.Length}.");
                }

                buffer = new byte[large.SizeInBytes];
                continue;
            }

            chunks.Add(new TierChunk(first, position, used, timestamp, Crc32C.Compute(buffer.AsSpan(0, used))));
            position += used;
        }

        return new TierIndex([.. chunks], aborted);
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
        var bytes = new byte[HeaderBytes + (_chunks.Length * ChunkEntryBytes) + (Aborted.Length * TransactionBytes) + CrcBytes];
        BinaryPrimitives.WriteInt16BigEndian(bytes, Version);
        BinaryPrimitives.WriteInt32BigEndian(bytes.AsSpan(2), _chunks.Length);
        BinaryPrimitives.WriteInt32BigEndian(bytes.AsSpan(6), Aborted.Length);
        var at = bytes.AsSpan(HeaderBytes);
        foreach (var chunk in _chunks)
        {
            BinaryPrimitives.WriteInt64BigEndian(at, chunk.FirstOffset);
            BinaryPrimitives.WriteInt32BigEndian(at[8..], chunk.Position);
            BinaryPrimitives.WriteInt32BigEndian(at[12..], chunk.Length);
            BinaryPrimitives.WriteInt64BigEndian(at[16..], chunk.Timestamp);
            BinaryPrimitives.WriteUInt32BigEndian(at[24..], chunk.Crc);
            at = at[ChunkEntryBytes..];
        }

        foreach (var aborted in Aborted)
        {
            BinaryPrimitives.WriteInt64BigEndian(at, aborted.ProducerId);
            BinaryPrimitives.WriteInt64BigEndian(at[8..], aborted.FirstOffset);
            BinaryPrimitives.WriteInt64BigEndian(at[16..], aborted.LastOffset);
            BinaryPrimitives.WriteInt64BigEndian(at[24..], aborted.LastStableOffset);
            at = at[TransactionBytes..];
        }

        BinaryPrimitives.WriteUInt32BigEndian(at, Crc32C.Compute(bytes.AsSpan(0, bytes.Length - CrcBytes)));
        return bytes;
    }

    /// <exception cref="InvalidDataException">The bytes are damaged, or have an unknown version.</exception>
    public static TierIndex Read(ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length < HeaderBytes + CrcBytes || BinaryPrimitives.ReadUInt32BigEndian(bytes[^CrcBytes..]) != Crc32C.Compute(bytes[..^CrcBytes]))
        {
            throw new InvalidDataException("The index of an object is damaged.");
        }

        var version = BinaryPrimitives.ReadInt16BigEndian(bytes);
        if (version != Version)
        {
            throw new InvalidDataException($"The index of an object has version {version}, and this program reads version {Version}.");
        }

        var chunks = new TierChunk[BinaryPrimitives.ReadInt32BigEndian(bytes[2..])];
        var aborted = new AbortedTransaction[BinaryPrimitives.ReadInt32BigEndian(bytes[6..])];
        var at = bytes[HeaderBytes..];
        for (var i = 0; i < chunks.Length; i++, at = at[ChunkEntryBytes..])
        {
            chunks[i] = new TierChunk(
                BinaryPrimitives.ReadInt64BigEndian(at),
                BinaryPrimitives.ReadInt32BigEndian(at[8..]),
                BinaryPrimitives.ReadInt32BigEndian(at[12..]),
                BinaryPrimitives.ReadInt64BigEndian(at[16..]),
                BinaryPrimitives.ReadUInt32BigEndian(at[24..]));
        }

        for (var i = 0; i < aborted.Length; i++, at = at[TransactionBytes..])
        {
            aborted[i] = new AbortedTransaction(
                BinaryPrimitives.ReadInt64BigEndian(at),
                BinaryPrimitives.ReadInt64BigEndian(at[8..]),
                BinaryPrimitives.ReadInt64BigEndian(at[16..]),
                BinaryPrimitives.ReadInt64BigEndian(at[24..]));
        }

        return new TierIndex(chunks, [.. aborted]);
    }
}
