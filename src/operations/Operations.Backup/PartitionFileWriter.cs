using System.Security.Cryptography;
using Milena.Client;
using Milena.Model;

namespace Milena.Operations.Backup;

/// <summary>
/// Writes the records of one partition, with their offsets, in the format of a broker's segments. One batch is in
/// memory at a time.
/// </summary>
/// <param name="create">
/// Creates the file for a base offset. It is called only when there is a record to write.
/// </param>
/// <param name="first">The offset of the first file.</param>
/// <param name="maxBytes">
/// The size at which the next file is started, because stores limit the size of an object.
/// </param>
internal sealed class PartitionFileWriter(Func<long, IBackupFile> create, long first, long maxBytes = 32L << 30)
    : IAsyncDisposable
{
    private const int BatchBytes = 1 << 20;

    private readonly IncrementalHash _hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
    private readonly List<BackupFile> _completedFiles = [];
    private IBackupFile? _file;
    private RecordBatchBuilder? _batch;
    private ConsumedRecord<byte[], byte[]>? _lastRecord;
    private long _fileFirstOffset = first;
    private long _nextOffset;
    private long _fileRecords;
    private long _fileBytes;

    public async ValueTask AddAsync(ConsumedRecord<byte[], byte[]> record, CancellationToken cancellation)
    {
        if (_batch is not null && IsFull(_batch, record.Offset))
        {
            await WriteBatchAsync(cancellation).ConfigureAwait(false);
            if (_fileBytes >= maxBytes)
            {
                await CompleteFileAsync(cancellation).ConfigureAwait(false);
            }
        }

        if (_batch is null)
        {
            _batch = new RecordBatchBuilder { BaseOffset = record.Offset, Codec = CompressionCodec.Zstd };
            _nextOffset = record.Offset;
        }

        _batch.Skip((int)(record.Offset - _nextOffset))
            .Add(record.Timestamp.ToUnixTimeMilliseconds(), record.Key, record.Value, record.Headers);
        _nextOffset = record.Offset + 1;
        _fileRecords++;
        _lastRecord = record;
    }

    /// <returns>Null if no record was added.</returns>
    public RecordFingerprint? IdentifyLastRecord() =>
        _lastRecord is null ? null : RecordFingerprint.Create(_lastRecord);

    /// <returns>The written files; empty if no record was added.</returns>
    public async Task<IReadOnlyList<BackupFile>> CompleteAsync(CancellationToken cancellation)
    {
        if (_batch is not null)
        {
            await WriteBatchAsync(cancellation).ConfigureAwait(false);
            await CompleteFileAsync(cancellation).ConfigureAwait(false);
        }

        return _completedFiles;
    }

    public async ValueTask DisposeAsync()
    {
        _batch?.Dispose();
        _hash.Dispose();
        if (_file is not null)
        {
            await _file.DisposeAsync().ConfigureAwait(false);
        }
    }

    /// <summary>Besides its size, a batch is limited by its offset deltas, which have 32 bits.</summary>
    private static bool IsFull(RecordBatchBuilder batch, long nextOffset) =>
        batch.UncompressedBytes >= BatchBytes || nextOffset - batch.BaseOffset >= int.MaxValue;

    private async Task WriteBatchAsync(CancellationToken cancellation)
    {
        _file ??= create(_fileFirstOffset);
        var bytes = _batch!.Seal();
        _hash.AppendData(bytes.Span);
        await _file.WriteAsync(bytes, cancellation).ConfigureAwait(false);
        _fileBytes += bytes.Length;
        _batch.Dispose();
        _batch = null;
    }

    private async Task CompleteFileAsync(CancellationToken cancellation)
    {
        await _file!.CompleteAsync(cancellation).ConfigureAwait(false);
        await _file.DisposeAsync().ConfigureAwait(false);
        _completedFiles.Add(
            new BackupFile(
                _fileFirstOffset, _fileRecords, _fileBytes, Convert.ToHexStringLower(_hash.GetHashAndReset())));
        _file = null;
        _fileFirstOffset = _nextOffset;
        _fileRecords = 0;
        _fileBytes = 0;
    }
}
