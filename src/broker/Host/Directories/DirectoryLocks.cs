using Milena.Host.Configuration;
using Milena.Storage;

namespace Milena.Host;

/// <summary>
/// Holds the locks of a starting node's directories until they are opened. A node writes its identity before that, and
/// may wait long for its cluster.
/// </summary>
internal sealed class DirectoryLocks : IDisposable
{
    private readonly Dictionary<string, IDisposable> _locks = [];

    private DirectoryLocks()
    {
    }

    /// <summary>Creates the missing directories, and locks all whose disks work.</summary>
    /// <exception cref="StartupException">Another process has locked one of them.</exception>
    public static DirectoryLocks Take(IEnumerable<string> paths)
    {
        var locks = new DirectoryLocks();
        try
        {
            foreach (var path in paths)
            {
                locks.LockIfUsable(path);
            }

            return locks;
        }
        catch
        {
            locks.Dispose();
            throw;
        }
    }

    /// <summary>True if a disk error hides whether another process has locked the directory.</summary>
    public bool MayBeInUse(string path) => !_locks.ContainsKey(path) && File.Exists(GetLockPath(path));

    /// <returns>The lock, which the caller must release; null if the caller must lock the directory itself.</returns>
    public IDisposable? HandOver(string path)
    {
        _locks.Remove(path, out var directoryLock);
        if (File.Exists(GetLockPath(path)))
        {
            return directoryLock;
        }

        // An operator may have emptied the directory, or mounted its disk, while the node waited.
        directoryLock?.Dispose();
        return null;
    }

    public void Dispose()
    {
        foreach (var directoryLock in _locks.Values)
        {
            directoryLock.Dispose();
        }

        _locks.Clear();
    }

    private static string GetLockPath(string directory) => Path.Combine(directory, LogDirectory.LockFile);

    private void LockIfUsable(string path)
    {
        try
        {
            PhysicalDisk.Instance.CreateFolder(path);
            _locks[path] = PhysicalDisk.Instance.TryLock(GetLockPath(path))
                ?? throw DataDirectories.CreateOpenError(LogDirectory.DescribeLockConflict(path));
        }
        catch (Exception error) when (error.IsDiskError())
        {
            // Opening the directory tries again, reports the error, and decides whether the node can run without it.
        }
    }
}
