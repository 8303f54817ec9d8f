using Milena.Http;
using Milena.Security;

namespace Milena.WebConsole.Hosting;

/// <summary>The clusters that the console shows. Pages may be requested before the local cluster is ready.</summary>
internal sealed class ConsoleCluster : IAsyncDisposable
{
    private readonly CancellationTokenSource _closing = new();
    private readonly TaskCompletionSource _opened = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Dictionary<OtherCluster, Lazy<UserClusterSession>> _withoutLogins;
    private volatile UserClusterSession? _common;
    private volatile PerRequester<UserClusterSession>? _users;

    public ConsoleCluster(IReadOnlyList<OtherCluster> others)
    {
        Closing = _closing.Token;
        Others = others;
        _withoutLogins = others.Where(other => !other.NeedsLogin)
            .ToDictionary(
                other => other,
                other =>
                    new Lazy<UserClusterSession>(() => new UserClusterSession(other.Connect(null), ownsClient: true)));
    }

    public IReadOnlyList<OtherCluster> Others { get; }

    public bool IsOpen => _opened.Task.IsCompleted;

    /// <summary>Completes when <see cref="IsOpen"/> becomes true.</summary>
    public Task Opened => _opened.Task;

    /// <summary>
    /// Cancelled when the node stops. Open pages then make no more requests, and are not rendered again.
    /// </summary>
    public CancellationToken Closing { get; }

    /// <summary>The session that all users share; null if each user has a separate one.</summary>
    public UserClusterSession? Common
    {
        get
        {
            if (!IsOpen)
            {
                throw new InvalidOperationException("The node is still starting.");
            }

            return _common;
        }
    }

    public void Open(ClusterClients clients)
    {
        _common = new UserClusterSession(clients, ownsClient: false);
        _opened.TrySetResult();
    }

    public void Open(Func<Requester, ClusterClients> connect)
    {
        _users = new PerRequester<UserClusterSession>(
            user => new UserClusterSession(connect(user), ownsClient: true), TimeProvider.System);
        _opened.TrySetResult();
    }

    /// <summary>Rents a user's session. Use it only if <see cref="Common"/> is null.</summary>
    public PerRequester<UserClusterSession>.Share Rent(Requester user) => _users!.Rent(user);

    /// <summary>Returns the shared session of an additional cluster that requires no login.</summary>
    public UserClusterSession ViewOf(OtherCluster other) => _withoutLogins[other].Value;

    public void Close() => _closing.Cancel();

    public async ValueTask DisposeAsync()
    {
        _closing.Dispose();
        if (_common is { } common)
        {
            await common.DisposeAsync();
        }

        if (_users is { } users)
        {
            await users.DisposeAsync();
        }

        foreach (var view in _withoutLogins.Values.Where(view => view.IsValueCreated))
        {
            await view.Value.DisposeAsync();
        }
    }
}
