namespace Milena.Streams.Disk;

/// <summary>Bounds the write buffers of all databases of one disk together. Thread-safe.</summary>
/// <remarks>
/// RocksDB's own manager flushes only the database that is being written, so idle ones would keep the memory.
/// </remarks>
internal sealed class WriteBuffers
{
    private const long MaxBytes = 4L * RocksOptions.WriteBufferBytes;

    private readonly Dictionary<RocksMap, long> _bytesByMap = [];
    private readonly Lock _lock = new();
    private long _totalBytes;

    /// <returns>The map that must be flushed; null for none.</returns>
    public RocksMap? RecordWrite(RocksMap map, long bytes)
    {
        lock (_lock)
        {
            var buffered = _bytesByMap.GetValueOrDefault(map) + bytes;
            _bytesByMap[map] = buffered;
            _totalBytes += bytes;
            var hasFullBuffer = buffered >= RocksOptions.WriteBufferBytes;
            if (!hasFullBuffer && _totalBytes <= MaxBytes)
            {
                return null;
            }

            var fullest = _bytesByMap.MaxBy(entry => entry.Value).Key;
            Forget(fullest);
            return fullest;
        }
    }

    public void Forget(RocksMap map)
    {
        lock (_lock)
        {
            _bytesByMap.Remove(map, out var bytes);
            _totalBytes -= bytes;
        }
    }
}
