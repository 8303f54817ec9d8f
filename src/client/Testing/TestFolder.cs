namespace Milena.Testing;

/// <summary>A temporary folder that is deleted with the broker, at process exit, or else by the next process that starts a broker.</summary>
internal sealed class TestFolder : IDisposable
{
    private const string LockSuffix = ".lock";

    private static readonly string Parent = System.IO.Path.Combine(System.IO.Path.GetTempPath(), "milena-testing");
    private static readonly Lock Deleting = new();
    private static readonly HashSet<TestFolder> Held = [];
    private static readonly Lazy<bool> Tidied = new(Begin);

    /// <summary>Held open while the folder is in use. The operating system releases it even if the process is killed.</summary>
    private readonly FileStream _lock;

    public TestFolder()
    {
        _ = Tidied.Value;
        Path = System.IO.Path.Combine(Parent, Guid.NewGuid().ToString("N"));
        _lock = Take(Path + LockSuffix, FileMode.CreateNew);
        Directory.CreateDirectory(Path);
        lock (Deleting)
        {
            Held.Add(this);
        }
    }

    public string Path { get; }

    public void Dispose()
    {
        lock (Deleting)
        {
            if (Held.Remove(this))
            {
                Delete(Path);
                _lock.Dispose();
            }
        }
    }

    /// <summary>Deletes the folders of processes that ended without doing so.</summary>
    internal static void Tidy()
    {
        foreach (var file in Directory.GetFiles(Parent, "*" + LockSuffix))
        {
            try
            {
                using var abandoned = Take(file, FileMode.Open);
                Delete(file[..^LockSuffix.Length]);
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                // The folder's process is still running, or belongs to another user.
            }
        }
    }

    private static bool Begin()
    {
        Directory.CreateDirectory(Parent);
        Tidy();
        AppDomain.CurrentDomain.ProcessExit += (_, _) =>
        {
            foreach (var folder in Held.ToList())
            {
                folder.Dispose();
            }
        };
        return true;
    }

    private static FileStream Take(string path, FileMode mode) =>
        new(path, mode, FileAccess.ReadWrite, FileShare.None, bufferSize: 1, FileOptions.DeleteOnClose);

    private static void Delete(string path)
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
                // A node that still runs, because its process ends without stopping it, may just have made another file.
                if (attempt == attempts)
                {
                    return;
                }
            }
        }
    }
}
