using System.Runtime.InteropServices;

namespace Milena.Platform;

/// <summary>Inspects this process's file descriptor table without opening a descriptor.</summary>
internal static partial class DescriptorTable
{
    /// <summary>Stands for the limit on Windows, which has none, and on systems that report none.</summary>
    private const int Unlimited = 1_000_000;

    /// <summary>F_GETFD, which fails only for a descriptor that is not open.</summary>
    private const int GetFlags = 1;

    /// <summary>
    /// The limit in force. The runtime raises it to <c>ulimit -Hn</c>, and an operator can change it while the process
    /// runs.
    /// </summary>
    public static int ReadLimit()
    {
        if (OperatingSystem.IsWindows())
        {
            return Unlimited;
        }

        // The value of RLIMIT_NOFILE.
        var openFilesResource = OperatingSystem.IsMacOS() ? 8 : 7;
        return GetLimit(openFilesResource, out var limit) == 0 ? (int)Math.Min(limit.Current, Unlimited) : Unlimited;
    }

    /// <summary>Counts the free descriptors, and stops at <paramref name="max"/>.</summary>
    public static int CountFree(int max)
    {
        if (OperatingSystem.IsWindows())
        {
            return max;
        }

        // The system allocates the lowest free number, so free descriptors are found fastest from the limit downward.
        var free = 0;
        for (var descriptor = ReadLimit() - 1; descriptor >= 0 && free < max; descriptor--)
        {
            if (Control(descriptor, GetFlags) < 0)
            {
                free++;
            }
        }

        return free;
    }

    [LibraryImport("libc", EntryPoint = "getrlimit")]
    private static partial int GetLimit(int resource, out ResourceLimit limit);

    [LibraryImport("libc", EntryPoint = "fcntl")]
    private static partial int Control(int descriptor, int command);

    [StructLayout(LayoutKind.Sequential)]
    private struct ResourceLimit
    {
        public nuint Current;
        public nuint Maximum;
    }
}
