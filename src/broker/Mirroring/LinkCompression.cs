using Milena.Model;
using Milena.Protocol;
using Milena.Wire;

namespace Milena.Mirroring;

/// <summary>Decides when a source that is Milena should compress its responses, and packs and unpacks such fetches.</summary>
/// <remarks>It pays where the link holds the mirror back: responses are full, and slow. A compressed response says nothing about that.</remarks>
internal sealed class LinkCompression(TimeProvider time)
{
    /// <summary>About 100 Mbit/s, a tenth of what one core compresses.</summary>
    private const int SlowBytesPerSecond = 12_000_000;

    /// <summary>After this time the link is measured again.</summary>
    private static readonly TimeSpan DecisionLifetime = TimeSpan.FromMinutes(1);

    private long? _decidedAt;
    private bool _pays;
    private bool _wasFull;

    public bool IsOn => _pays && IsDecided;

    private bool IsDecided => _decidedAt is { } at && time.GetElapsedTime(at) < DecisionLifetime;

    public static FetchCompressedRequest Pack(FetchRequest request, short version)
    {
        using var buffer = new MessageBuffer();
        var writer = new ProtocolWriter(buffer);
        request.Write(ref writer, version);
        return new FetchCompressedRequest { FetchVersion = version, Fetch = buffer.ToArray() };
    }

    /// <summary>Notes a response. Only one that follows a full response has surely not waited for records.</summary>
    public void Measured(long bytes, bool isFull, TimeSpan took)
    {
        if (_wasFull && isFull && !IsDecided && bytes < SlowBytesPerSecond * took.TotalSeconds)
        {
            _decidedAt = time.GetTimestamp();
            _pays = true;
        }

        _wasFull = isFull;
    }

    /// <exception cref="InvalidDataException">The response cannot be read.</exception>
    public Answer<FetchResponse> Unpack(FetchCompressedResponse result, short version)
    {
        if (result.ErrorCode != ErrorCode.None)
        {
            throw new InvalidDataException($"It responds with {result.ErrorCode} to a compressed fetch.");
        }

        if (!Compression.TryDecompress(CompressionCodec.Zstd, result.Fetch.Span, Compression.MaxDecompressedBound, out var plain, out var reason))
        {
            _pays = false;
            throw new InvalidDataException($"Its response cannot be decompressed: {reason}");
        }

        using (plain)
        {
            // Batches that their producers have compressed gain nothing.
            _pays &= !_wasFull || result.RecordBytes == 0 || result.Fetch.Length < 0.9 * plain!.Length;
            var buffer = BytePool.Rent(plain!.Length);
            plain.Span.CopyTo(buffer);
            var reader = new ProtocolReader(buffer.AsMemory(0, plain.Length));
            if (!FetchResponse.TryRead(ref reader, version, out var read))
            {
                throw new InvalidDataException("It sends no fetch.");
            }

            var response = read;
            response.ThrottleTimeMs = result.ThrottleTimeMs;
            return new Answer<FetchResponse>(response, buffer);
        }
    }
}
