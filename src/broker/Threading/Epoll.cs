using System.Net.Sockets;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Milena.Threading;

/// <summary>
/// An edge-triggered epoll(7) instance that lives as long as the process. One thread at a time waits on it.
/// </summary>
internal sealed partial class Epoll
{
    public const uint Readable = 0x1; // EPOLLIN
    public const uint Writable = 0x4; // EPOLLOUT

    /// <summary>EPOLLERR, EPOLLHUP and EPOLLRDHUP.</summary>
    public const uint Ended = 0x8 | 0x10 | 0x2000;

    private const uint EdgeTriggered = 0x8000_0000; // EPOLLET
    private const int CloseOnExec = 0x8_0000; // O_CLOEXEC
    private const int AddOperation = 1; // EPOLL_CTL_ADD
    private const int Interrupted = 4; // EINTR
    private const int MaxEvents = 256;

    /// <summary>
    /// <c>struct epoll_event</c> has 4 bytes of flags first and 8 bytes of data last. It is packed only on x64.
    /// </summary>
    private static readonly int EventBytes = RuntimeInformation.ProcessArchitecture == Architecture.X64 ? 12 : 16;

    private readonly SafeFileHandle _instance = WrapDescriptor(Create(CloseOnExec));

    /// <summary>
    /// The eventfd for <see cref="Wake"/>. It need not be read: each write raises a new edge-triggered event, and the
    /// 64-bit counter will not overflow.
    /// </summary>
    private readonly SafeFileHandle _wakeCounter = WrapDescriptor(CreateCounter(0, CloseOnExec));
    private readonly byte[] _events = GC.AllocateArray<byte>(MaxEvents * EventBytes, pinned: true);

    public Epoll() => Add(_wakeCounter, id: 0, Readable);

    public static bool IsSupported { get; } =
        OperatingSystem.IsLinux() && RuntimeInformation.ProcessArchitecture is Architecture.X64 or Architecture.Arm64;

    /// <summary>Watches a descriptor until it is closed.</summary>
    public void Add(SafeHandle descriptor, long id, uint events = Readable | Writable | Ended)
    {
        Span<byte> entry = stackalloc byte[EventBytes];
        MemoryMarshal.Write(entry, events | EdgeTriggered);
        MemoryMarshal.Write(entry[^sizeof(long)..], id);
        ThrowIfFailed(Control(_instance, AddOperation, descriptor, entry));
    }

    /// <summary>Ends the current or next wait with an event of id 0.</summary>
    public void Wake() => ThrowIfFailed(AddToCounter(_wakeCounter, 1));

    /// <returns>The number of events, which may be 0.</returns>
    public int Wait(bool blocks)
    {
        var timeoutMs = blocks ? Timeout.Infinite : 0;
        var count = WaitForEvents(_instance, _events, MaxEvents, timeoutMs);
        if (count < 0 && Marshal.GetLastPInvokeError() == Interrupted)
        {
            return 0;
        }

        return ThrowIfFailed(count);
    }

    public (long Id, uint Events) GetEvent(int index)
    {
        var entry = _events.AsSpan(index * EventBytes, EventBytes);
        return (MemoryMarshal.Read<long>(entry[^sizeof(long)..]), MemoryMarshal.Read<uint>(entry));
    }

    private static SafeFileHandle WrapDescriptor(int descriptor) => new(ThrowIfFailed(descriptor), ownsHandle: true);

    private static int ThrowIfFailed(int result)
    {
        if (result < 0)
        {
            throw new SocketException(
                (int)SocketError.SocketError, $"epoll failed: {Marshal.GetLastPInvokeErrorMessage()}");
        }

        return result;
    }

    [LibraryImport("libc", EntryPoint = "epoll_create1", SetLastError = true)]
    private static partial int Create(int flags);

    [LibraryImport("libc", EntryPoint = "epoll_ctl", SetLastError = true)]
    private static partial int Control(
        SafeHandle instance, int operation, SafeHandle descriptor, ReadOnlySpan<byte> entry);

    [LibraryImport("libc", EntryPoint = "epoll_wait", SetLastError = true)]
    private static partial int WaitForEvents(SafeHandle instance, Span<byte> events, int maxEvents, int timeoutMs);

    [LibraryImport("libc", EntryPoint = "eventfd", SetLastError = true)]
    private static partial int CreateCounter(uint value, int flags);

    [LibraryImport("libc", EntryPoint = "eventfd_write", SetLastError = true)]
    private static partial int AddToCounter(SafeHandle counter, ulong value);
}
