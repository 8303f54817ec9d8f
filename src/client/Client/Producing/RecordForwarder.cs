using Milena.Model;
using Header = System.Collections.Generic.KeyValuePair<string, byte[]?>;

namespace Milena.Client;

/// <summary>A record that was accepted once, on its way to another topic.</summary>
/// <param name="Headers">The headers that must arrive.</param>
internal sealed record ForwardedRecord(string Topic, byte[]? Key, byte[]? Value, IReadOnlyList<Header> Headers)
{
    /// <summary>Further headers, which are shortened or left out if the record does not fit with them.</summary>
    public IReadOnlyList<Header> Context { get; init; } = [];

    public int? Partition { get; init; }

    public DateTimeOffset? Timestamp { get; init; }
}

/// <summary>
/// Sends records by the rule of <see cref="ForwardedSize"/>. A record that its topic rejects as too large is sent again
/// compressed, and then with less context. Later records may overtake it meanwhile. Thread-safe.
/// </summary>
internal sealed class RecordForwarder : IAsyncDisposable
{
    /// <summary>Below the 100 MiB at which brokers close the connection instead of rejecting the record.</summary>
    private const int MaxUncompressedBytes = 64 << 20;

    private const int StrongZstdLevel = 12;

    private readonly Lazy<Producer>[] _producers;

    /// <param name="options">Without a transactional id, because a rejection would end the transaction.</param>
    public RecordForwarder(MilenaClient client, ProducerOptions options)
    {
        var unlimited = options with { MaxRequestBytes = int.MaxValue };
        ProducerOptions[] attempts =
        [
            LiftSizeLimit(options),
            // Every client reads gzip, so it comes before the stronger codec.
            unlimited with { Compression = CompressionCodec.Gzip, CompressionLevel = null },
            unlimited with { Compression = CompressionCodec.Zstd, CompressionLevel = StrongZstdLevel },
            // Random bytes grow when they are compressed.
            LiftSizeLimit(options) with { Compression = CompressionCodec.None, CompressionLevel = null },
        ];
        _producers = [.. attempts.Select(attempt => new Lazy<Producer>(() => client.CreateProducer(attempt)))];
    }

    /// <summary>Returns options with which the topic's size limit applies, and not the producer's.</summary>
    public static ProducerOptions LiftSizeLimit(ProducerOptions options) =>
        options with { MaxRequestBytes = Math.Max(options.MaxRequestBytes, MaxUncompressedBytes) };

    public static bool IsTooLarge(ErrorCode code) => code is ErrorCode.MessageTooLarge or ErrorCode.RecordListTooLarge;

    /// <summary>Whether an error is caused by the content of a record, and not by its topic or the cluster.</summary>
    public static bool IsRejection(ErrorCode code) =>
        IsTooLarge(code) || code is ErrorCode.InvalidRecord or ErrorCode.InvalidTimestamp;

    /// <exception cref="ClientException">The record fits in no form, or has failed for another reason.</exception>
    public async Task<RecordPosition> SendAsync(ForwardedRecord record, CancellationToken cancellation)
    {
        ClientException? tooLarge = null;
        foreach (var context in ForwardedSize.ShrinkContext(record.Context))
        {
            var headers = ForwardedHeaders.AppendContext(record.Headers, context);
            foreach (var producer in _producers)
            {
                try
                {
                    // Only the first attempt is traced, because the trace's headers take space too.
                    return await producer.Value.ForwardAsync(record, headers, isTraced: tooLarge is null, cancellation)
                        .ConfigureAwait(false);
                }
                catch (ClientException e) when (IsTooLarge(e.Code))
                {
                    tooLarge ??= e;
                }
            }
        }

        throw tooLarge!;
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var producer in _producers.Where(producer => producer.IsValueCreated))
        {
            await producer.Value.DisposeAsync().ConfigureAwait(false);
        }
    }
}
