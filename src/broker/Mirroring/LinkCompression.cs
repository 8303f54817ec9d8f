using Milena.Model;
using Milena.Platform;
using Milena.Protocol;
using Milena.Wire;

namespace Milena.Mirroring;

/// <summary>
/// Decides when a source that is Milena should compress its responses, and packs and unpacks such fetches.
/// </summary>
/// <remarks>
/// Compression helps if the link limits the mirror, which shows as full and slow responses. Only uncompressed responses
/// measure the link.
/// </remarks>
internal sealed class LinkCompression(TimeProvider time)
{
    /// <summary>About 100 Mbit/s, a tenth of what one core compresses.</summary>
    private const int SlowBytesPerSecond = 12_000_000;

    /// <summary>Compression is turned off unless it shrinks a response below this share of its size.</summary>
    private const double MaxCompressedRatio = 0.9;

    /// <summary>After this time the link is measured again.</summary>
    private static readonly TimeSpan DecisionLifetime = TimeSpan.FromMinutes(1);

    private long? _decidedAt;
    private bool _isWorthwhile;
    private bool _wasLastResponseFull;

    public bool IsOn => _isWorthwhile && IsDecided;

    private bool IsDecided => _decidedAt is { } at && time.GetElapsedTime(at) < DecisionLifetime;

    public static FetchCompressedRequest Pack(FetchRequest request, short version)
    {
        using var buffer = new MessageBuffer();
        var writer = new ProtocolWriter(buffer);
        request.Write(ref writer, version);
        return new FetchCompressedRequest { FetchVersion = version, Fetch = buffer.ToArray() };
    }

    /// <summary>
    /// Measures the link's speed. Only consecutive full responses count, because any other response may have been slow
    /// from waiting for new records.
    /// </summary>
    public void RecordResponse(long bytes, bool isFull, TimeSpan elapsed)
    {
        var isBacklogged = _wasLastResponseFull && isFull;
        var isSlow = bytes < SlowBytesPerSecond * elapsed.TotalSeconds;
        if (isBacklogged && !IsDecided && isSlow)
        {
            _decidedAt = time.GetTimestamp();
            _isWorthwhile = true;
        }

        _wasLastResponseFull = isFull;
    }

    /// <exception cref="InvalidDataException">The response cannot be read.</exception>
    public Answer<FetchResponse> Unpack(FetchCompressedResponse result, short version)
    {
        if (result.ErrorCode != ErrorCode.None)
        {
            throw new InvalidDataException($"It responds with {result.ErrorCode} to a compressed fetch.");
        }

        if (!Compression.TryDecompress(
            CompressionCodec.Zstd,
            result.Fetch.Span,
            Compression.MaxDecompressedBound,
            out var decompressed,
            out var reason))
        {
            _isWorthwhile = false;
            throw new InvalidDataException($"Its response cannot be decompressed: {reason}");
        }

        using (decompressed)
        {
            // Batches that their producers have compressed gain nothing.
            if (_wasLastResponseFull
                && result.RecordBytes != 0
                && result.Fetch.Length >= MaxCompressedRatio * decompressed!.Length)
            {
                _isWorthwhile = false;
            }

            var buffer = BytePool.Rent(decompressed!.Length);
            decompressed.Span.CopyTo(buffer);
            var reader = new ProtocolReader(buffer.AsMemory(0, decompressed.Length));
            if (!FetchResponse.TryRead(ref reader, version, out var response))
            {
                throw new InvalidDataException("It sends no fetch.");
            }

            response.ThrottleTimeMs = result.ThrottleTimeMs;
            return new Answer<FetchResponse>(response, buffer);
        }
    }
}
