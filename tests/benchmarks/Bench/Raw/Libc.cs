using System.Runtime.InteropServices;

namespace Milena.Bench.Raw;

/// <summary>
/// Linux's system calls. .NET's asynchronous sockets would add threads, which take cores from the broker.
/// </summary>
internal static class Libc
{
    public const int DontWait = 0x40;
    public const int MoreFollows = 0x8000;
    public const int DontNeed = 4;

    private const string Library = "libc";
    private const int Interrupted = 4;
    private const int WouldBlock = 11;

    /// <summary>Whether the last call failed with a transient error (EINTR or EAGAIN).</summary>
    public static bool CanRetry => Marshal.GetLastPInvokeError() is Interrupted or WouldBlock;

    /// <returns>The call's result, or 0 if the call has to be repeated.</returns>
    /// <exception cref="IOException">The call has failed.</exception>
    public static int CheckResult(nint result, string call)
    {
        if (result < 0 && !CanRetry)
        {
            throw new IOException($"{call} failed: {Marshal.GetLastPInvokeErrorMessage()}.");
        }

        return (int)Math.Max(result, 0);
    }

    [DllImport(Library, EntryPoint = "epoll_create1", SetLastError = true)]
    public static extern int EpollCreate(int flags);

    [DllImport(Library, EntryPoint = "epoll_ctl", SetLastError = true)]
    public static extern int EpollControl(int poller, int operation, int socket, ref int watched);

    [DllImport(Library, EntryPoint = "epoll_wait", SetLastError = true)]
    public static extern int EpollWait(int poller, ref int events, int maxEvents, int timeoutMs);

    [DllImport(Library, EntryPoint = "send", SetLastError = true)]
    public static extern nint Send(int socket, in byte bytes, nint length, int flags);

    [DllImport(Library, EntryPoint = "recv", SetLastError = true)]
    public static extern nint Receive(int socket, ref byte bytes, nint length, int flags);

    [DllImport(Library, EntryPoint = "sendfile", SetLastError = true)]
    public static extern nint SendFile(int socket, SafeHandle file, ref long position, nint length);

    [DllImport(Library, EntryPoint = "fdatasync", SetLastError = true)]
    public static extern int SyncData(SafeHandle file);

    /// <returns>The error's number, or 0.</returns>
    [DllImport(Library, EntryPoint = "posix_fadvise")]
    public static extern int AdviseFile(SafeHandle file, long position, long length, int advice);

    [DllImport(Library, EntryPoint = "close", SetLastError = true)]
    public static extern int Close(int descriptor);
}
