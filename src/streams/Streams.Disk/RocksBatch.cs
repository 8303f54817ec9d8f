namespace Milena.Streams.Disk;

/// <summary>Writes changes to a database in small batches.</summary>
/// <remarks>RocksDB copies a batch twice, and takes it into one write buffer however large it is.</remarks>
internal sealed class RocksBatch(nint database) : IDisposable
{
    private const int MaxBytes = 256 << 10;

    /// <summary>The approximate memory of an entry in a write buffer, without its key and value.</summary>
    private const int EntryBytes = 32;

    private readonly nint _batch = RocksApi.CreateBatch();
    private long _waitingBytes;

    /// <summary>The memory that the written changes take in write buffers.</summary>
    public long WrittenBytes { get; private set; }

    /// <param name="value">Null removes the key.</param>
    public void Add(byte[] key, byte[]? value)
    {
        if (value is null)
        {
            RocksApi.DeleteInBatch(_batch, key, (nuint)key.Length);
        }
        else
        {
            RocksApi.PutInBatch(_batch, key, (nuint)key.Length, value, (nuint)value.Length);
        }

        _waitingBytes += EntryBytes + key.Length + (value?.Length ?? 0);
        if (_waitingBytes >= MaxBytes)
        {
            Write();
        }
    }

    /// <summary>Writes the changes that are still waiting.</summary>
    public void Write()
    {
        nint error = 0;
        RocksApi.Write(database, RocksOptions.ForWrites, _batch, ref error);
        RocksApi.ThrowIfFailed(error);
        RocksApi.ClearBatch(_batch);
        WrittenBytes += _waitingBytes;
        _waitingBytes = 0;
    }

    public void Dispose() => RocksApi.DestroyBatch(_batch);
}
