using System.Globalization;

namespace Milena.Connectors.Files;

/// <summary>Puts files away that have been read, or that cannot be.</summary>
internal sealed class FileCleanup(SpoolSettings settings)
{
    /// <exception cref="IOException">It cannot be moved or deleted.</exception>
    /// <exception cref="UnauthorizedAccessException">It may not be moved or deleted.</exception>
    public void Finish(FoundFile file)
    {
        switch (settings.Cleanup)
        {
            case CleanupPolicy.DELETE:
                File.Delete(file.Path);
                RemoveEmptyFolders(file);
                break;
            case CleanupPolicy.MOVE:
                Move(file, settings.Finished);
                break;
            case CleanupPolicy.MOVEBYDATE:
                Move(file, Path.Combine(settings.Finished, file.Modified.ToString("yyyy-MM-dd", CultureInfo.InvariantCulture)));
                break;
        }
    }

    /// <inheritdoc cref="Finish"/>
    public void Reject(FoundFile file) => Move(file, settings.Error);

    /// <summary>Tries whether files can be put away, before any is read: otherwise each would be read again after every restart.</summary>
    /// <exception cref="IOException">The folder cannot be written to.</exception>
    /// <exception cref="UnauthorizedAccessException">The folder may not be written to.</exception>
    public void Prepare()
    {
        if (settings.MovesFiles)
        {
            Try(settings.Finished);
        }

        if (settings.Cleanup != CleanupPolicy.NONE)
        {
            Try(settings.Input);
        }

        static void Try(string folder)
        {
            Directory.CreateDirectory(folder);
            using var _ = File.Create(Path.Combine(folder, $".milena-{Guid.NewGuid():N}.tmp"), 1, FileOptions.DeleteOnClose);
        }
    }

    private void Move(FoundFile file, string folder)
    {
        var to = Path.Combine(folder, file.Name.Replace('/', Path.DirectorySeparatorChar));
        Directory.CreateDirectory(Path.GetDirectoryName(to)!);
        if (File.Exists(to))
        {
            // The same name comes every day in many folders, and no earlier file may be lost.
            var start = Path.Combine(Path.GetDirectoryName(to)!, $"{Path.GetFileNameWithoutExtension(to)}.{file.Modified.ToString("yyyyMMdd-HHmmss", CultureInfo.InvariantCulture)}");
            to = start + Path.GetExtension(to);
            for (var number = 2; File.Exists(to); number++)
            {
                to = $"{start}-{number}{Path.GetExtension(file.Name)}";
            }
        }

        File.Move(file.Path, to);
        RemoveEmptyFolders(file);
    }

    private void RemoveEmptyFolders(FoundFile file)
    {
        if (settings.KeepsFolders)
        {
            return;
        }

        for (var folder = Path.GetDirectoryName(file.Path)!; folder.Length > settings.Input.Length; folder = Path.GetDirectoryName(folder)!)
        {
            try
            {
                Directory.Delete(folder);
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                // There is something in it, or it is not ours to delete.
                return;
            }
        }
    }
}
