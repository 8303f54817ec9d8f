namespace Milena.Streams;

/// <summary>
/// Wraps disk errors in an exception that names the store. No record causes such an error, so no record may be skipped
/// for it.
/// </summary>
/// <param name="name">Identifies the store and its task in error messages.</param>
/// <param name="freeSpace">Null to write until the disk is full.</param>
internal sealed class GuardedDisk(string name, IDiskMap disk, FreeSpaceCheck? freeSpace = null) : IDiskMap
{
    public long Count => disk.Count;

    public static GuardedDisk Open(IStateDisk disk, string name, string? savedPath, FreeSpaceCheck? freeSpace = null)
    {
        try
        {
            var map = savedPath is null ? disk.Open(name) : disk.Reopen(name, savedPath);
            return new GuardedDisk(name, map, freeSpace);
        }
        catch (Exception e) when (e is not StreamsException)
        {
            throw CreateDiskError(name, e);
        }
    }

    public byte[]? Get(ReadOnlySpan<byte> key)
    {
        try
        {
            return disk.Get(key);
        }
        catch (Exception e) when (e is not StreamsException)
        {
            throw CreateDiskError(name, e);
        }
    }

    public void Write(IEnumerable<KeyValuePair<byte[], byte[]?>> changes) => RunWrite(() => disk.Write(changes));

    public void WriteSorted(IReadOnlyCollection<KeyValuePair<byte[], byte[]?>> changes) =>
        RunWrite(() => disk.WriteSorted(changes));

    public IEnumerable<KeyValuePair<byte[], byte[]>> Scan(byte[]? from, byte[]? to) =>
        ScanGuarded(() => disk.Scan(from, to));

    public IEnumerable<KeyValuePair<byte[], byte[]>> ScanBack(byte[]? from, byte[]? to) =>
        ScanGuarded(() => disk.ScanBack(from, to));

    public void Keep(string path) => disk.Keep(path);

    public void Dispose() => disk.Dispose();

    private IEnumerable<KeyValuePair<byte[], byte[]>> ScanGuarded(Func<IEnumerable<KeyValuePair<byte[], byte[]>>> scan)
    {
        IEnumerator<KeyValuePair<byte[], byte[]>> enumerator = null!;
        RunGuarded(() => enumerator = scan().GetEnumerator());
        using var entries = enumerator;
        while (MoveNext(entries))
        {
            yield return entries.Current;
        }
    }

    private bool MoveNext(IEnumerator<KeyValuePair<byte[], byte[]>> entries)
    {
        try
        {
            return entries.MoveNext();
        }
        catch (Exception e) when (e is not StreamsException)
        {
            throw CreateDiskError(name, e);
        }
    }

    private void RunWrite(Action write) => RunGuarded(() =>
    {
        freeSpace?.ThrowIfShort();
        write();
    });

    private void RunGuarded(Action action)
    {
        try
        {
            action();
        }
        catch (Exception e) when (e is not StreamsException)
        {
            throw CreateDiskError(name, e);
        }
    }

    private static StreamsException CreateDiskError(string name, Exception error) =>
        new($"The disk fails that keeps the state store {name}: {error.Message}", error);
}
