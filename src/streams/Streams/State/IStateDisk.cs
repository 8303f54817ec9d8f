namespace Milena.Streams;

/// <summary>Keeps state that outgrows the memory. The package <c>Milena.Streams.Disk</c> has one.</summary>
public interface IStateDisk
{
    /// <summary>Opens an empty map.</summary>
    /// <param name="name">Names it among those of this process.</param>
    IDiskMap Open(string name);

    /// <summary>
    /// Where state is saved across restarts, unless <see cref="StreamsOptions.StateDirectory"/> is set; null for a disk
    /// that saves nothing.
    /// </summary>
    string? Folder => null;

    /// <summary>
    /// Opens a map with the files that <see cref="IDiskMap.Keep"/> has left, and takes them away from there.
    /// </summary>
    /// <exception cref="NotSupportedException">This disk keeps nothing.</exception>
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
    /// The entries between two keys, both included, in the order of their bytes, as they were when the enumeration
    /// began.
    /// </summary>
    /// <param name="from">Null for the first.</param>
    /// <param name="to">Null for the last.</param>
    IEnumerable<KeyValuePair<byte[], byte[]>> Scan(byte[]? from, byte[]? to);

    /// <summary>
    /// As <see cref="Scan"/>, the last key first. By default it reads the whole range into the memory.
    /// </summary>
    IEnumerable<KeyValuePair<byte[], byte[]>> ScanBack(byte[]? from, byte[]? to) => Scan(from, to).Reverse();

    /// <summary>
    /// Closes the map, and leaves its files, with all that was written, in a new folder. It is disposed afterwards.
    /// </summary>
    /// <exception cref="NotSupportedException">This disk keeps nothing.</exception>
    void Keep(string path) => throw new NotSupportedException($"{GetType().Name} keeps no state over restarts.");
}
