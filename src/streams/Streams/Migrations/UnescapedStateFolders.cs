using Milena.Platform;

namespace Milena.Streams;

/// <summary>Renames the state folders of releases up to 0.4.0, which did not escape their names.</summary>
/// <remarks>Each store moves by one rename, so the next start finishes a migration that was killed.</remarks>
internal static class UnescapedStateFolders
{
    /// <param name="stores">The application's stores. Other folders keep their names, until they expire.</param>
    /// <exception cref="IOException">The disk has failed, or another process migrates the same folder.</exception>
    public static void Rename(string directory, string applicationId, IEnumerable<string> stores)
    {
        if (FindFolderByExactName(directory, $"{applicationId}.state") is not { } oldRoot)
        {
            return;
        }

        var root = Directory.CreateDirectory(StateFolder.GetPath(directory, applicationId)).FullName;
        var hasSameRoot = FileNames.ToPortable(applicationId) == applicationId;
        var storeNames = stores.ToHashSet();
        foreach (var folder in Directory.GetDirectories(oldRoot))
        {
            var oldName = Path.GetFileName(folder);
            var name = EscapeStore(oldName, storeNames);
            if (name != oldName || !hasSameRoot)
            {
                MoveOrDelete(folder, Path.Combine(root, name));
            }
        }

        if (!hasSameRoot)
        {
            Directory.Delete(oldRoot, recursive: true);
        }
    }

    /// <summary>On a file system that ignores case, the path alone could match another application's folder.</summary>
    private static string? FindFolderByExactName(string parent, string name)
    {
        if (!Directory.Exists(Path.Combine(parent, name)))
        {
            return null;
        }

        return Directory.EnumerateDirectories(parent).FirstOrDefault(folder => Path.GetFileName(folder) == name);
    }

    /// <param name="folderName">The name of a store, a dash, and a partition.</param>
    private static string EscapeStore(string folderName, HashSet<string> stores)
    {
        var dash = folderName.LastIndexOf('-');
        var isStore = dash > 0 && stores.Contains(folderName[..dash]);
        return isStore ? FileNames.ToPortable(folderName[..dash]) + folderName[dash..] : folderName;
    }

    /// <summary>If both exist, release 0.5.0 has saved a newer state under the new name.</summary>
    private static void MoveOrDelete(string folder, string target)
    {
        if (Directory.Exists(target))
        {
            Directory.Delete(folder, recursive: true);
        }
        else
        {
            Directory.Move(folder, target);
        }
    }
}
