namespace Milena.Streams;

/// <summary>Stores state that does not fit into memory. <c>Milena.Streams.Disk</c> has an implementation.</summary>
public interface IStateDisk
{
    /// <summary>Opens an empty map.</summary>
    /// <param name="name">Identifies the map within this process.</param>
    IDiskMap Open(string name);

    /// <summary>
    /// Where state is saved across restarts, unless <see cref="StreamsOptions.StateDirectory"/> is set; null for a disk
    /// that saves nothing.
    /// </summary>
    string? Folder => null;

    /// <summary>
    /// Opens a map from the files that <see cref="IDiskMap.Keep"/> saved, and moves them out of the given path.
    /// </summary>
    /// <exception cref="NotSupportedException">This disk does not save state across restarts.</exception>
    IDiskMap Reopen(string name, string path) =>
        throw new NotSupportedException($"{GetType().Name} keeps no state over restarts.");
}

/// <summary>A map from byte keys to byte values on disk, for one writer and any number of readers.</summary>
public interface IDiskMap : IDisposable
{
    /// <summary>The number of entries, or an estimate.</summary>
    long Count { get; }

    /// <summary>The value of a key; null if there is none.</summary>
    byte[]? Get(ReadOnlySpan<byte> key);

    /// <summary>Writes many entries at once.</summary>
    /// <param name="changes">A key without a value is removed.</param>
    void Write(IEnumerable<KeyValuePair<byte[], byte[]?>> changes);

    /// <summary>
    /// As <see cref="Write"/>, for distinct keys in the order of their bytes. Restoring a store writes its entries in
    /// this way.
    /// </summary>
    void WriteSorted(IReadOnlyCollection<KeyValuePair<byte[], byte[]?>> changes) => Write(changes);

    /// <summary>
    /// Returns the entries in a key range, sorted by key bytes. The snapshot is taken when the enumeration starts.
    /// </summary>
    /// <param name="from">The inclusive lower bound; null for none.</param>
    /// <param name="to">The inclusive upper bound; null for none.</param>
    IEnumerable<KeyValuePair<byte[], byte[]>> Scan(byte[]? from, byte[]? to);

    /// <summary>
    /// As <see cref="Scan"/>, the last key first. By default it reads the whole range into the memory.
    /// </summary>
    IEnumerable<KeyValuePair<byte[], byte[]>> ScanBack(byte[]? from, byte[]? to) => Scan(from, to).Reverse();

    /// <summary>
    /// Closes the map, and saves its complete contents in a new folder. The caller disposes the map afterwards.
    /// </summary>
    /// <exception cref="NotSupportedException">This disk does not save state across restarts.</exception>
    void Keep(string path) => throw new NotSupportedException($"{GetType().Name} keeps no state over restarts.");
}
