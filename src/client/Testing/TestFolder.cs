namespace Milena.Testing;

/// <summary>
/// A temporary folder that is deleted with the broker, at process exit, or else by the next process that starts a
/// broker.
/// </summary>
internal sealed class TestFolder : IDisposable
{
    private const string LockSuffix = ".lock";

    private static readonly string Parent = System.IO.Path.Combine(System.IO.Path.GetTempPath(), "milena-testing");
    private static readonly Lock FoldersLock = new();
    private static readonly HashSet<TestFolder> OpenFolders = [];
    private static readonly Lazy<bool> Initialization = new(InitializeCleanup);

    /// <summary>
    /// Held open while the folder is in use. The operating system releases it even if the process is killed.
    /// </summary>
    private readonly FileStream _lockFile;

    public TestFolder()
    {
        _ = Initialization.Value;
        Path = System.IO.Path.Combine(Parent, Guid.NewGuid().ToString("N"));
        _lockFile = OpenLockFile(Path + LockSuffix, FileMode.CreateNew);
        Directory.CreateDirectory(Path);
        lock (FoldersLock)
        {
            OpenFolders.Add(this);
        }
    }

    public string Path { get; }

    public void Dispose()
    {
        lock (FoldersLock)
        {
            if (OpenFolders.Remove(this))
            {
                DeleteWithRetries(Path);
                _lockFile.Dispose();
            }
        }
    }

    /// <summary>Deletes the folders of processes that ended without doing so.</summary>
    internal static void DeleteAbandonedFolders()
    {
        foreach (var file in Directory.GetFiles(Parent, "*" + LockSuffix))
        {
            try
            {
                using var abandoned = OpenLockFile(file, FileMode.Open);
                DeleteWithRetries(file[..^LockSuffix.Length]);
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                // The folder's process is still running, or belongs to another user.
            }
        }
    }

    private static bool InitializeCleanup()
    {
        Directory.CreateDirectory(Parent);
        DeleteAbandonedFolders();
        AppDomain.CurrentDomain.ProcessExit += (_, _) =>
        {
            using var lockScope = FoldersLock.EnterScope();
            foreach (var folder in OpenFolders.ToList())
            {
                folder.Dispose();
            }
        };
        return true;
    }

    private static FileStream OpenLockFile(string path, FileMode mode) =>
        new(path, mode, FileAccess.ReadWrite, FileShare.None, bufferSize: 1, FileOptions.DeleteOnClose);

    private static void DeleteWithRetries(string path)
    {
        const int attempts = 3;
        for (var attempt = 1; Directory.Exists(path); attempt++)
        {
            try
            {
                Directory.Delete(path, recursive: true);
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                // Retry, because at process exit a node may still be running and may just have created another file.
                if (attempt == attempts)
                {
                    return;
                }
            }
        }
    }
}
