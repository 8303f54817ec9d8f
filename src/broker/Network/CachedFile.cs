using System.Reflection;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Milena.Network;

/// <summary>Reads what the system holds of a file in memory, and never waits for the disk. On systems that do not tell what is in memory, it reads nothing.</summary>
internal static unsafe partial class CachedFile
{
    /// <summary>The flag RWF_NOWAIT of preadv2.</summary>
    private const int NoWait = 8;

    /// <summary>The system reads ahead in stretches of this size, and drops what is old in larger ones.</summary>
    private const int StretchBytes = 128 * 1024;

    private static readonly bool IsAvailable = LinuxSocket.IsAvailable
        && NativeLibrary.TryLoad("libc", Assembly.GetExecutingAssembly(), null, out var library) && NativeLibrary.TryGetExport(library, "preadv2", out _);

    /// <returns>Bytes read; fewer than asked, and perhaps 0, where the rest is on the disk alone or behind the file's end.</returns>
    public static int Read(SafeFileHandle file, long position, Span<byte> destination)
    {
        if (!IsAvailable)
        {
            return 0;
        }

        fixed (byte* bytes = destination)
        {
            var vector = new Vector { Base = bytes, Length = (nuint)destination.Length };
            return (int)Math.Max(0, Read(file, &vector, 1, position, NoWait));
        }
    }

    /// <summary>Whether a stretch can be sent without waiting, as far as a byte of each part tells.</summary>
    public static bool Holds(SafeFileHandle file, long position, int length)
    {
        Span<byte> one = stackalloc byte[1];
        for (var offset = 0; offset < length; offset += StretchBytes)
        {
            if (Read(file, position + offset, one) == 0)
            {
                return false;
            }
        }

        return Read(file, position + length - 1, one) > 0;
    }

    private struct Vector
    {
        public byte* Base;
        public nuint Length;
    }

    [LibraryImport("libc", EntryPoint = "preadv2")]
    private static partial nint Read(SafeFileHandle file, Vector* vectors, int count, long position, int flags);
}
