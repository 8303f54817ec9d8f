using Milena.Streams;
using Milena.Streams.Disk;

namespace Milena.Node;

/// <summary>Gives SQL its disk. Only the program refers to RocksDB: a test's broker runs without it.</summary>
internal static class SqlDisk
{
    public static IStateDisk Open(string folder) => new RocksDisk(folder);
}
