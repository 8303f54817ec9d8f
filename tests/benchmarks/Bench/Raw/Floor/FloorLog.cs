using System.Buffers.Binary;
using Microsoft.Win32.SafeHandles;
using Milena.Model;

namespace Milena.Bench.Raw;

/// <summary>
/// A partition log of the <see cref="FloorServer"/>. All batches have the same size and record count, so a file
/// position can be computed from an offset without an index.
/// </summary>
internal sealed class FloorLog(string path) : IDisposable
{
    private readonly SafeFileHandle _file =
        File.OpenHandle(path, FileMode.CreateNew, FileAccess.ReadWrite, FileShare.None, FileOptions.DeleteOnClose);

    private int _batchBytes;
    private int _recordsPerBatch = 1;
    private long _syncedBytes;

    public long Bytes { get; private set; }

    public long EndOffset { get; private set; }

    public void AppendBatch(Span<byte> batch)
    {
        _batchBytes = batch.Length;
        _recordsPerBatch = BinaryPrimitives.ReadInt32BigEndian(batch[RecordBatchHeader.RecordCountAt..]);
        RecordBatchHeader.SetBaseOffset(batch, EndOffset);
        RandomAccess.Write(_file, batch, Bytes);
        Bytes += _batchBytes;
        EndOffset += _recordsPerBatch;
    }

    public void SyncAppends()
    {
        if (_syncedBytes < Bytes)
        {
            Libc.CheckResult(Libc.SyncData(_file), "fdatasync");
            _syncedBytes = Bytes;
        }
    }

    public long FindPosition(long offset) => offset / _recordsPerBatch * _batchBytes;

    public void SendBytes(int socket, long position, int length)
    {
        while (length > 0)
        {
            length -= Libc.CheckResult(Libc.SendFile(socket, _file, ref position, length), "sendfile");
        }
    }

    public void Dispose() => _file.Dispose();
}
