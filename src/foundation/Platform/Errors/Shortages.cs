using System.Net.Sockets;

namespace Milena.Platform;

/// <summary>The resource whose exhaustion made an operation fail.</summary>
internal enum Shortage
{
    /// <summary>The operation failed for another reason.</summary>
    None,
    Space,
    Descriptors,

    /// <summary>Memory or threads. .NET reports a failure to start a thread as being out of memory.</summary>
    Memory,

    /// <summary>Another program has the file open, on a system where that prevents its use.</summary>
    FileInUse,
}

/// <summary>
/// Distinguishes temporary resource exhaustion, which fails only the current operation, from disk failures and bugs.
/// </summary>
internal static class Shortages
{
    /// <summary>The <c>HResult</c> of Windows' ERROR_SHARING_VIOLATION.</summary>
    public const int SharingViolation = Win32Error | 32;

    private const int Win32Error = unchecked((int)0x8007_0000);

    public static bool IsShortage(this Exception error) => Classify(error) != Shortage.None;

    /// <summary>Finds the shortage in the exception or in its causes.</summary>
    public static Shortage Classify(Exception error)
    {
        var found = Shortage.None;
        Causes.Any(error, cause =>
        {
            found = ClassifyOne(cause);
            return found != Shortage.None;
        });
        return found;
    }

    private static Shortage ClassifyOne(Exception error) => error switch
    {
        OutOfMemoryException when Causes.IsOutOfMemory(error) => Shortage.Memory,
        SocketException { SocketErrorCode: SocketError.TooManyOpenSockets } => Shortage.Descriptors,
        SocketException { SocketErrorCode: SocketError.NoBufferSpaceAvailable } => Shortage.Memory,
        // On Unix, HResult is the errno. On Windows, it is the Win32 error code combined with a fixed prefix.
        IOException { HResult: > 0 } => ClassifyUnixError(error.HResult),
        IOException => ClassifyWindowsError(error.HResult ^ Win32Error),
        _ => Shortage.None,
    };

    private static Shortage ClassifyUnixError(int number) => number switch
    {
        12 => Shortage.Memory, // ENOMEM
        23 or 24 => Shortage.Descriptors, // ENFILE, EMFILE
        28 => Shortage.Space, // ENOSPC
        69 when OperatingSystem.IsMacOS() => Shortage.Space, // EDQUOT
        122 when OperatingSystem.IsLinux() => Shortage.Space, // EDQUOT
        _ => Shortage.None,
    };

    private static Shortage ClassifyWindowsError(int code) => code switch
    {
        4 => Shortage.Descriptors, // TOO_MANY_OPEN_FILES
        8 or 14 or 1450 or 1455 => Shortage.Memory, // NOT_ENOUGH_MEMORY, OUTOFMEMORY, NO_SYSTEM_RESOURCES, COMMITMENT_LIMIT
        32 or 33 or 303 or 1224 => Shortage.FileInUse, // SHARING_VIOLATION, LOCK_VIOLATION, DELETE_PENDING, USER_MAPPED_FILE
        39 or 112 or 1295 => Shortage.Space, // HANDLE_DISK_FULL, DISK_FULL, DISK_QUOTA_EXCEEDED
        _ => Shortage.None,
    };
}
