using System.Runtime.InteropServices;

namespace Milena.Bench.Raw;

/// <summary>Waits for any of many sockets, with epoll. Sockets are known by their file descriptors.</summary>
internal sealed class Poller : IDisposable
{
    private const int MaxEvents = 256;
    private const int CloseOnExec = 0x80000;
    private const int Add = 1;
    private const int Modify = 3;
    private const int Readable = 1;
    private const int Writable = 4;

    // An epoll_event is 32 bits of flags and 64 bits of data. Only x64 has no padding between them.
    private static readonly int DataAt = RuntimeInformation.ProcessArchitecture == Architecture.X64 ? 1 : 2;
    private static readonly int IntsPerEvent = DataAt + 2;

    private readonly int _descriptor = Libc.CheckResult(Libc.EpollCreate(CloseOnExec), "epoll_create1");
    private readonly int[] _events = new int[MaxEvents * IntsPerEvent];
    private readonly int[] _ready = new int[MaxEvents];

    public void WatchReads(int socket) => SetEvents(Add, socket, Readable);

    public void WatchWrites(int socket, bool isWatched) =>
        SetEvents(Modify, socket, isWatched ? Readable | Writable : Readable);

    /// <returns>The sockets that are ready; valid until the next call.</returns>
    public ReadOnlySpan<int> WaitForSockets(int timeoutMs)
    {
        var count = Libc.CheckResult(Libc.EpollWait(_descriptor, ref _events[0], MaxEvents, timeoutMs), "epoll_wait");
        for (var index = 0; index < count; index++)
        {
            _ready[index] = _events[(index * IntsPerEvent) + DataAt];
        }

        return _ready.AsSpan(0, count);
    }

    public void Dispose() => Libc.CheckResult(Libc.Close(_descriptor), "close");

    private void SetEvents(int operation, int socket, int events)
    {
        Span<int> watched = [events, 0, 0, 0];
        watched[DataAt] = socket;
        Libc.CheckResult(Libc.EpollControl(_descriptor, operation, socket, ref watched[0]), "epoll_ctl");
    }
}
