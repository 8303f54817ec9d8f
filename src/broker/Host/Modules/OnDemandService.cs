using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging;
using Milena.Host.Services;
using Milena.Metadata.Configs;
using Milena.Model;
using Milena.Platform;

namespace Milena.Host.Modules;

/// <summary>
/// Binds a port at the node's start, and loads its server at the first connection, or once its <see cref="WorkTopic"/>
/// exists and is not being restored.
/// </summary>
/// <remarks>
/// Connections wait until the server is loaded. If a load after startup runs out of a resource, such as file
/// descriptors or threads, it is retried, and so it is while <see cref="FindConflictAsync"/> finds something. On any
/// other failure, the port closes, the readiness probe shows a warning, and the node keeps running.
/// Members that run before <see cref="StartServerAsync"/> must not use the server's types, because that loads their
/// assemblies.
/// </remarks>
public abstract partial class OnDemandService(NodeContext node, ServicePort port)
    : INodeService, IServiceEndpoint, IHealthCheck
{
    /// <summary>One thread for loading, one for the web server's timer, and the first two service threads.</summary>
    private const int ThreadsNeededToLoad = 4;

    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan ConflictCheckInterval = TimeSpan.FromMinutes(1);

    /// <summary>Bounds the wait for a connection on systems where closing the socket does not end it.</summary>
    private static readonly TimeSpan SelectTimeout = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private readonly ProgramFiles _programFiles = ProgramFiles.OfProcess();
    private readonly TaskCompletionSource _ending = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile ListeningSockets? _sockets;
    private volatile Task? _loading;
    private volatile string? _failure;
    private string? _conflict;

    /// <summary>A conflict that was found after the server had loaded.</summary>
    private volatile string? _lateConflict;

    /// <summary>Whether <see cref="StartServerAsync"/> was called, so that there may be something to stop.</summary>
    private volatile bool _hasServer;

    public abstract string Name { get; }

    public ServicePort Port => port;

    public Uri? Address { get; protected set; }

    /// <summary>Empty until the server is loaded.</summary>
    public virtual IEnumerable<string> Routes => [];

    public virtual string? WorkTopic => null;

    public virtual TimeSpan DrainTimeout => TimeSpan.FromSeconds(10);

    public virtual TimeSpan StopTimeout => TimeSpan.FromSeconds(30);

    /// <summary>Null unless the server has failed to load.</summary>
    internal string? Warning => _failure is { } failure ? $"The {port.Noun} failed to load: {failure}" : null;

    protected NodeContext Node => node;

    /// <summary>
    /// True to load the server at startup, because its settings give it work or only the server can validate them.
    /// </summary>
    protected virtual bool LoadsAtStart => false;

    protected virtual string Scheme => node.Http.Security?.Tls is null ? Uri.UriSchemeHttp : Uri.UriSchemeHttps;

    /// <summary>Whether the server must load although no client has connected. Read at each metadata change.</summary>
    protected virtual bool HasWork =>
        WorkTopic is { } topic && node.Cluster.MayHaveTopic(topic) && !IsRestoring(topic);

    private bool IsEnding => _ending.Task.IsCompleted;

    private bool HasWatchEnded => _loading is not null || _sockets is null;

    public virtual async Task StartAsync(CancellationToken stopping)
    {
        _sockets = node.PortOf(port).Bind();
        if (_sockets is null)
        {
            return;
        }

        Address = new Uri($"{Scheme}://{_sockets.EndPoint}");
        // A node without a broker loads at once: it exists only for its services, and is not notified of new topics.
        if (node.OwnBroker is not { } broker || LoadsAtStart || HasWork)
        {
            var loading = LoadAtStartAsync();
            _loading = loading;
            if (!await loading)
            {
                _loading = null;
                _ = LoadAsync();
            }

            return;
        }

        _ = SupervisedLoop.Restarts((error, pause) => NotWatching(node.Log, port.Noun, pause, error))
            .StartThread("milena.port", WatchPort, CancellationToken.None);
        broker.Metadata.Observe(_ => LoadIfServerHasWork());
        LoadIfServerHasWork();
    }

    /// <summary>Loads the server of a started service, unless its port is off or the node stops.</summary>
    /// <returns>Completes also if loading fails.</returns>
    public Task LoadAsync()
    {
        lock (_gate)
        {
            if (_sockets is null)
            {
                return Task.CompletedTask;
            }

            _loading ??= SupervisedLoop.Ends(OnLoadFailed).Start(LoadWhenPossibleAsync, CancellationToken.None);
            return _loading;
        }
    }

    public Task<IReadOnlyList<string>> FindWarningsAsync(TimeSpan timeout, CancellationToken cancellation)
    {
        IReadOnlyList<string> warnings = Warning is { } warning ? [warning] : [];
        return Task.FromResult(warnings);
    }

    /// <summary>Lists the problems of a server that runs. It must be quick, and must not load the server.</summary>
    public virtual IEnumerable<ServiceWarning> ListServerWarnings()
    {
        if (_lateConflict is not { } conflict)
        {
            return [];
        }

        var problem = $"The {port.Noun} runs beside another product, so work may be done twice or out of order.";
        return [new ServiceWarning($"{Name} conflict", problem, conflict)];
    }

    public Task DrainAsync() => ShutDownAsync(DrainServerAsync);

    public Task StopAsync() => ShutDownAsync(StopServerAsync);

    public Task KillAsync() => ShutDownAsync(KillServerAsync);

    public virtual Task AbortAsync() => Task.CompletedTask;

    /// <summary>
    /// Starts the server. After a failure for lack of resources, <see cref="StopServerAsync"/> is called, and then this
    /// method again. It is never repeated otherwise.
    /// </summary>
    /// <param name="listen">The endpoint to bind. Binding it takes over the port's existing sockets.</param>
    protected abstract Task StartServerAsync(IPEndPoint listen);

    /// <summary>Called before the server loads, and then periodically while it runs.</summary>
    /// <param name="known">The result of the previous call, which stands if nothing can be learned now.</param>
    /// <returns>Why the server must not run, although it could; null if it may.</returns>
    protected virtual Task<string?> FindConflictAsync(string? known) => Task.FromResult<string?>(null);

    protected virtual Task DrainServerAsync() => Task.CompletedTask;

    /// <summary>Called only after <see cref="StartServerAsync"/>, also when that failed halfway.</summary>
    protected virtual Task StopServerAsync() => Task.CompletedTask;

    protected virtual Task KillServerAsync() => StopServerAsync();

    /// <summary>
    /// Waits for the first connection without accepting it, so that the server can accept it later. This blocks a
    /// thread, because .NET has no asynchronous way to do so.
    /// </summary>
    private void WatchPort()
    {
        while (_loading is null && _sockets is { } sockets)
        {
            List<Socket> readable = [.. sockets.All];
            try
            {
                Socket.Select(readable, checkWrite: null, checkError: null, SelectTimeout);
            }
            catch (Exception e) when (e is SocketException or ObjectDisposedException && HasWatchEnded)
            {
                // The node or the server has closed the port.
                return;
            }

            if (readable.Count > 0)
            {
                _ = LoadAsync();
            }
        }
    }

    private bool IsRestoring(string topic) =>
        node.OwnBroker is { } broker && RestoringTopics.IsRestoring(broker.Metadata.Current, topic);

    private void LoadIfServerHasWork()
    {
        if (_loading is null && HasWork)
        {
            _ = LoadAsync();
        }
    }

    /// <returns>False if the server must wait for the end of a conflict.</returns>
    private async Task<bool> LoadAtStartAsync()
    {
        _conflict = await FindConflictAsync(known: null);
        if (_conflict is not null)
        {
            return false;
        }

        await StartServerOnBoundPortAsync();
        return true;
    }

    private async Task LoadWhenPossibleAsync()
    {
        while (!IsEnding)
        {
            // Check the resources before loading. .NET caches some first-use failures, which no retry could then fix.
            var shortage = FindShortage();
            shortage ??= await TryLoadAsync();
            if (shortage is null)
            {
                _failure = null;
                return;
            }

            if (shortage != _failure)
            {
                LogPostponement(shortage);
            }

            _failure = shortage;
            await Task.Delay(RetryInterval);
        }
    }

    private void LogPostponement(string reason)
    {
        if (reason == _conflict)
        {
            LoadRefused(node.Log, port.Noun, reason);
        }
        else
        {
            LoadPostponed(node.Log, port.Noun, reason);
        }
    }

    private static string? FindShortage()
    {
        if (!DescriptorReserve.TryRestore(DescriptorReserve.Full))
        {
            return "File descriptors are short.";
        }

        if (!OwnThreads.CanStart(ThreadsNeededToLoad))
        {
            return "Threads are short: see ulimit -u, or the pids limit of the container.";
        }

        return null;
    }

    /// <returns>The conflict or the lack of a resource that prevents the load; null if the server runs.</returns>
    private async Task<string?> TryLoadAsync()
    {
        try
        {
            if (_hasServer)
            {
                await UndoFailedLoadAsync();
            }

            // The search loads assemblies too, so it is left out where the load is going to fail.
            if (!_programFiles.AreReplaced())
            {
                _conflict = await OwnThreads.Run(() => FindConflictAsync(_conflict)).Unwrap();
                if (_conflict is not null)
                {
                    return _conflict;
                }
            }

            // Loading runs for a long time without yielding. Use a dedicated thread, because the broker needs the pool.
            await OwnThreads.Run(StartServerOnBoundPortAsync).Unwrap();
            return null;
        }
        catch (Exception error) when (error.IsShortage())
        {
            return error.GetBaseException().Message;
        }
    }

    private async Task UndoFailedLoadAsync()
    {
        var address = Address;
        await StopServerAsync();
        _sockets = _sockets!.BindAgain();
        Address = address;
        _hasServer = false;
    }

    private void OnLoadFailed(Exception error)
    {
        Address = null;
        _failure = error.Message;
        NotLoaded(node.Log, port.Noun, error);
    }

    private async Task StartServerOnBoundPortAsync()
    {
        var ready = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _hasServer = true;
        try
        {
            // Assemblies of two builds in one process could fail at any later call.
            _programFiles.ThrowIfReplaced();
            await StartServerAsync(new BoundEndPoint(_sockets!, ready.Task));
        }
        catch
        {
            _sockets!.Dispose();
            throw;
        }
        finally
        {
            ready.SetResult();
        }

        _ = SupervisedLoop.Restarts((error, _) => ConflictUnknown(node.Log, port.Noun, error))
            .Start(WatchForConflictAsync, CancellationToken.None);
    }

    /// <summary>The server keeps running, because only the operator knows which of the two must stop.</summary>
    private async Task WatchForConflictAsync()
    {
        while (true)
        {
            await _ending.Task.WaitAsync(ConflictCheckInterval, node.Time)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (IsEnding)
            {
                return;
            }

            _lateConflict = await FindConflictAsync(_lateConflict);
        }
    }

    private async Task ShutDownAsync(Func<Task> endServer)
    {
        lock (_gate)
        {
            _ending.TrySetResult();
            _loading ??= Task.CompletedTask;
        }

        // Ignore a load failure here: StartAsync has already thrown it.
        await _loading.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (_hasServer)
        {
            await endServer();
            return;
        }

        Address = null;
        Interlocked.Exchange(ref _sockets, null)?.Dispose();
    }

    [LoggerMessage(Level = LogLevel.Warning, Message = "This node loads the {Api} when a shortage has ended: {Reason}")]
    private static partial void LoadPostponed(ILogger log, string api, string reason);

    [LoggerMessage(Level = LogLevel.Warning, Message = "This node does not load the {Api} yet: {Reason}")]
    private static partial void LoadRefused(ILogger log, string api, string reason);

    [LoggerMessage(Level = LogLevel.Debug, Message = "The {Api} cannot be checked for a conflict")]
    private static partial void ConflictUnknown(ILogger log, string api, Exception cause);

    [LoggerMessage(
        Level = LogLevel.Error, Message = "The {Api} failed to load. This node runs without it until its next start")]
    private static partial void NotLoaded(ILogger log, string api, Exception cause);

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "The {Api} cannot wait for its first connection, and tries again in {Pause}")]
    private static partial void NotWatching(ILogger log, string api, TimeSpan pause, Exception cause);
}
