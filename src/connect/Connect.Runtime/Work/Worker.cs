using System.Numerics;
using Akka;
using Akka.Actor;
using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Http;
using Milena.Platform;
using Milena.Schemas;
using Milena.Security;

namespace Milena.Connect.Runtime;

/// <summary>
/// A worker: knows all connectors, and runs its share of them. A standalone worker has no group, and runs all.
/// </summary>
/// <remarks>
/// It costs almost nothing without connectors: it loads plug-ins and joins the group only when that is first needed.
/// </remarks>
internal sealed partial class Worker : IAsyncDisposable
{
    /// <summary>How often a worker without connectors checks whether another worker has created the topics.</summary>
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan RetryBackoff = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan FinalFlushTimeout = TimeSpan.FromSeconds(5);

    /// <summary>How long a starting worker waits for the cluster's packages before it accepts work anyway.</summary>
    private static readonly TimeSpan PackagesTimeout = TimeSpan.FromSeconds(30);

    /// <summary>All jobs of a standalone worker are in one slot.</summary>
    private static readonly int[] OnlySlot = [0];

    private readonly ConnectOptions _options;
    private readonly ILogger _logger;
    private readonly CancellationTokenSource _stopping = new();
    private readonly TaskCompletionSource _opened = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly StatusPublisher _publisher;
    private readonly JobDrops _drops;
    private readonly TaskRates _rates;
    private readonly MilenaClient _client;
    private readonly ActorSystem _system;
    private readonly Lazy<WorkerDependencies> _dependencies;
    private readonly TaskCompletionSource _topicsCreated = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Task _opening = Task.CompletedTask;
    private SlotMember? _member;
    private IActorRef? _actor;
    private Task? _leaving;
    private Task? _packagesOverdue;
    private (string? Reason, int Times) _lastFailure;

    /// <param name="address">The host and port of this worker's REST interface, as shown in statuses.</param>
    public Worker(
        MilenaClient client,
        ISchemaRegistry? schemas,
        ActorSystem system,
        string address,
        ConnectOptions options,
        ILoggerFactory logs,
        TimeProvider time)
    {
        _client = client;
        _system = system;
        _options = options;
        _logger = logs.CreateLogger("Milena.Connect");

        // Throws for an invalid setting, so that the worker fails at its start.
        _ = ExactlyOnce.IsEnabled(options.Settings);
        var providers = new ConfigProviders(options.Settings);
        Store = new ConnectStore(client, options, _logger);
        _publisher = new StatusPublisher(Store, address, time, _logger);
        _drops = new JobDrops(_publisher, Store, time);
        _rates = new TaskRates(_publisher, Store, time);
        _dependencies = new Lazy<WorkerDependencies>(() => new WorkerDependencies(
            client,
            schemas,
            CreatePluginCatalog(),
            Store,
            options.Settings,
            providers.Resolve,
            (connector, task, subject, sentence) => _publisher.SetNote(new JobId(connector, task), subject, sentence),
            _publisher.UseTopic,
            logs,
            time)
        {
            Fence = new TaskFence(client, Store, options.Group),
            OffsetTopic = options.OffsetTopic,
            Failures = new FailureTracker(_publisher, time),
            Drops = _drops,
            Rates = _rates,
            Folders = options.Folders,
            FindOwner = FindOwner,
            Secrets = _publisher.Secrets,
            Committed = Store.NotifyCommitted,
        });
        if (options.Hub is not null)
        {
            Packages = new SharedPackages(client, options.Hub, () => Plugins, _logger);
            PackageChanges = new PackageChanges(Packages, _logger);
        }
    }

    /// <summary>Null without <see cref="ConnectOptions.Hub"/>.</summary>
    public SharedPackages? Packages { get; }

    /// <inheritdoc cref="Packages"/>
    public PackageChanges? PackageChanges { get; }

    public PluginCatalog Plugins => Dependencies.Plugins;

    public ConnectStore Store { get; }

    public WorkerDependencies Dependencies => _dependencies.Value;

    public StatusPublisher Board => _publisher;

    /// <summary>Why the stored statuses may be out of date; null if they are not.</summary>
    /// <param name="sinkGroup">The group that a sink reads with.</param>
    public string? FindUnconfirmedReason(string? sinkGroup = null)
    {
        if (_options.FindCoordinatorProblem(_options.Group) is { } problem)
        {
            return problem;
        }

        return sinkGroup is null ? null : _options.FindCoordinatorProblem(sinkGroup);
    }

    /// <summary>Whether a client may see the texts of a connector's status, which may quote records.</summary>
    public bool ShowsStatusTexts(HttpCaller? caller, ConnectorConfig connector) =>
        caller is null
        || _options.GetUserPermissions is null
        || StatusRedaction.MaySeeTexts(caller, connector, Store.Statuses.ListTopics(connector.Name));

    private bool IsStandalone => _options.OffsetFile is not null;

    /// <summary>Reads the topics once they exist, and joins the group.</summary>
    public void Start()
    {
        Packages?.Start();
        _opening = SupervisedLoop.Restarts(OnFailure)
            .WithBackoff(RetryBackoff, RetryBackoff)
            .Start(OpenStoreAndJoinAsync, _stopping.Token);
    }

    /// <summary>Completes when the topics are read, or it is known that there are none.</summary>
    /// <exception cref="TimeoutException">
    /// That took longer than <see cref="ConnectOptions.RequestTimeout"/>.
    /// </exception>
    public Task WhenOpenAsync(CancellationToken cancellation) =>
        _opened.Task.WaitAsync(_options.RequestTimeout, cancellation);

