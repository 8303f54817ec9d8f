namespace Milena.Connectors.Tests.Files;

/// <summary>
/// Uses a file that a running sink has open. On Windows, the methods of <see cref="File"/> refuse a file that has a
/// writer.
/// </summary>
internal static class SharedFile
{
    public static async Task<string> ReadTextAsync(string path)
    {
        using var reader = new StreamReader(File.Open(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite));
        return await reader.ReadToEndAsync();
    }

    public static async Task WriteTextAsync(string path, FileMode mode, string text)
    {
        await using var writer = new StreamWriter(File.Open(path, mode, FileAccess.Write, FileShare.ReadWrite));
        await writer.WriteAsync(text);
    }
}
