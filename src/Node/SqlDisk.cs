using Milena.Streams;
using Milena.Streams.Disk;

namespace Milena.Node;

/// <summary>Gives SQL its disk. Only the program refers to RocksDB: a test's broker runs without it.</summary>
internal static class SqlDisk
{
    /// <returns>Null if RocksDB does not run on this system.</returns>
    public static IStateDisk? Open(string folder) => RocksDisk.IsSupported ? new RocksDisk(folder) : null;
}
