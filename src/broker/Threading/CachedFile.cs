using System.Reflection;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Milena.Threading;

/// <summary>
/// Reads a file from the page cache only, and never waits for the disk. Reads nothing on systems that cannot do this.
/// </summary>
public static unsafe partial class CachedFile
{
    /// <summary>The flag RWF_NOWAIT of preadv2.</summary>
    private const int NoWait = 8;

    private const int WouldBlock = 11; // EAGAIN

    /// <summary>The kernel reads ahead in blocks of this size, and evicts in larger ones.</summary>
    private const int ReadAheadBlockBytes = 128 * 1024;

    private static readonly bool IsAvailable = HasPreadv2();

    /// <returns>
    /// Bytes read. Fewer than requested, perhaps 0, if the rest is not cached or is past the file's end.
    /// </returns>
    public static int Read(SafeFileHandle file, long position, Span<byte> destination) =>
        Read(file, position, destination, out _);

    /// <inheritdoc cref="Read(SafeFileHandle, long, Span{byte})"/>
    /// <param name="needsDisk">The first byte is known not to be cached. Some file systems cannot tell.</param>
    public static int Read(SafeFileHandle file, long position, Span<byte> destination, out bool needsDisk)
    {
        needsDisk = false;
        if (!IsAvailable)
        {
            return 0;
        }

        fixed (byte* bytes = destination)
        {
            var vector = new Vector { Base = bytes, Length = (nuint)destination.Length };
            var read = Read(file, &vector, 1, position, NoWait);
            needsDisk = read < 0 && Marshal.GetLastPInvokeError() == WouldBlock;
            return (int)Math.Max(0, read);
        }
    }

    /// <summary>Estimates whether a range is in the page cache, by probing one byte of each block.</summary>
    public static bool IsRangeCached(SafeFileHandle file, long position, int length)
    {
        Span<byte> probe = stackalloc byte[1];
        for (var offset = 0; offset < length; offset += ReadAheadBlockBytes)
        {
            if (Read(file, position + offset, probe) == 0)
            {
                return false;
            }
        }

        return Read(file, position + length - 1, probe) > 0;
    }

    private static bool HasPreadv2()
    {
        if (!OperatingSystem.IsLinux() || !Environment.Is64BitProcess)
        {
            return false;
        }

        return NativeLibrary.TryLoad("libc", Assembly.GetExecutingAssembly(), searchPath: null, out var library)
            && NativeLibrary.TryGetExport(library, "preadv2", out _);
    }

    /// <summary>The <c>struct iovec</c> of Linux.</summary>
    private struct Vector
    {
        public byte* Base;
        public nuint Length;
    }

    [LibraryImport("libc", EntryPoint = "preadv2", SetLastError = true)]
    private static partial nint Read(SafeFileHandle file, Vector* vectors, int count, long position, int flags);
}
