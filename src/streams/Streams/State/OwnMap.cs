namespace Milena.Streams;

/// <summary>A map that the application has supplied. Each change is written to it at once.</summary>
internal sealed class OwnMap : ByteMap
{
    private readonly Lock _lock = new();

    /// <summary>Null after <see cref="Close"/>. Queries may still arrive then, and see an empty map.</summary>
    private GuardedDisk? _map;

    /// <exception cref="StreamsException">The map has entries.</exception>
    public OwnMap(string name, IDiskMap map)
    {
        // Reject entries of an earlier run. They may contain uncommitted changes, or deleted keys whose tombstones are
        // no longer in the changelog.
        try
        {
            if (map.Scan(from: null, to: null).Any())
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
