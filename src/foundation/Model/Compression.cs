using System.Buffers;
using System.IO.Compression;

namespace Milena.Model;

/// <summary>Bits 0-2 of a batch's attributes.</summary>
public enum CompressionCodec
{
    /// <summary>No compression.</summary>
    None = 0,

    /// <summary>gzip: small batches, but slow.</summary>
    Gzip = 1,

    /// <summary>Snappy: fast, with moderate compression.</summary>
    Snappy = 2,

    /// <summary>LZ4: fast, with moderate compression.</summary>
    Lz4 = 3,

    /// <summary>Zstandard: small batches at a good speed. Brokers need Kafka 2.1 or later.</summary>
    Zstd = 4,
}

/// <summary>
/// Compresses and decompresses the records section of a batch, in pooled buffers and with a limit on the output size.
/// </summary>
internal static class Compression
{
    /// <summary>The decompressed size that is allowed for every batch, however small.</summary>
    public const int MinDecompressedBound = 16 << 20;

    /// <summary>
    /// The allowed ratio of decompressed to compressed size. It is the highest that any codec reaches: zstd encodes 128
    /// KiB of one byte in a block of 4 bytes.
    /// </summary>
    public const int MaxExpansion = 32 << 10;

    /// <summary>The upper limit on the decompressed size of any batch.</summary>
    public const int MaxDecompressedBound = 256 << 20;

    /// <summary>Kafka's default for gzip: -1 lets the library choose.</summary>
    public const int DefaultGzipLevel = -1;

    /// <summary>Kafka's default for LZ4.</summary>
    public const int DefaultLz4Level = 9;

    /// <summary>Kafka's default for Zstandard.</summary>
    public const int DefaultZstdLevel = 3;

    /// <summary>Lets Zstandard choose the window by the level and the size.</summary>
    private const int AutomaticZstdWindow = 0;

    private static ReadOnlySpan<byte> GzipMagic => [0x1F, 0x8B];

    /// <summary>Whether a number from a batch's attributes names a codec.</summary>
    public static bool IsKnown(CompressionCodec codec) =>
        codec is >= CompressionCodec.None and <= CompressionCodec.Zstd;

    /// <summary>Kafka's default level for the codec; 0 if it has no levels.</summary>
    public static int DefaultLevel(CompressionCodec codec) => codec switch
    {
        CompressionCodec.Gzip => DefaultGzipLevel,
        CompressionCodec.Lz4 => DefaultLz4Level,
        CompressionCodec.Zstd => DefaultZstdLevel,
        _ => 0,
    };

    /// <summary>
    /// The default limit on the decompressed size: <see cref="MaxExpansion"/> times the compressed size, clamped to
    /// <see cref="MinDecompressedBound"/> and <see cref="MaxDecompressedBound"/>.
    /// </summary>
    public static int DecompressedBound(int compressedBytes) =>
        (int)Math.Clamp((long)compressedBytes * MaxExpansion, MinDecompressedBound, MaxDecompressedBound);

    /// <summary>Unpacks <paramref name="input"/> into a pooled buffer that the caller disposes.</summary>
    /// <returns>False with a reason where <see cref="Decompress"/> returns an error.</returns>
    public static bool TryDecompress(
        CompressionCodec codec,
        ReadOnlySpan<byte> input,
        int maxOutputBytes,
        out PooledBytes? output,
        out string reason) =>
        Decompress(codec, input, maxOutputBytes, out output, out reason) == ErrorCode.None;

    /// <summary>Unpacks <paramref name="input"/> into a pooled buffer that the caller disposes.</summary>
    /// <param name="isNew">
    /// Whether the payload is yet to be stored. A stored one may lack the end of its gzip stream, behind its records.
    /// </param>
    /// <returns>
    /// <see cref="ErrorCode.MessageTooLarge"/> when the payload unpacks to more than <paramref name="maxOutputBytes"/>,
    /// <see cref="ErrorCode.CorruptMessage"/> when it is not valid for the codec. In both cases,
    /// <paramref name="reason"/> is set and there is no buffer to dispose.
    /// </returns>
    public static ErrorCode Decompress(
        CompressionCodec codec,
        ReadOnlySpan<byte> input,
        int maxOutputBytes,
        out PooledBytes? output,
        out string reason,
        bool isNew = false)
    {
        var error = ErrorCode.CorruptMessage;
        var estimatedBytes = Math.Max(4096L, (long)input.Length * 3);
        var buffer = new PooledBytes((int)Math.Min(maxOutputBytes, estimatedBytes));
        try
        {
            // Each decoder returns an error message, or an empty string on success.
            reason = codec switch
            {
                CompressionCodec.None => CopyUncompressed(input, buffer, maxOutputBytes),
                CompressionCodec.Gzip => DecompressGzip(input, buffer, maxOutputBytes, isNew),
                CompressionCodec.Snappy => SnappyFraming.Decompress(input, buffer, maxOutputBytes),
                CompressionCodec.Lz4 => Lz4Framing.Decompress(input, buffer, maxOutputBytes),
                CompressionCodec.Zstd => DecompressZstd(input, buffer, maxOutputBytes),
                _ => $"Unknown compression codec {(int)codec}.",
            };
        }
        catch (PayloadTooLargeException tooLarge)
        {
            error = ErrorCode.MessageTooLarge;
            reason = tooLarge.Message;
        }
        catch (Exception e) when (IsCausedByPayload(e))
        {
            reason = $"Undecodable {codec} payload: {e.Message}";
        }

        if (reason.Length == 0)
        {
            output = buffer;
            return ErrorCode.None;
        }

        output = null;
        buffer.Dispose();
        return error;
    }

