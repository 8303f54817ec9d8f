namespace Milena.Streams;

/// <summary>A map that the application has supplied. Each change is written to it at once.</summary>
internal sealed class OwnMap : ByteMap
{
    private readonly Lock _lock = new();

    /// <summary>Null once it is closed: a query may still ask then.</summary>
    private GuardedDisk? _map;

    /// <exception cref="StreamsException">The map has entries.</exception>
    public OwnMap(string name, IDiskMap map)
    {
        // Entries of an earlier run may be of changes that were never committed, or of keys whose tombstones are gone.
        try
        {
            if (map.Scan(null, null).Any())
            {
                throw new StreamsException(
                    $"The map for the state store {name} has entries. It has to be empty, because the changelog fills it.");
            }
        }
        catch
        {
            map.Dispose();
            throw;
        }

        _map = new GuardedDisk(name, map);
    }

    public override string? Shape => null;

    public override long Count
    {
        get
        {
            lock (_lock)
            {
                return _map?.Count ?? 0;
            }
        }
    }

    public override byte[]? Get(ReadOnlySpan<byte> key)
    {
        lock (_lock)
        {
            return _map?.Get(key);
        }
    }

    public override void Put(ReadOnlySpan<byte> key, byte[] value) => PutOrRemove(key, value);

    public override void Remove(ReadOnlySpan<byte> key) => PutOrRemove(key, null);

    public override IEnumerable<KeyValuePair<byte[], byte[]>> Scan(byte[]? from = null, byte[]? to = null) =>
        _map?.Scan(from, to) ?? [];

    public override IEnumerable<KeyValuePair<byte[], byte[]>> ScanBack(byte[]? from = null, byte[]? to = null) =>
        _map?.ScanBack(from, to) ?? [];

    public override void Close()
    {
        lock (_lock)
        {
            _map?.Dispose();
            _map = null;
        }
    }

    private void PutOrRemove(ReadOnlySpan<byte> key, byte[]? value)
    {
        lock (_lock)
        {
            ObjectDisposedException.ThrowIf(_map is null, this);
            _map.Write([new(key.ToArray(), value)]);
        }
    }
}
