using System.Runtime.CompilerServices;
using System.Text;
using Milena.Client;
using Milena.Model;

namespace Milena.Operations.Records;

/// <summary>A record batch read from a log segment file.</summary>
/// <param name="Position">The file position of the batch's first byte.</param>
/// <param name="Problem">A description of the damage; null if the batch is intact.</param>
public sealed record LogBatch(long Position, RecordBatchHeader Header, string? Problem)
{
    /// <summary>The batch's bytes.</summary>
    internal ReadOnlyMemory<byte> Bytes { get; init; }
}

/// <summary>
/// Reads log segment files directly, so the broker need not be running. Only one batch is in memory at a time.
/// </summary>
public static class LogFile
{
    /// <summary>Reads a segment's batches, with those that a power cut has left only in the broker's journal.</summary>
    /// <exception cref="IOException">The file or its journal cannot be read.</exception>
    public static async IAsyncEnumerable<LogBatch> ReadAsync(
        string path, [EnumeratorCancellation] CancellationToken cancellation = default)
    {
        await using var file = new JournaledSegmentStream(path);
        var end = 0L;
        await foreach (var batch in ReadAsync(file, () => file.Length, cancellation).ConfigureAwait(false))
        {
            end += batch.Bytes.Length;
            yield return batch;
        }

        if (end < file.JournaledEnd)
        {
            yield return new LogBatch(end, default, $"The journal has later batches, up to byte {file.JournaledEnd}.");
        }

        if (file.LacksJournal)
        {
            throw new IOException(
                "Its newest records may be only in the journal. Put journal.0 and journal.1 beside its folder, "
                + "or delete the folder's *.journal file to go without them.");
        }
    }

    /// <summary>Reads batches until the end of the file, or until the data is not a readable batch.</summary>
    /// <exception cref="IOException">The file cannot be read.</exception>
    /// <param name="length">Returns the current length of the file, which may still be growing.</param>
    public static async IAsyncEnumerable<LogBatch> ReadAsync(
        Stream file, Func<long> length, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var head = new byte[RecordBatchHeader.Size];
        var position = 0L;
        while (true)
        {
            var read = await file.ReadAtLeastAsync(head, head.Length, throwOnEndOfStream: false, cancellation)
                .ConfigureAwait(false);
            // Zero bytes also end the log, because brokers may preallocate space after the last batch.
            if (read == 0 || head.AsSpan(0, read).IndexOfAnyExcept((byte)0) < 0)
            {
                yield break;
            }

            if (SegmentPadding.Matches(head.AsSpan(0, read), position))
            {
                yield break;
            }

            if (read < head.Length)
            {
                yield return new LogBatch(position, default, "The file ends within the head of a batch.");
                yield break;
            }

            if (RecordBatchHeader.TryRead(head, out var header) != ErrorCode.None)
            {
                yield return new LogBatch(
                    position,
                    default,
                    $"There is no batch of the current format (magic {head[RecordBatchHeader.MagicAt]}).");
                yield break;
            }

            if (header.SizeInBytes > length() - position)
            {
                yield return new LogBatch(
                    position,
                    header,
                    $"The batch has {header.SizeInBytes} bytes, and the file only {length() - position} more.");
                yield break;
            }

            var bytes = new byte[header.SizeInBytes];
            head.CopyTo(bytes, 0);
            await file.ReadExactlyAsync(bytes.AsMemory(head.Length), cancellation).ConfigureAwait(false);
            var isIntact = RecordBatchHeader.ComputeCrc(bytes) == header.Crc;
            var problem = isIntact ? null : "The checksum is wrong: the batch is damaged.";
            yield return new LogBatch(position, header, problem) { Bytes = bytes };
            position += header.SizeInBytes;
        }
    }

    /// <summary>The records of a batch, without transaction markers.</summary>
    /// <exception cref="FormatException">The batch cannot be unpacked, or a record in it is damaged.</exception>
    public static async Task<IReadOnlyList<ShownRecord>> DecodeAsync(
        LogBatch batch, string topic, int partition, RecordDecoder decoder, CancellationToken cancellation = default)
    {
        var decoded = new List<ShownRecord>();
        if (batch.Header.IsControl)
        {
            return decoded;
        }

        foreach (var record in RecordsOf(batch, topic, partition))
        {
            decoded.Add(
                await decoder.DecodeAsync(
                    new RawRecord(record),
                    PartFormat.Automatic,
                    PartFormat.Automatic,
                    cancellation).ConfigureAwait(false));
        }

        return decoded;
    }

    /// <inheritdoc cref="DecodeAsync"/>
    public static List<ConsumedRecord<byte[], byte[]>> RecordsOf(LogBatch batch, string topic, int partition)
    {
        var header = batch.Header;
        var payload = batch.Bytes.Span[RecordBatchHeader.Size..];
        PooledBytes? decompressed = null;
        try
        {
            if (header.Codec != CompressionCodec.None
                && !Compression.TryDecompress(
                    header.Codec, payload, Compression.MaxDecompressedBound, out decompressed, out var reason))
            {
                throw new FormatException($"The batch cannot be unpacked: {reason}");
            }

            var records = new List<ConsumedRecord<byte[], byte[]>>();
            var reader = new RecordReader(decompressed is null ? payload : decompressed.Span);
            while (reader.TryRead(out var record))
            {
                var headers = new List<KeyValuePair<string, byte[]?>>();
                var headerReader = record.Headers;
                while (headerReader.TryRead(out var name, out var hasValue, out var value))
                {
                    headers.Add(new(Encoding.UTF8.GetString(name), hasValue ? value.ToArray() : null));
                }

                var time = header.TimestampType == TimestampType.LogAppendTime
                    ? header.MaxTimestamp
                    : header.BaseTimestamp + record.TimestampDelta;
                var keyBytes = record.HasKey ? record.Key.ToArray() : null;
                var valueBytes = record.HasValue ? record.Value.ToArray() : null;
                records.Add(new ConsumedRecord<byte[], byte[]>(
                    topic,
                    partition,
                    header.BaseOffset + record.OffsetDelta,
                    DateTimeOffset.FromUnixTimeMilliseconds(
                        Math.Clamp(time, 0, DateTimeOffset.MaxValue.ToUnixTimeMilliseconds())),
                    keyBytes,
                    valueBytes,
                    headers));
            }

            if (reader.Failed)
            {
                throw new FormatException("A record in the batch is damaged.");
            }

            return records;
        }
        finally
        {
            decompressed?.Dispose();
        }
    }
}
