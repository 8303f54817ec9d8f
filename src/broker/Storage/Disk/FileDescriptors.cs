using System.Runtime.InteropServices;

namespace Milena.Storage;

/// <summary>How many files and sockets this process may have open at once.</summary>
public static partial class FileDescriptors
{
    // Used on Windows, which has no limit, and on systems that report none.
    private const int Unlimited = 1_000_000;
    private const int TooManyInProcess = 24;
    private const int TooManyInSystem = 23;

    /// <summary>The limit after the runtime has raised it as far as it may (<c>ulimit -Hn</c>).</summary>
    public static int Limit { get; } = Read();

    /// <summary>Whether an operation failed with EMFILE or ENFILE.</summary>
    public static bool AreExhausted(IOException error) => !OperatingSystem.IsWindows() && error.HResult is TooManyInProcess or TooManyInSystem;

    private static int Read()
    {
        if (OperatingSystem.IsWindows()) return Unlimited;
        var resource = OperatingSystem.IsMacOS() ? 8 : 7;
        return GetLimit(resource, out var limit) == 0 ? (int)Math.Min(limit.Current, Unlimited) : Unlimited;
    }

    [LibraryImport("libc", EntryPoint = "getrlimit")]
    private static partial int GetLimit(int resource, out ResourceLimit limit);

    [StructLayout(LayoutKind.Sequential)]
    private struct ResourceLimit
    {
        public nuint Current;
        public nuint Maximum;
    }
}