    /// <summary>
    /// Appends <paramref name="input"/> packed by <paramref name="codec"/> to <paramref name="output"/>.
    /// </summary>
    /// <param name="level">
    /// As Kafka's <c>compression.*.level</c>; gzip -1 or 1..9, lz4 1..17 (9 is the fast coder), zstd up to 22.
    /// </param>
    public static void Compress(CompressionCodec codec, int level, ReadOnlySpan<byte> input, PooledBytes output)
    {
        switch (codec)
        {
            case CompressionCodec.None:
                output.Append(input);
                break;
            case CompressionCodec.Gzip:
                CompressGzip(level, input, output);
                break;
            case CompressionCodec.Snappy:
                SnappyFraming.Compress(input, output);
                break;
            case CompressionCodec.Lz4:
                Lz4Framing.Compress(level, input, output);
                break;
            case CompressionCodec.Zstd:
                CompressZstd(level, input, output);
                break;
            default:
                throw new ArgumentOutOfRangeException(nameof(codec));
        }
    }

    private static bool IsCausedByPayload(Exception error) => error switch
    {
        // The codec's assembly could not be loaded.
        FileNotFoundException or FileLoadException => false,
        _ => error is InvalidDataException or ArgumentException or IOException or InvalidOperationException,
    };

    private static string CopyUncompressed(ReadOnlySpan<byte> input, PooledBytes output, int maxOutputBytes)
    {
        if (input.Length > maxOutputBytes)
        {
            throw new PayloadTooLargeException(maxOutputBytes);
        }

        output.Append(input);
        return "";
    }

    private static string DecompressGzip(ReadOnlySpan<byte> input, PooledBytes output, int maxOutputBytes, bool isNew)
    {
        using var decoder = new GZipDecoder();
        while (true)
        {
            var free = output.Free(1);
            // One byte more than the bound is asked for, to tell "exactly full" from "too large".
            var capacity = Math.Min(free.Length - 1, maxOutputBytes - output.Length) + 1;
            var status = decoder.Decompress(input, free[..capacity], out var consumed, out var written);
            input = input[consumed..];
            output.Advance(written);
            if (output.Length > maxOutputBytes)
            {
                throw new PayloadTooLargeException(maxOutputBytes);
            }

            switch (status)
            {
                case OperationStatus.InvalidData:
                    return "The gzip payload is damaged.";
                case OperationStatus.NeedMoreData when written < capacity:
                    return isNew ? "The gzip payload is cut off." : "";
                case OperationStatus.Done when input.StartsWith(GzipMagic):
                    decoder.Reset();
                    break;
                case OperationStatus.Done:
                    // Java too reads concatenated members, and ignores other bytes after the last.
                    return "";
            }
        }
    }

    private static void CompressGzip(int level, ReadOnlySpan<byte> input, PooledBytes output)
    {
        var free = output.Free((int)GZipEncoder.GetMaxCompressedLength(input.Length));
        if (!GZipEncoder.TryCompress(input, free, out var written, level))
        {
            throw new InvalidOperationException($"gzip has failed to compress {input.Length} bytes.");
        }

        output.Advance(written);
    }

    // Decompresses in a single call, which uses the output buffer as the window. A streaming decoder would allocate
    // whatever window size a malicious frame header requests. Frames that were written as a stream do not declare their
    // content size, so the call is retried with a larger buffer until the output fits.
    private static string DecompressZstd(ReadOnlySpan<byte> input, PooledBytes output, int maxOutputBytes)
    {
        if (input.IsEmpty)
        {
            return "";
        }

        if (!ZstandardDecoder.TryGetMaxDecompressedLength(input, out var maxContentBytes))
        {
            return "The zstd payload is cut off, or its frames are damaged.";
        }

        var capacity = Math.Min(output.Capacity, maxOutputBytes);
        int written;
        while (!ZstandardDecoder.TryDecompress(input, output.Free(capacity)[..capacity], out written))
        {
            if (capacity >= maxContentBytes)
            {
                return "The zstd payload is damaged.";
            }

            if (capacity >= maxOutputBytes)
            {
                throw new PayloadTooLargeException(maxOutputBytes);
            }

            capacity = (int)Math.Min(Math.Min(capacity * 4L, maxContentBytes), maxOutputBytes);
        }

        output.Advance(written);
        return "";
    }

    private static void CompressZstd(int level, ReadOnlySpan<byte> input, PooledBytes output)
    {
        var quality = Math.Clamp(level, ZstandardCompressionOptions.MinQuality, ZstandardCompressionOptions.MaxQuality);
        var free = output.Free((int)ZstandardEncoder.GetMaxCompressedLength(input.Length));
        if (!ZstandardEncoder.TryCompress(input, free, out var written, quality, AutomaticZstdWindow))
        {
            throw new InvalidOperationException($"zstd has failed to compress {input.Length} bytes.");
        }

        output.Advance(written);
    }
}

/// <summary>
/// Aborts decompression at the size limit from within a codec. <see cref="Compression.Decompress"/> turns it into an
/// error code.
/// </summary>
internal sealed class PayloadTooLargeException(int maxOutputBytes)
    : Exception($"The payload unpacks to more than {maxOutputBytes} bytes.");
