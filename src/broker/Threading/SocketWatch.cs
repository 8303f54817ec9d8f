using System.Threading.Tasks.Sources;

namespace Milena.Threading;

/// <summary>Tells one reader and one writer of a non-blocking socket when another attempt may succeed.</summary>
/// <remarks>An event that arrives before the wait starts is not lost. Spurious wake-ups are possible.</remarks>
internal sealed class SocketWatch : IThreadPoolWorkItem, IDisposable
{
    private readonly Action _unregister;
    private readonly Signal _readable = new();
    private readonly Signal _writable = new();
    private uint _events;
    private volatile bool _hasEnded;

    internal SocketWatch(Action unregister) => _unregister = unregister;

    /// <summary>
    /// Whether the connection has ended. If so, read without waiting: an end that arrived together with the last bytes
    /// raises no separate event.
    /// </summary>
    public bool HasEnded => _hasEnded;

    public ValueTask WhenReadableAsync() => _readable.WaitAsync();

    public ValueTask WhenWritableAsync() => _writable.WaitAsync();

    /// <summary>Ends the waits. Call it after closing the socket.</summary>
    public void Dispose()
    {
        _unregister();
        NotifyWaiters(Epoll.Ended);
    }

    void IThreadPoolWorkItem.Execute() => NotifyWaiters(Interlocked.Exchange(ref _events, 0));

    internal void AddEvents(uint events) => Interlocked.Or(ref _events, events);

    private void NotifyWaiters(uint events)
    {
        if ((events & Epoll.Ended) != 0)
        {
            _hasEnded = true;
        }

        if ((events & (Epoll.Writable | Epoll.Ended)) != 0)
        {
            _writable.Set();
        }

        if ((events & (Epoll.Readable | Epoll.Ended)) != 0)
        {
            _readable.Set();
        }
    }

    /// <summary>An auto-reset event for one waiter, without allocations.</summary>
    private sealed class Signal : IValueTaskSource
    {
        private ManualResetValueTaskSourceCore<bool> _core;
        private State _state;

        private enum State { Clear, Set, Awaited }

        public void Set()
        {
            var previousState = Interlocked.Exchange(ref _state, State.Set);
            if (previousState == State.Awaited)
            {
                _core.SetResult(true);
            }
        }

        public ValueTask WaitAsync()
        {
            var previousState = Interlocked.CompareExchange(ref _state, State.Awaited, State.Clear);
            if (previousState == State.Clear)
            {
                return new ValueTask(this, _core.Version);
            }

            Interlocked.Exchange(ref _state, State.Clear);
            return ValueTask.CompletedTask;
        }

        // Clear the signal: the waiter is about to use the socket, which covers all events raised so far.
        public void GetResult(short token)
        {
            _core.GetResult(token);
            _core.Reset();
            Interlocked.Exchange(ref _state, State.Clear);
        }

        public ValueTaskSourceStatus GetStatus(short token) => _core.GetStatus(token);

        public void OnCompleted(
            Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
            _core.OnCompleted(continuation, state, token, flags);
    }
}
