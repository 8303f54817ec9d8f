using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Milena.Storage;

/// <summary>
/// Writes sectors past Linux's page cache, which would write a whole page for each sync. Not thread-safe.
/// </summary>
internal sealed partial class DirectWriter
{
    private const int SetFlags = 4; // F_SETFL
    private const int MemoryAlignment = 4096;
    private const int ChunkBytes = 256 << 10;

    private readonly SafeFileHandle _handle;
    private readonly byte[] _buffer = GC.AllocateUninitializedArray<byte>(ChunkBytes + MemoryAlignment, pinned: true);

    private DirectWriter(SafeFileHandle handle) => _handle = handle;

    /// <returns>Null if the system or the file system has no direct writes.</returns>
    public static DirectWriter? TryStart(SafeFileHandle handle)
    {
        int? directFlag = RuntimeInformation.ProcessArchitecture switch // O_DIRECT
        {
            Architecture.X64 => 0x4000,
            Architecture.Arm64 => 0x1_0000,
            _ => null,
        };
        var isStarted = OperatingSystem.IsLinux() && directFlag is { } flag && Control(handle, SetFlags, flag) == 0;
        return isStarted ? new DirectWriter(handle) : null;
    }

    /// <returns>
    /// False if not all bytes were written, as on a disk with larger sectors or without space. The file then uses the
    /// page cache again, and an ordinary write reports a lasting error.
    /// </returns>
    public bool TryWrite(long position, ReadOnlySpan<byte> sectors)
    {
        var alignedStart = (int)(-Marshal.UnsafeAddrOfPinnedArrayElement(_buffer, 0) & (MemoryAlignment - 1));
        var aligned = _buffer.AsSpan(alignedStart, ChunkBytes);
        for (var start = 0; start < sectors.Length; start += ChunkBytes)
        {
            var chunk = sectors[start..Math.Min(sectors.Length, start + ChunkBytes)];
            chunk.CopyTo(aligned);
            if (Write(_handle, aligned, chunk.Length, position + start) != chunk.Length)
            {
                // Clearing a flag of an open descriptor cannot fail.
                _ = Control(_handle, SetFlags, 0);
                return false;
            }
        }

        return true;
    }

    [LibraryImport("libc", EntryPoint = "fcntl")]
    private static partial int Control(SafeFileHandle descriptor, int command, int argument);

    [LibraryImport("libc", EntryPoint = "pwrite")]
    private static partial nint Write(SafeFileHandle descriptor, ReadOnlySpan<byte> bytes, nint count, long position);
}
