using System.Security.Cryptography;
using Milena.Client;
using Milena.Model;

namespace Milena.Connect.Runtime;

/// <summary>
/// Keeps bundles in a compacted topic, in pieces. A node reads only the bundles that it lacks. Thread-safe.
/// </summary>
internal sealed class PackageFiles(MilenaClient client)
{
    private const int PieceBytes = 256 << 10;

    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(1);
    private static readonly TopicPartition Partition = new(HubOptions.FilesTopic, 0);

    private static readonly Dictionary<string, string> Configs =
        new() { ["cleanup.policy"] = "compact", ["max.message.bytes"] = "1048588", ["segment.bytes"] = "104857600" };

    /// <exception cref="ClientException">The cluster does not accept the upload.</exception>
    public async Task<Upload> UploadAsync(string bundle, CancellationToken cancellation)
    {
        await HubTopics.PrepareAsync(client.Admin, HubOptions.FilesTopic, Configs, cancellation);
        await using var producer = client.CreateProducer(new ProducerOptions { Linger = TimeSpan.Zero });
        await using var consumer = client.CreateConsumer<string, byte[]>();
        await using var file = File.OpenRead(bundle);
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        var id = Guid.NewGuid().ToString("N");
        var pieceCount = 0;
        var startOffset = await GetEndOffsetAsync(consumer, cancellation);
        while (file.Position < file.Length)
        {
            var piece = new byte[Math.Min(PieceBytes, file.Length - file.Position)];
            await file.ReadExactlyAsync(piece, cancellation);
            hash.AppendData(piece);
            await SendPieceAsync(producer, $"{id}/{pieceCount}", piece, cancellation);
            pieceCount++;
        }

        var endOffset = await GetEndOffsetAsync(consumer, cancellation);
        return new Upload(id, pieceCount, startOffset, endOffset, Convert.ToHexStringLower(hash.GetHashAndReset()));
    }

    /// <exception cref="InvalidDataException">The topic does not have the bytes that were uploaded.</exception>
    /// <exception cref="ClientException">The cluster does not respond.</exception>
    public async Task DownloadAsync(Upload upload, string bundle, CancellationToken cancellation)
    {
        await using var consumer = client.CreateConsumer<string, byte[]>();
        await using var file = File.Create(bundle);
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        var (position, end) = await FindReadableRangeAsync(consumer, upload, cancellation);
        if (position < end)
        {
            consumer.Assign(new Dictionary<TopicPartition, long> { [Partition] = position });
        }

        var pieceCount = 0;
        var lastProgress = TimeProvider.System.GetTimestamp();
        while (position < end)
        {
            using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
            timeout.CancelAfter(Timeout);
            foreach (var record in await consumer.PollAsync(timeout.Token))
            {
                if (pieceCount < upload.Pieces
                    && record.Key == $"{upload.Id}/{pieceCount}"
                    && record.Value is { } piece)
                {
                    hash.AppendData(piece);
                    await file.WriteAsync(piece, cancellation);
                    pieceCount++;
                }
            }

            if (consumer.Position(Partition) is { } next && next > position)
            {
                position = next;
                lastProgress = TimeProvider.System.GetTimestamp();
            }
            else if (TimeProvider.System.GetElapsedTime(lastProgress) > Timeout)
            {
                throw new ClientException(
                    ErrorCode.RequestTimedOut, $"The topic {HubOptions.FilesTopic} gives no records.");
            }
        }

        if (Convert.ToHexStringLower(hash.GetHashAndReset()) != upload.Sha256)
        {
            throw new InvalidDataException(
                $"Its files in the topic {HubOptions.FilesTopic} are missing or changed. Install it again.");
        }
    }

    /// <summary>Writes a tombstone for each piece of a bundle, so that compaction frees the space.</summary>
    public async Task DeleteAsync(Upload upload, CancellationToken cancellation)
    {
        await HubTopics.PrepareAsync(client.Admin, HubOptions.FilesTopic, Configs, cancellation);
        await using var producer = client.CreateProducer(new ProducerOptions { Linger = TimeSpan.Zero });
        await Task.WhenAll(
            Enumerable.Range(0, upload.Pieces)
                .Select(piece => SendPieceAsync(producer, $"{upload.Id}/{piece}", value: null, cancellation)));
    }

    /// <summary>
    /// The part of the upload's offset range that the topic still has; empty if the topic is missing.
    /// </summary>
    private async Task<(long Start, long End)> FindReadableRangeAsync(
        Consumer<string, byte[]> consumer, Upload upload, CancellationToken cancellation)
    {
        if (await StateTopics.FindAsync(client.Admin, HubOptions.FilesTopic, cancellation) is null)
        {
            return (0, 0);
        }

        var logStartOffset = (await consumer.BeginningOffsetsAsync([Partition], cancellation))[Partition];
        var endOffset = await GetEndOffsetAsync(consumer, cancellation);
        return (Math.Max(upload.From, logStartOffset), Math.Min(upload.To, endOffset));
    }

    private static async Task<long> GetEndOffsetAsync(
        Consumer<string, byte[]> consumer, CancellationToken cancellation) =>
        (await consumer.QueryOffsetsAsync([Partition], OffsetQuery.End, readCommitted: false, cancellation))[Partition];

    private static async Task SendPieceAsync(
        Producer producer, string key, byte[]? value, CancellationToken cancellation) =>
        await producer.SendAsync(
            HubOptions.FilesTopic, key, value, Serdes.For<string>(), Serdes.For<byte[]>(), headers: null, partition: 0,
            cancellation: cancellation);
}
