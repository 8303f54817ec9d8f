using System.Runtime.InteropServices;

namespace Milena.Storage;

/// <summary>
/// Measures disk space on Windows. <see cref="DriveInfo"/> supports only drive letters there, not network shares or
/// volumes mounted in a folder.
/// </summary>
internal static partial class WindowsVolume
{
    public static (long TotalBytes, long UsableBytes) MeasureSpace(string folder)
    {
        // The root of a share needs the final separator.
        var path = Path.EndsInDirectorySeparator(folder) ? folder : folder + Path.DirectorySeparatorChar;
        if (!GetDiskFreeSpace(path, out var usable, out var total, out _))
        {
            var code = Marshal.GetHRForLastWin32Error();
            throw new IOException(
                $"Cannot measure the free space of '{folder}': {Marshal.GetLastPInvokeErrorMessage()}", code);
        }
        return (total, usable);
    }

    [LibraryImport(
        "kernel32",
        EntryPoint = "GetDiskFreeSpaceExW",
        SetLastError = true,
        StringMarshalling = StringMarshalling.Utf16)]
    [return: MarshalAs(UnmanagedType.Bool)]
    private static partial bool GetDiskFreeSpace(
        string folder, out long usableBytes, out long totalBytes, out long freeBytes);
}
