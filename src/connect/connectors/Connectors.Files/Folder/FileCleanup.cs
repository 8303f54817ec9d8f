using System.Globalization;
using Milena.Connect.Api;

namespace Milena.Connectors.Files;

/// <summary>Moves or deletes files that have been read, and moves rejected files to the error folder.</summary>
internal sealed class FileCleanup(SpoolSettings settings, IPluginContext context)
{
    /// <exception cref="IOException">The file cannot be moved or deleted.</exception>
    /// <exception cref="UnauthorizedAccessException">The file may not be moved or deleted.</exception>
    public void Finish(FoundFile file)
    {
        switch (settings.Cleanup)
        {
            case CleanupPolicy.DELETE:
                context.CheckPath(Path.GetDirectoryName(file.Path)!);
                File.Delete(file.Path);
                RemoveEmptyFolders(file);
                break;
            case CleanupPolicy.MOVE:
                MoveToFolder(file, settings.Finished);
                break;
            case CleanupPolicy.MOVEBYDATE:
                MoveToFolder(
                    file,
                    Path.Combine(
                        settings.Finished, file.Modified.ToString("yyyy-MM-dd", CultureInfo.InvariantCulture)));
                break;
        }
    }

    /// <inheritdoc cref="Finish"/>
    public void Reject(FoundFile file) => MoveToFolder(file, settings.Error);

    /// <summary>
    /// Checks that the folders are writable before any file is read. A file that cannot be moved or deleted would be
    /// read again after every restart.
    /// </summary>
    /// <exception cref="IOException">The folder cannot be written to.</exception>
    /// <exception cref="UnauthorizedAccessException">The folder may not be written to.</exception>
    public void Prepare()
    {
        if (settings.MovesFiles)
        {
            EnsureWritable(settings.Finished);
        }

        if (settings.Cleanup != CleanupPolicy.NONE)
        {
            EnsureWritable(settings.Input);
        }

        void EnsureWritable(string folder)
        {
            context.CheckPath(folder);
            Directory.CreateDirectory(folder);
            using var _ = File.Create(
                Path.Combine(folder, $".milena-{Guid.NewGuid():N}.tmp"), bufferSize: 1, FileOptions.DeleteOnClose);
        }
    }

    private void MoveToFolder(FoundFile file, string folder)
    {
        var destination = Path.Combine(folder, file.Name.Replace('/', Path.DirectorySeparatorChar));
        context.CheckPath(Path.GetDirectoryName(file.Path)!);
        context.CheckPath(Path.GetDirectoryName(destination)!);
        Directory.CreateDirectory(Path.GetDirectoryName(destination)!);
        if (File.Exists(destination))
        {
            // Daily exports often have the same name, and the earlier file must not be overwritten.
            var timestamp = file.Modified.ToString("yyyyMMdd-HHmmss", CultureInfo.InvariantCulture);
            var name = $"{Path.GetFileNameWithoutExtension(destination)}.{timestamp}";
            var stem = Path.Combine(Path.GetDirectoryName(destination)!, name);
            destination = stem + Path.GetExtension(destination);
            for (var number = 2; File.Exists(destination); number++)
            {
                destination = $"{stem}-{number}{Path.GetExtension(file.Name)}";
            }
        }

        File.Move(file.Path, destination);
        RemoveEmptyFolders(file);
    }

    private void RemoveEmptyFolders(FoundFile file)
    {
        if (settings.KeepsFolders)
        {
            return;
        }

        for (var folder = Path.GetDirectoryName(file.Path)!;
            folder.Length > settings.Input.Length;
            folder = Path.GetDirectoryName(folder)!)
        {
            try
            {
                Directory.Delete(folder);
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                // The folder is not empty, or the node may not delete it.
                return;
            }
        }
    }
}
