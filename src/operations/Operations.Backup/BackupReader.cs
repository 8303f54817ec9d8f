using System.Buffers;
using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using Milena.Client;
using Milena.Operations.Records;

namespace Milena.Operations.Backup;

/// <summary>Checks and reads the record files of a backup.</summary>
/// <param name="reportProgress">Gets the size of each file that has been checked or read.</param>
internal sealed class BackupReader(IBackupStore store, Action<long> reportProgress)
{
    private const int ChecksumBufferBytes = 128 << 10;
    private const int MaxConcurrentFiles = 8;

    /// <exception cref="BackupException">A file is missing or damaged.</exception>
    public Task VerifyFilesAsync(IEnumerable<BackupTopic> topics, CancellationToken cancellation)
    {
        var files =
            from topic in topics
            from partition in topic.Partitions.Index()
            from file in partition.Item.Files
            select (Name: BackupPaths.PathOf(topic.Name, partition.Index, file), File: file);
        var parallelism =
            new ParallelOptions { MaxDegreeOfParallelism = MaxConcurrentFiles, CancellationToken = cancellation };
        return Parallel.ForEachAsync(files, parallelism, async (file, stop) =>
        {
            await VerifyFileAsync(file.Name, file.File, stop).ConfigureAwait(false);
            reportProgress(file.File.Bytes);
        });
    }

    /// <summary>Reads the records that a partition had committed at the backup's moment, in order.</summary>
    public async IAsyncEnumerable<ConsumedRecord<byte[], byte[]>> ReadRecordsAsync(
        BackupTopic topic, int number, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var partition = topic.Partitions[number];
        var uncommitted = new Queue<OffsetSpan>(partition.Uncommitted);
        foreach (var file in partition.Files)
        {
            var name = BackupPaths.PathOf(topic.Name, number, file);
            await using var stream = store.OpenRead(name, file.Bytes);
            await foreach (var batch in LogFile.ReadAsync(stream, () => file.Bytes, cancellation).ConfigureAwait(false))
            {
                if (batch.Problem is not null)
                {
                    throw new BackupException(
                        $"{store.PathOf(name)} is damaged at byte {batch.Position}: {batch.Problem}");
                }

                foreach (var record in LogFile.RecordsOf(batch, topic.Name, number))
                {
                    if (!Covers(uncommitted, record.Offset))
                    {
                        yield return record;
                    }
                }
            }

            reportProgress(file.Bytes);
        }
    }

    /// <summary>Whether a span has the offset. It drops earlier spans, so offsets must come in order.</summary>
    private static bool Covers(Queue<OffsetSpan> spans, long offset)
    {
        while (spans.TryPeek(out var passed) && passed.End <= offset)
        {
            spans.Dequeue();
        }

        return spans.TryPeek(out var next) && next.Start <= offset;
    }

    private async Task VerifyFileAsync(string name, BackupFile expected, CancellationToken cancellation)
    {
        var path = store.PathOf(name);
        var buffer = ArrayPool<byte>.Shared.Rent(ChecksumBufferBytes);
        try
        {
            await using var file = store.OpenRead(name, expected.Bytes);
            using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
            var bytes = 0L;
            while (true)
            {
                var read = await file.ReadAsync(buffer, cancellation).ConfigureAwait(false);
                if (read <= 0)
                {
                    break;
                }

                hash.AppendData(buffer, 0, read);
                bytes += read;
            }

            if (bytes != expected.Bytes)
            {
                throw new BackupException($"{path} is damaged: it has {bytes} bytes, and had {expected.Bytes}.");
            }

            if (Convert.ToHexStringLower(hash.GetCurrentHash()) != expected.Sha256)
            {
                throw new BackupException($"{path} is damaged: its checksum is wrong.");
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new BackupException($"{path} is missing, or cannot be read: {e.Message}", e);
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(buffer);
        }
    }
}
