using System.Runtime.InteropServices;
using Milena.Bench.Raw;

namespace Milena.Bench.Compare;

/// <summary>Decides whether a broker finds its files in memory or on the disk.</summary>
internal static class PageCache
{
    public static void LoadFiles(IEnumerable<string> paths)
    {
        foreach (var path in paths)
        {
            using var file = OpenFile(path);
            file.CopyTo(Stream.Null, bufferSize: 1 << 20);
        }
    }

    /// <remarks>Pages that are not yet written to the disk stay.</remarks>
    public static void EvictFiles(IEnumerable<string> paths)
    {
        foreach (var path in paths)
        {
            using var file = OpenFile(path);
            var error = Libc.AdviseFile(file.SafeFileHandle, position: 0, length: 0, Libc.DontNeed);
            if (error != 0)
            {
                throw new IOException($"posix_fadvise failed for {path}: {Marshal.GetPInvokeErrorMessage(error)}.");
            }
        }
    }

    private static FileStream OpenFile(string path) =>
        new(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
}
