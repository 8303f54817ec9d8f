using System.Globalization;
using System.Text;
using Milena.Host.Configuration;
using Milena.Storage;

namespace Milena.Host.Remote;

/// <summary>
/// The data directory of a node without the broker role. It holds the node's id, and is locked as a broker's is.
/// </summary>
/// <remarks>
/// No controller assigns an id to such a node. If two nodes used the same default id, they would fence each other in
/// the groups of SQL queries. The id is therefore random, and above the range that people use for broker ids.
/// </remarks>
internal sealed class ServiceDirectory(int nodeId, IDisposable directoryLock) : IDisposable
{
    private const string IdFile = "service-node.id";
    private const int MinId = 1_000_000_000;

    public int NodeId => nodeId;

    /// <exception cref="StartupException">Another node has the directory, or it cannot be used.</exception>
    public static ServiceDirectory Open(string path)
    {
        var disk = PhysicalDisk.Instance;
        IDisposable? directoryLock = null;
        try
        {
            PrivateDirectories.Create(path);
            disk.CreateFolder(path);
            directoryLock = disk.TryLock(Path.Combine(path, LogDirectory.LockFile))
                ?? throw new StartupException(
                    $"Another node uses the directory {path}. Give this one a directory of its own with --data.");
            var file = Path.Combine(path, IdFile);
            // Simply replace a damaged file, because a new id causes only one rebalance.
            if (!File.Exists(file)
                || !int.TryParse(File.ReadAllText(file), CultureInfo.InvariantCulture, out var id)
                || id < MinId)
            {
                id = Random.Shared.Next(MinId, int.MaxValue);
                disk.Replace(file, Encoding.ASCII.GetBytes(id.ToString(CultureInfo.InvariantCulture)), sync: true);
            }

            return new ServiceDirectory(id, directoryLock);
        }
        catch (Exception e) when (e.IsDiskError())
        {
            directoryLock?.Dispose();
            throw new StartupException(
                $"The directory {path} cannot be used: {e.Message.TrimEnd('.')}. Choose another one with --data.");
        }
    }

    public void Dispose() => directoryLock.Dispose();
}
