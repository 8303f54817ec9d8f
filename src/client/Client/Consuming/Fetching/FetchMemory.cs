using System.Collections.Concurrent;
using Milena.Model;
using Milena.Platform;

namespace Milena.Client;

/// <summary>
/// Charges the fetch buffers of a consumer that runs inside a node to <see cref="ServiceMemory"/>, and keeps them small
/// while memory is low.
/// </summary>
/// <remarks>
/// Thread-safe. A consumer can always fetch one more batch, so a lack of memory slows it and does not stop it.
/// </remarks>
internal sealed class FetchMemory(ServiceMemory memory) : IDisposable
{
    /// <summary>
    /// The part of a fetch that is not reserved in advance, but charged when the response arrives. A broker may send a
    /// first batch of this size regardless of the limit. Reserving it would also let idle consumers tie up the budget.
    /// </summary>
    private const int UnreservedBytes = 1 << 20;

    private const int LowMemoryBufferBytes = 64 << 10;
    private const int DefaultBufferBytes = 4 << 20;

    private readonly MemoryReservation _reservation = memory.Open("Decompressing a record batch");
    private readonly ConcurrentDictionary<int, long> _lastBytesByBroker = new();

    public bool IsMemoryLow => memory.IsShort;

    /// <summary>The size limit, in decompressed bytes, of a batch that is returned to the application.</summary>
    public int MaxBatchBytes => IsMemoryLow ? LowMemoryBufferBytes : DefaultBufferBytes;

    /// <summary>Reserves memory for a fetch, by the size of the broker's last response.</summary>
    /// <returns>The limit for the response, which must be passed to <see cref="EndFetch"/>.</returns>
    public int BeginFetch(int broker, int maxBytes)
    {
        // Allow twice the last response, but at most a quarter of the spare memory.
        var lastResponseBytes = _lastBytesByBroker.GetValueOrDefault(broker, DefaultBufferBytes);
        var expectedBytes = Math.Min(2 * lastResponseBytes, memory.SpareBufferBytes / 4);
        var allowedBytes = IsMemoryLow ? LowMemoryBufferBytes : Math.Max(expectedBytes, UnreservedBytes);
        var limit = (int)Math.Min(maxBytes, allowedBytes);
        _reservation.Overdraw(Math.Max(0, limit - UnreservedBytes));
        return limit;
    }

    /// <param name="bytes">
    /// The size of the records that have arrived, which must be passed to <see cref="Release"/>.
    /// </param>
    public void EndFetch(int broker, int limit, long bytes)
    {
        _lastBytesByBroker[broker] = bytes;
        _reservation.Overdraw(bytes);
        _reservation.Shrink(Math.Max(0, limit - UnreservedBytes));
    }

    /// <summary>
    /// As <see cref="Compression.TryDecompress"/>. The output's capacity must be passed to <see cref="Release"/>.
    /// </summary>
    /// <exception cref="ClientException">Retriable: the budget lacks the memory for a large batch.</exception>
    public bool TryDecompress(
        CompressionCodec codec, ReadOnlySpan<byte> input, out PooledBytes? output, out string reason)
    {
        // A batch does not state its decompressed size, so the bound doubles until the batch fits.
        for (var bound = DefaultBufferBytes; ; bound *= 2)
        {
            // Reserve twice the bound, because the old and the new array both exist while the buffer grows.
            var reserved = bound == DefaultBufferBytes ? 0 : 2L * bound;
            ReserveOrThrow(reserved);
            try
            {
                var error = Compression.Decompress(codec, input, bound, out output, out reason);
                if (error != ErrorCode.MessageTooLarge || bound >= Compression.MaxDecompressedBound)
                {
                    _reservation.Overdraw(output?.Capacity ?? 0);
                    return error == ErrorCode.None;
                }
            }
            finally
            {
                _reservation.Shrink(reserved);
            }
        }
    }

    public void Release(long bytes) => _reservation.Shrink(bytes);

    public void Dispose() => _reservation.Dispose();

    private void ReserveOrThrow(long bytes)
    {
        try
        {
            _reservation.Grow(bytes);
        }
        catch (MemoryLimitException e)
        {
            throw new ClientException(ErrorCode.ThrottlingQuotaExceeded, e.Message, e);
        }
    }
}
