namespace Milena.Connectors.Tests.Files;

/// <summary>
/// Reads and writes a file that a running sink has open. On Windows, the convenience methods of <see cref="File"/>
/// fail while another handle has the file open for writing.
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
