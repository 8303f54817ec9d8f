using System.Runtime.InteropServices;

namespace Milena.Storage;

/// <summary>
/// On Windows, <see cref="DriveInfo"/> knows only drive letters: no network shares, and no volumes that are mounted in
/// a folder.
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
