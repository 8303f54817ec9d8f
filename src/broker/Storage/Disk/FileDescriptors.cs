using Milena.Platform;

namespace Milena.Storage;

/// <summary>How many files and sockets this process may have open at once.</summary>
public static class FileDescriptors
{
    private const int TooManyInProcess = 24;
    private const int TooManyInSystem = 23;

    /// <summary>The limit after the runtime has raised it as far as it may (<c>ulimit -Hn</c>).</summary>
    public static int Limit { get; } = DescriptorTable.ReadLimit();

    /// <summary>Whether an operation failed with EMFILE or ENFILE.</summary>
    public static bool AreExhausted(IOException error) =>
        !OperatingSystem.IsWindows() && error.HResult is TooManyInProcess or TooManyInSystem;
}
