using System.IO.Hashing;
using System.Runtime.InteropServices;

namespace Milena.Storage;

/// <summary>The hash that identifies a key, or one of a key's append ids, in the key index.</summary>
/// <remarks>
/// Uses 95 bits of XXH128. With a billion keys in one partition, the chance of any collision is 1 in 10^11.
/// </remarks>
[StructLayout(LayoutKind.Sequential, Pack = 4)]
public readonly record struct KeyHash(ulong High, uint Low)
{
    private const uint AppendIdBit = 1;

    internal bool IsAppendId => (Low & AppendIdBit) != 0;

    public static KeyHash Of(ReadOnlySpan<byte> key)
    {
        var hash = XxHash128.HashToUInt128(key);
        return new KeyHash(High: (ulong)(hash >> 64), Low: (uint)hash & ~AppendIdBit);
    }

    /// <summary>The hash of an append id of this key.</summary>
    public KeyHash WithAppendId(ReadOnlySpan<byte> id)
    {
        var hash = XxHash128.HashToUInt128(id, seed: (long)High);
        return new KeyHash(High: (ulong)(hash >> 64), Low: ((uint)hash ^ Low) | AppendIdBit);
    }
}

/// <summary>One record in the key index. Files store the same 32 little-endian bytes as memory does.</summary>
/// <remarks>
/// The position of the record's batch saves a search in the segment. It is only a hint, because compaction and repairs
/// move batches.
/// </remarks>
[StructLayout(LayoutKind.Sequential, Pack = 4)]
public readonly record struct KeyEntry
{
    internal const int Size = 32;
    internal const int NoPosition = -1;

    /// <summary>Replaces the offset delta of a tombstone that retires its key.</summary>
    private const int RetiredDelta = -1;

    // The batch's size, or its bitwise complement (negative) while the record may belong to an aborted transaction.
    private readonly int _batchBytes;

    internal KeyEntry(
        KeyHash hash,
        long offset,
        int offsetDelta = 0,
        int position = NoPosition,
        int batchBytes = 0,
        bool mayBeAborted = false)
    {
        Hash = hash;
        Offset = offset;
        OffsetDelta = offsetDelta;
        Position = position;
        _batchBytes = mayBeAborted ? ~batchBytes : batchBytes;
    }

    public KeyHash Hash { get; }

    public long Offset { get; }

    /// <summary>Whether the record was written in a transaction that is not known to be committed.</summary>
    public bool MayBeAborted => _batchBytes < 0;

    internal int OffsetDelta { get; }

    /// <summary>Where the record's batch begins in its segment.</summary>
    internal int Position { get; }

    internal int BatchBytes => MayBeAborted ? ~_batchBytes : _batchBytes;

    internal bool RetiresKey => OffsetDelta == RetiredDelta && !MayBeAborted;

    internal KeyEntry AsRetiring() => new(Hash, Offset, RetiredDelta, mayBeAborted: MayBeAborted);

    internal KeyEntry AsCommitted() => new(Hash, Offset, OffsetDelta, Position, BatchBytes);

    /// <summary>The order of a file: by hash, then by offset.</summary>
    internal bool IsBefore(in KeyEntry other)
    {
        if (Hash.High != other.Hash.High)
        {
            return Hash.High < other.Hash.High;
        }

        if (Hash.Low != other.Hash.Low)
        {
            return Hash.Low < other.Hash.Low;
        }

        return Offset < other.Offset;
    }
}

/// <summary>
/// The offsets that a part of the key index covers. The epoch and CRC of the last batch reveal whether the log has
/// changed since the part was written.
/// </summary>
/// <param name="To">Exclusive.</param>
[StructLayout(LayoutKind.Sequential, Pack = 4)]
internal readonly record struct KeyRange(long From, long To, int LastEpoch, uint LastCrc);
