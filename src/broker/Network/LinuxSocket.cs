using System.Net.Sockets;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Milena.Network;

/// <summary>The result of an attempt to send a range of a file.</summary>
internal enum SendFileResult
{
    /// <summary>Some bytes were sent, perhaps not all.</summary>
    Sent,

    /// <summary>The file ends before the range begins.</summary>
    EndOfFile,

    /// <summary>The socket's send buffer is full.</summary>
    WouldBlock,

    /// <summary>
    /// sendfile failed. The caller falls back to plain reads and sends, which report the error unless only sendfile is
    /// unsupported for this file.
    /// </summary>
    Refused,
}

/// <summary>
/// Socket calls that .NET lacks, or offers only with a task and a file stream per call. None of them blocks on the
/// client.
/// </summary>
/// <remarks>Only for 64-bit Linux, where the C library's file offsets are 64 bits wide.</remarks>
internal static partial class LinuxSocket
{
    // The errno values EINTR and EAGAIN.
    private const int Interrupted = 4;
    private const int WouldBlock = 11;

    /// <summary>The socket option TCP_CORK.</summary>
    public const int CorkOption = 3;

    /// <summary>Sends as much of a file range as the socket accepts now.</summary>
    /// <param name="sent">The number of bytes that the socket accepted.</param>
    public static SendFileResult SendFile(
        SafeSocketHandle socket, SafeFileHandle file, long position, int length, out int sent)
    {
        while (true)
        {
            var result = SendFile(socket, file, ref position, (nuint)length);
            sent = (int)Math.Max(0, result);
            if (result >= 0)
            {
                return result == 0 ? SendFileResult.EndOfFile : SendFileResult.Sent;
            }

            var error = Marshal.GetLastPInvokeError();
            if (error != Interrupted)
            {
                return error == WouldBlock ? SendFileResult.WouldBlock : SendFileResult.Refused;
            }
        }
    }

    [LibraryImport("libc", EntryPoint = "sendfile", SetLastError = true)]
    private static partial nint SendFile(SafeSocketHandle socket, SafeFileHandle file, ref long position, nuint length);
}
