namespace Milena.Streams.Tests;

/// <summary>Counts the writes and scans of some maps of a disk, and lets their writes fail.</summary>
/// <param name="watchedName">The start of the names of those maps.</param>
internal sealed class WatchedDisk(IStateDisk disk, string watchedName) : IStateDisk
{
    public int MaxWrites { get; init; } = int.MaxValue;

    public int Writes { get; private set; }

    public int Scans { get; private set; }

    public IDiskMap Open(string name) =>
        name.StartsWith(watchedName, StringComparison.Ordinal) ? new Map(this, disk.Open(name)) : disk.Open(name);

    private sealed class Map(WatchedDisk owner, IDiskMap map) : IDiskMap
    {
        public long Count => map.Count;

        public byte[]? Get(ReadOnlySpan<byte> key) => map.Get(key);

        public void Write(IEnumerable<KeyValuePair<byte[], byte[]?>> changes)
        {
            if (owner.Writes == owner.MaxWrites)
            {
                throw new IOException("No space is left.");
            }

            owner.Writes++;
            map.Write(changes);
        }

        public IEnumerable<KeyValuePair<byte[], byte[]>> Scan(byte[]? from, byte[]? to)
        {
            owner.Scans++;
            return map.Scan(from, to);
        }

        public void Dispose() => map.Dispose();
    }
}
