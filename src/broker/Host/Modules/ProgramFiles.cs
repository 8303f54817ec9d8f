namespace Milena.Host.Modules;

/// <summary>Notices that another build has replaced the files of the running program.</summary>
internal sealed class ProgramFiles(string assemblyPath)
{
    /// <summary>Covers the assembly's header, whose time stamp is a hash of its content.</summary>
    private const int HeaderBytes = 256;

    private readonly byte[] _firstHeader = ReadHeader(assemblyPath);

    /// <summary>The program in one file has no such assembly, and keeps its own file open.</summary>
    public static ProgramFiles OfProcess() => new(Path.Combine(AppContext.BaseDirectory, "Milena.Host.dll"));

    public bool AreReplaced() => !ReadHeader(assemblyPath).AsSpan().SequenceEqual(_firstHeader);

    /// <exception cref="InvalidOperationException">The files are of another build, or are gone.</exception>
    public void ThrowIfReplaced()
    {
        if (AreReplaced())
        {
            throw new InvalidOperationException(
                $"The program in {Path.GetDirectoryName(assemblyPath)} was replaced while this node ran. "
                + "Restart the node.");
        }
    }

    /// <returns>Empty if there is no such file.</returns>
    private static byte[] ReadHeader(string path)
    {
        if (!File.Exists(path))
        {
            return [];
        }

        using var file = File.OpenHandle(path, share: FileShare.ReadWrite | FileShare.Delete);
        var header = new byte[HeaderBytes];
        RandomAccess.Read(file, header, fileOffset: 0);
        return header;
    }
}