    /// <summary>Creates the missing topics, for the first connector.</summary>
    /// <exception cref="TimeoutException">
    /// That took longer than <see cref="ConnectOptions.RequestTimeout"/>.
    /// </exception>
    public async Task CreateTopicsAsync(CancellationToken cancellation)
    {
        await Store.OpenAsync(cancellation).WaitAsync(_options.RequestTimeout, cancellation);
        _topicsCreated.TrySetResult();
    }

    /// <inheritdoc cref="ConnectServer.LeaveAsync"/>
    public Task LeaveAsync() => _leaving ??= EndWorkAsync();

    /// <inheritdoc cref="ConnectServer.AbortAsync"/>
    public async Task AbortAsync()
    {
        await _publisher.AbortAsync();
        await _client.AbortAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await LeaveAsync();
        if (_actor is not null)
        {
            await _actor.GracefulStop(_options.RequestTimeout);
        }

        if (Packages is not null)
        {
            await Packages.DisposeAsync();
        }

        _drops.Dispose();
        _rates.Dispose();
        await _publisher.DisposeAsync();
        await Store.DisposeAsync();
    }

    private ConnectorOwner? FindOwner(string? storedOwner)
    {
        if (_options.GetUserPermissions is not { } getPermissions)
        {
            return ConnectorOwner.Unrestricted;
        }

        var owner = storedOwner is null ? _options.DefaultOwner : Requester.FromText(storedOwner);
        return owner is null ? null : new ConnectorOwner(getPermissions(owner));
    }

    private PluginCatalog CreatePluginCatalog()
    {
        var paths = _options.Hub is { } hub ? [.. _options.PluginPath, hub.Folder] : _options.PluginPath;
        return new PluginCatalog([.. _options.Plugins], paths, _logger);
    }

    private async Task EndWorkAsync()
    {
        await _stopping.CancelAsync();
        await _opening;
        if (_member is not null)
        {
            await _member.DisposeAsync();
        }

        if (IsStandalone && _actor is not null)
        {
            await AskActorAsync(_actor, new WorkerActor.Release(OnlySlot));
        }

        await _publisher.FlushAsync(FinalFlushTimeout);
    }

    private async Task OpenStoreAndJoinAsync()
    {
        if (Packages is { Ready.IsCompleted: false })
        {
            _packagesOverdue ??= Task.Delay(PackagesTimeout, _stopping.Token);
            await Task.WhenAny(Packages.Ready, _packagesOverdue);
        }

        while (!await Store.TryOpenAsync(_stopping.Token))
        {
            _opened.TrySetResult();
            await Task.WhenAny(_topicsCreated.Task, Task.Delay(CheckInterval, _stopping.Token));
            _stopping.Token.ThrowIfCancellationRequested();
        }

        await JoinGroupAsync();
        _opened.TrySetResult();
    }

    private void OnFailure(Exception error, TimeSpan pause)
    {
        // Log a repeated error only at every power of two, because an error such as a missing permission lasts until it
        // is fixed.
        var times = _lastFailure.Reason == error.Message ? _lastFailure.Times + 1 : 1;
        _lastFailure = (error.Message, times);
        if (BitOperations.IsPow2(_lastFailure.Times))
        {
            var unexpectedError = error is ClientException ? null : error;
            NotStarted(_logger, unexpectedError, error.Message);
        }
    }

    private async Task JoinGroupAsync()
    {
        var slotCount = OnlySlot.Length;
        if (!IsStandalone)
        {
            var offsetTopic =
                await _client.Admin.DescribeTopicAsync(_options.OffsetTopic, cancellation: _stopping.Token);
            slotCount = offsetTopic.Partitions.Count;
        }

        var actor = _system.ActorOf(
            Props.Create(() => new WorkerActor(Store, Dependencies, _publisher, _options, slotCount)));
        _actor = actor;
        Store.ConfigsChanged += () => actor.Tell(new WorkerActor.Check());
        Store.RestartRequested += request => actor.Tell(request);

        // Jobs may have failed because the package was missing.
        Packages?.Added += () => RestartFailedJobs(actor);
        if (IsStandalone)
        {
            await AskActorAsync(actor, new WorkerActor.Own(OnlySlot));
            return;
        }

        _member = new SlotMember(
            _client,
            _options,
            assignedSlots => AskActorAsync(actor, new WorkerActor.Own(assignedSlots)),
            async revokedSlots =>
            {
                await AskActorAsync(actor, new WorkerActor.Release(revokedSlots));
                await _publisher.FlushAsync(_options.SessionTimeout / 2);
            },
            _logger);
        _member.Start();
    }

    private void RestartFailedJobs(IActorRef actor)
    {
        foreach (var name in Store.Connectors.Keys)
        {
            actor.Tell(new RestartRequest(name, IncludeTasks: true, OnlyFailed: true));
        }
    }

    /// <summary>
    /// Asks the actor, but does not hang if the actor system terminates, as it does when the cluster downs this node.
    /// </summary>
    private async Task AskActorAsync(IActorRef actor, object request)
    {
        var response = actor.Ask<Done>(request);
        var systemTermination = _system.WhenTerminated;
        if (await Task.WhenAny(response, systemTermination) == response)
        {
            await response;
        }
        else
        {
            // The tasks were asked to stop, but the actor that would report their end is gone. Wait for the shutdown
            // timeout instead.
            await Task.Delay(WorkerTimes.ReadShutdownTimeout(_options.Settings));
        }
    }

    [LoggerMessage(
        Level = LogLevel.Warning, Message = "This worker cannot begin to run connectors, and tries again: {Reason}")]
    private static partial void NotStarted(ILogger log, Exception? unexpected, string reason);
}
