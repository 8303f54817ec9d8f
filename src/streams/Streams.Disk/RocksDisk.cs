using System.Text.RegularExpressions;
using Milena.Platform;

namespace Milena.Streams.Disk;

/// <summary>
/// Keeps state that does not fit into memory in RocksDB. If a folder is given, the state also survives restarts.
/// </summary>
public sealed partial class RocksDisk : IStateDisk
{
    /// <summary>
    /// How much of a store's name its folder shows. On Windows, native code may be limited to paths of 260 characters.
    /// </summary>
    private const int MaxNameLength = 32;

    private readonly string _folder;
    private readonly WriteBuffers _writeBuffers = new();

    /// <summary>Deletes the databases that killed processes have left in the folder.</summary>
    /// <param name="folder">
    /// The parent of the database folders, one for each store that needs the disk. Several processes may share it.
    /// Null to use a subfolder of the system's temporary folder.
    /// </param>
    public RocksDisk(string? folder = null)
    {
        Folder = folder;
        _folder = folder ?? Path.Combine(Path.GetTempPath(), "milena-streams");
        if (Directory.Exists(_folder))
        {
            foreach (var path in Directory.EnumerateDirectories(_folder)
                .Where(path => DatabaseFolderPattern.IsMatch(path)))
            {
                DeleteIfAbandoned(path);
            }
        }
    }

    /// <summary>
    /// Whether RocksDB's native library loads on this system. It needs x64 or ARM64 (on Windows, x64), and on Linux
    /// either glibc 2.34 or musl.
    /// </summary>
    public static bool IsSupported => RocksApi.IsLoadable;

    /// <inheritdoc/>
    public string? Folder { get; }

    /// <summary>Matches the process id and the GUID at the end of a database folder's name.</summary>
    [GeneratedRegex(@"-\d+-[0-9a-f]{32}$")]
    private static partial Regex DatabaseFolderPattern { get; }

    /// <inheritdoc/>
    public IDiskMap Open(string name) => new RocksMap(CreateDatabasePath(name), savedPath: null, _writeBuffers);

    /// <inheritdoc/>
    public IDiskMap Reopen(string name, string path) => new RocksMap(CreateDatabasePath(name), path, _writeBuffers);

    private string CreateDatabasePath(string name)
    {
        var label = FileNames.ToPortable(name[..Math.Min(name.Length, MaxNameLength)]);
        return Path.Combine(_folder, $"{label}-{Environment.ProcessId}-{Guid.NewGuid():N}");
    }

    /// <summary>
    /// Deletes a database unless a process has it open. An open database is locked, and the operating system releases
    /// the lock when the process ends.
    /// </summary>
    private static void DeleteIfAbandoned(string path)
    {
        // RocksDB writes CURRENT after it has taken the lock. If the file is missing, a process may be about to open
        // this database. One with table files is older, and has lost the file in a deletion that did not finish.
        if (!File.Exists(Path.Combine(path, "CURRENT")) && !HasTableFiles(path))
        {
            return;
        }

        nint error = 0;
        RocksApi.Destroy(RocksOptions.ForSavedDatabase, path, ref error);
        if (error != 0)
        {
            RocksApi.Free(error);
            return;
        }

        // Destroying the database does not delete a table file that was written but not yet ingested.
        RocksMap.DeleteFolder(path);
    }

    private static bool HasTableFiles(string path)
    {
        try
        {
            return Directory.EnumerateFiles(path, "*.sst").Any();
        }
        catch (Exception e) when (e is DirectoryNotFoundException or UnauthorizedAccessException)
        {
            // Its process has just deleted it, or it belongs to another user.
            return false;
        }
    }
}
