using Milena.Security;

namespace Milena.Http;

/// <summary>Keeps what is made for each user and the address that it asks from, such as a client with its rights, as long as requests use it and for some minutes longer.</summary>
/// <param name="create">Quick, and without calls back to this object.</param>
public sealed class PerRequester<T>(Func<Requester, T> create, TimeProvider time) : IAsyncDisposable
    where T : class, IAsyncDisposable
{
    private static readonly TimeSpan MaxIdle = TimeSpan.FromMinutes(5);

    /// <summary>One account may be used from thousands of addresses, and each that is kept has connections to all brokers.</summary>
    private static readonly TimeSpan MaxIdleAmongMany = TimeSpan.FromSeconds(5);

    private const int Many = 100;

    private readonly Lock _gate = new();
    private readonly Dictionary<Requester, Kept> _kept = [];
    private bool _isDisposed;

    /// <returns>To be disposed when it is needed no longer.</returns>
    /// <exception cref="ObjectDisposedException">The service ends.</exception>
    public Share Rent(Requester requester)
    {
        lock (_gate)
        {
            ObjectDisposedException.ThrowIf(_isDisposed, this);
            if (!_kept.TryGetValue(requester, out var kept))
            {
                _kept[requester] = kept = new Kept(create(requester));
            }

            kept.Uses++;
            kept.Expiry?.Dispose();
            kept.Expiry = null;
            return new Share(this, requester, kept);
        }
    }

    /// <summary>Ends all of them, also those in use.</summary>
    public async ValueTask DisposeAsync()
    {
        List<Kept> all;
        lock (_gate)
        {
            _isDisposed = true;
            all = [.. _kept.Values];
            _kept.Clear();
            all.ForEach(kept => kept.Expiry?.Dispose());
        }

        foreach (var kept in all)
        {
            await kept.Value.DisposeAsync();
        }
    }

    private void Return(Requester requester, Kept kept)
    {
        lock (_gate)
        {
            if (--kept.Uses == 0 && !_isDisposed)
            {
                kept.Expiry = time.CreateTimer(_ => Expire(requester, kept), null, _kept.Count > Many ? MaxIdleAmongMany : MaxIdle, Timeout.InfiniteTimeSpan);
            }
        }
    }

    private void Expire(Requester requester, Kept kept)
    {
        lock (_gate)
        {
            // It may have been asked for at the last moment.
            if (kept.Uses > 0 || kept.Expiry is null || _isDisposed)
            {
                return;
            }

            kept.Expiry.Dispose();
            _kept.Remove(requester);
        }

        _ = Task.Run(async () => await kept.Value.DisposeAsync());
    }

    public sealed class Share : IDisposable
    {
        private readonly PerRequester<T> _owner;
        private readonly Requester _requester;
        private readonly Kept _kept;
        private bool _isReturned;

        internal Share(PerRequester<T> owner, Requester requester, Kept kept) => (_owner, _requester, _kept) = (owner, requester, kept);

        public T Value => _kept.Value;

        public void Dispose()
        {
            if (!Interlocked.Exchange(ref _isReturned, true))
            {
                _owner.Return(_requester, _kept);
            }
        }
    }

    internal sealed class Kept(T value)
    {
        public T Value => value;

        public int Uses { get; set; }

        /// <summary>Null while it is in use.</summary>
        public ITimer? Expiry { get; set; }
    }
}
