using System.Threading.Tasks.Sources;

namespace Milena.Threading;

/// <summary>Tells one reader and one writer of a non-blocking socket when another attempt may succeed.</summary>
/// <remarks>An event that comes before the wait is kept. A wait may also end without cause.</remarks>
internal sealed class SocketWatch : IThreadPoolWorkItem, IDisposable
{
    private readonly Action _unregister;
    private readonly Signal _readable = new();
    private readonly Signal _writable = new();
    private uint _events;
    private volatile bool _hasEnded;

    internal SocketWatch(Action unregister) => _unregister = unregister;

    /// <summary>
    /// No more bytes will arrive. The end has no event of its own if it came with the last bytes, so read without
    /// waiting.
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

        // The waiter uses the socket next, so events up to here need no wait of their own.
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
