using System.Text;

namespace Milena.Commands;

/// <summary>Files that only their owner may read.</summary>
public static class SecretFile
{
    /// <summary>Replaces the file atomically, because other processes may be reading it.</summary>
    public static Task WriteAsync(string path, string text) => WriteAsync([KeyValuePair.Create(path, text)]);

    /// <summary>Writes all texts to temporary files first, so that a full disk replaces none of the files.</summary>
    /// <param name="texts">The contents by path.</param>
    public static async Task WriteAsync(IReadOnlyCollection<KeyValuePair<string, string>> texts)
    {
        try
        {
            foreach (var (path, text) in texts)
            {
                await WriteOwnerOnlyFileAsync(GetTemporaryPath(path), text);
            }

            foreach (var path in texts.Select(text => text.Key))
            {
                File.Move(GetTemporaryPath(path), path, overwrite: true);
            }
        }
        catch
        {
            foreach (var path in texts.Select(text => text.Key))
            {
                File.Delete(GetTemporaryPath(path));
            }

            throw;
        }
    }

    private static string GetTemporaryPath(string path) => $"{path}.new";

    private static async Task WriteOwnerOnlyFileAsync(string path, string text)
    {
        // A file or link that exists already would keep its owner and its permissions.
        File.Delete(path);
        var options = new FileStreamOptions { Mode = FileMode.CreateNew, Access = FileAccess.Write };
        if (!OperatingSystem.IsWindows())
        {
            options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        }

        await using var file = new FileStream(path, options);
        await file.WriteAsync(Encoding.UTF8.GetBytes(text));

        // Otherwise a power loss could leave an empty file in place of the only copy of a key.
        file.Flush(flushToDisk: true);
    }
}
