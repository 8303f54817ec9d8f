using System.Buffers.Binary;
using K4os.Compression.LZ4;
using K4os.Hash.xxHash;

namespace Milena.Model;

/// <summary>
/// Reads and writes the LZ4 frame format. Blocks are decoded directly into the output buffer, because they are small
/// and their maximum size is known in advance.
/// </summary>
/// <remarks>
/// Decompression returns the reason of a failure, or an empty string. A frame's header is:
/// <code>
/// Bytes   Field
/// 4       magic
/// 1       flags; the descriptor begins here
/// 1       code of the maximum block size, in bits 4 to 6
/// 0 or 8  content size
/// 0 or 4  dictionary id
/// 1       checksum of the descriptor
/// </code>
/// </remarks>
internal static class Lz4Framing
{
    private const int FlagsAt = 4;
    private const int BlockSizeAt = 5;
    private const int MinDescriptorBytes = 2;
    private const int MinHeaderBytes = 7;
    private const uint Magic = 0x184D2204;
    private const byte VersionMask = 0xC0;
    private const byte Version1 = 0x40;
    private const byte BlockIndependence = 0x20;
    private const byte BlockChecksum = 0x10;
    private const byte ContentSize = 0x08;
    private const byte ContentChecksum = 0x04;
    private const byte DictionaryId = 0x01;
    private const uint UncompressedBlockFlag = 0x80000000;
    private const byte BlockSize64Kib = 0x40;
    private const int BlockBytes = 64 * 1024;
    private const int DictionaryBytes = 64 * 1024;
    private const string TruncatedFrameMessage = "The lz4 frame is cut off.";

    private static ReadOnlySpan<byte> EndMark => [0, 0, 0, 0];

    public static string Decompress(ReadOnlySpan<byte> input, PooledBytes output, int maxOutputBytes)
    {
        while (!input.IsEmpty)
        {
            var reason = DecompressFrame(ref input, output, maxOutputBytes);
            if (reason.Length > 0)
            {
                return reason;
            }
        }
        return "";
    }

    public static void Compress(int level, ReadOnlySpan<byte> input, PooledBytes output)
    {
        var header = output.Free(MinHeaderBytes);
        BinaryPrimitives.WriteUInt32LittleEndian(header, Magic);
        header[FlagsAt] = Version1 | BlockIndependence;
        header[BlockSizeAt] = BlockSize64Kib;
        header[FlagsAt + MinDescriptorBytes] = ComputeHeaderChecksum(header.Slice(FlagsAt, MinDescriptorBytes));
        output.Advance(MinHeaderBytes);
        while (!input.IsEmpty)
        {
            var block = input[..Math.Min(BlockBytes, input.Length)];
            var free = output.Free(sizeof(uint) + LZ4Codec.MaximumOutputSize(block.Length));
            var written = LZ4Codec.Encode(block, free[sizeof(uint)..], GetEncoderLevel(level));
            if (written <= 0 || written >= block.Length)
            {
                block.CopyTo(free[sizeof(uint)..]);
                BinaryPrimitives.WriteUInt32LittleEndian(free, (uint)block.Length | UncompressedBlockFlag);
                written = block.Length;
            }
            else
            {
                BinaryPrimitives.WriteUInt32LittleEndian(free, (uint)written);
            }
            output.Advance(sizeof(uint) + written);
            input = input[block.Length..];
        }
        output.Append(EndMark);
    }

    // In Kafka, the default level 9 selects the fast encoder. Any other level selects the high-compression encoder.
    private static LZ4Level GetEncoderLevel(int level)
    {
        if (level == Compression.DefaultLz4Level)
        {
            return LZ4Level.L00_FAST;
        }

        return (LZ4Level)Math.Clamp(level, (int)LZ4Level.L03_HC, (int)LZ4Level.L12_MAX);
    }

    private static byte ComputeHeaderChecksum(ReadOnlySpan<byte> descriptor) => (byte)(XXH32.DigestOf(descriptor) >> 8);

    private static string DecompressFrame(ref ReadOnlySpan<byte> input, PooledBytes output, int maxOutputBytes)
    {
        if (input.Length < MinHeaderBytes)
        {
            return TruncatedFrameMessage;
        }

        if (BinaryPrimitives.ReadUInt32LittleEndian(input) != Magic)
        {
            return "The payload is no lz4 frame.";
        }

        var flags = input[FlagsAt];
        if ((flags & VersionMask) != Version1)
        {
            return "The lz4 frame has an unknown version.";
        }

        var sizeCode = (input[BlockSizeAt] >> 4) & 7;
        if (sizeCode < 4)
        {
            return "The lz4 frame has an invalid block size.";
        }

        // The codes 4 to 7 stand for 64 KiB, 256 KiB, 1 MiB and 4 MiB.
        var maxBlock = 1 << (8 + (2 * sizeCode));
        var contentSizeBytes = (flags & ContentSize) != 0 ? sizeof(ulong) : 0;
        var dictionaryIdBytes = (flags & DictionaryId) != 0 ? sizeof(uint) : 0;
        var checksumAt = FlagsAt + MinDescriptorBytes + contentSizeBytes + dictionaryIdBytes;
        if (input.Length <= checksumAt)
        {
            return TruncatedFrameMessage;
        }

        if (input[checksumAt] != ComputeHeaderChecksum(input[FlagsAt..checksumAt]))
        {
            return "The lz4 frame header's checksum is wrong.";
        }

        input = input[(checksumAt + 1)..];

        var frameStart = output.Length;
        while (true)
        {
            if (input.Length < sizeof(uint))
            {
                return TruncatedFrameMessage;
            }

            var size = BinaryPrimitives.ReadUInt32LittleEndian(input);
            input = input[sizeof(uint)..];
            if (size == 0)
            {
                break;
            }

            var reason = DecompressBlock(ref input, size, flags, maxBlock, frameStart, output, maxOutputBytes);
            if (reason.Length > 0)
            {
                return reason;
            }
        }
        if ((flags & ContentChecksum) == 0)
        {
            return "";
        }

        if (input.Length < sizeof(uint))
        {
            return TruncatedFrameMessage;
        }

        var expected = BinaryPrimitives.ReadUInt32LittleEndian(input);
        input = input[sizeof(uint)..];
        return XXH32.DigestOf(output.Span[frameStart..]) == expected ? "" : "The lz4 content's checksum is wrong.";
    }

    private static string DecompressBlock(
        ref ReadOnlySpan<byte> input,
        uint size,
        byte flags,
        int maxBlock,
        int frameStart,
        PooledBytes output,
        int maxOutputBytes)
    {
        var length = (int)(size & ~UncompressedBlockFlag);
        var checksumBytes = (flags & BlockChecksum) != 0 ? sizeof(uint) : 0;
        if (length > maxBlock || length > input.Length - checksumBytes)
        {
            return "An lz4 block is longer than its frame.";
        }

        var block = input[..length];
        if (checksumBytes > 0 && XXH32.DigestOf(block) != BinaryPrimitives.ReadUInt32LittleEndian(input[length..]))
        {
            return "An lz4 block's checksum is wrong.";
        }
        input = input[(length + checksumBytes)..];
        var capacity = Math.Min(maxBlock, maxOutputBytes - output.Length);
        if ((size & UncompressedBlockFlag) != 0)
        {
            if (length > capacity)
            {
                throw new PayloadTooLargeException(maxOutputBytes);
            }

            output.Append(block);
            return "";
        }
        var target = output.Free(capacity)[..capacity];
        var isIndependent = (flags & BlockIndependence) != 0;
        var historyStart = Math.Max(frameStart, output.Length - DictionaryBytes);
        var history = isIndependent ? Span<byte>.Empty : output.Span[historyStart..];
        var written = history.IsEmpty ? LZ4Codec.Decode(block, target) : LZ4Codec.Decode(block, target, history);
        if (written < 0)
        {
            // The decoder does not say why it failed. If the size limit shortened the target, assume that was the
            // cause.
            if (capacity < maxBlock)
            {
                throw new PayloadTooLargeException(maxOutputBytes);
            }

            return "An lz4 block is undecodable.";
        }

        output.Advance(written);
        return "";
    }
}
