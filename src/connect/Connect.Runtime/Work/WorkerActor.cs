using Akka;
using Akka.Actor;
using Microsoft.Extensions.Logging;

namespace Milena.Connect.Runtime;

/// <summary>
/// Keeps this worker's jobs running. After every change, it compares the configured jobs in its slots with the running
/// ones.
/// </summary>
internal sealed partial class WorkerActor : ReceiveActor
{
    private readonly ConnectStore _store;
    private readonly WorkerDependencies _dependencies;
    private readonly StatusPublisher _publisher;
    private readonly ConnectOptions _options;
    private readonly int _slotCount;
    private readonly HashSet<int> _slots = [];
    private readonly Dictionary<JobId, IActorRef> _jobs = [];
    private readonly HashSet<JobId> _stoppingJobs = [];
    private readonly SecretsWatcher _secrets;
    private readonly ICancelable _secretCheckTimer;

    /// <summary>Requests that wait until no job runs in some slots.</summary>
    private readonly List<(IActorRef ReplyTo, IReadOnlyCollection<int> Slots)> _releases = [];

    public WorkerActor(
        ConnectStore store,
        WorkerDependencies dependencies,
        StatusPublisher publisher,
        ConnectOptions options,
        int slotCount)
    {
        _store = store;
        _dependencies = dependencies;
        _publisher = publisher;
        _options = options;
        _slotCount = slotCount;
        _secrets = new SecretsWatcher(dependencies.Resolve);
        _secretCheckTimer = Context.System.Scheduler.ScheduleTellRepeatedlyCancelable(
            options.SecretCheckInterval, options.SecretCheckInterval, Self, new CheckSecrets(), Self);
        Receive<CheckSecrets>(_ => RestartJobsWithChangedSecrets());
        Receive<Own>(own =>
        {
            _slots.UnionWith(own.Slots);
            ReconcileJobs();
            Sender.Tell(Done.Instance);
        });
        Receive<Release>(release =>
        {
            _slots.ExceptWith(release.Slots);
            _releases.Add((Sender, release.Slots));
            ReconcileJobs();
            ConfirmReleases();
        });
        Receive<Check>(_ => ReconcileJobs());
        Receive<RestartRequest>(RestartJobs);
        Receive<Terminated>(ended =>
        {
            var job = _jobs.First(pair => pair.Value.Equals(ended.ActorRef)).Key;
            _jobs.Remove(job);
            _stoppingJobs.Remove(job);
            PublishFinalStatus(job);
            ConfirmReleases();
            ReconcileJobs();
        });
    }

    /// <summary>
    /// A job actor restarts its job itself. An exception in an actor is a bug of the worker, and must not stop the
    /// actor's siblings.
    /// </summary>
    protected override SupervisorStrategy SupervisorStrategy() => new OneForOneStrategy(_ => Directive.Restart);

    protected override void PostStop() => _secretCheckTimer.Cancel();

    private void RestartJobsWithChangedSecrets()
    {
        foreach (var connector in ListLocalConnectors().Where(_secrets.CheckForChange).ToList())
        {
            HasNewSecret(_dependencies.Logs.CreateLogger("Milena.Connect"), connector.Name);
            RestartJobs(new RestartRequest(connector.Name, IncludeTasks: true, OnlyFailed: false));
        }
    }

    /// <summary>The connectors that have at least one job on this worker.</summary>
    private IEnumerable<ConnectorConfig> ListLocalConnectors() =>
        _jobs.Keys.Select(job => job.Connector)
            .Distinct()
            .Select(name => _store.Connectors.GetValueOrDefault(name))
            .OfType<ConnectorConfig>();

    private void ReconcileJobs()
    {
        var assignedJobs = ListAssignedJobs().ToDictionary(spec => spec.Id);
        foreach (var (job, actor) in _jobs)
        {
            if (!assignedJobs.ContainsKey(job) && !_stoppingJobs.Contains(job))
            {
                _stoppingJobs.Add(job);
                actor.Tell(new JobActor.Finish());
            }
        }

        foreach (var spec in assignedJobs.Values.Where(spec => !_stoppingJobs.Contains(spec.Id)))
        {
            GetOrCreateJobActor(spec.Id).Tell(spec);
        }

        foreach (var connector in ListLocalConnectors())
        {
            // Remember the secrets with which its jobs start.
            _secrets.StartWatching(connector);
        }

        foreach (var connector in _store.Connectors.Values.Where(connector => connector.Target == TargetState.Stopped))
        {
            PublishStoppedStatus(connector.Name);
        }
    }

    private IActorRef GetOrCreateJobActor(JobId job)
    {
        if (!_jobs.TryGetValue(job, out var actor))
        {
            var logger = _dependencies.Logs.CreateLogger("Milena.Connect");
            var props = Props.Create(
                () => new JobActor(job, _publisher, _dependencies.Failures!, _dependencies.Drops!, _options, logger));
            actor = Context.ActorOf(props);
            Context.Watch(actor);
            _jobs[job] = actor;
        }

        return actor;
    }

    private IEnumerable<JobSpec> ListAssignedJobs()
    {
        foreach (var connector in _store.Connectors.Values.Where(connector => connector.Target != TargetState.Stopped))
        {
            var isPaused = connector.Target == TargetState.Paused;
            var id = new JobId(connector.Name, null);
            if (IsAssignedHere(id))
            {
                yield return new JobSpec(
                    id,
                    connector.Version,
                    SettingsVersion: connector.Version,
                    isPaused,
                    () => new ConnectorJob(connector, _dependencies, _store));
            }

            for (var index = 0; index < connector.Tasks.Length; index++)
            {
                var task = new JobId(connector.Name, index);
                var settings = connector.Tasks[index];
                if (IsAssignedHere(task))
                {
                    yield return new JobSpec(
                        task,
                        connector.TasksVersion,
                        SettingsVersion: connector.Version,
                        isPaused,
                        () => CreateTask(task, connector, settings));
                }
            }
        }
    }

    /// <summary>Runs on the job's thread, not on the actor's.</summary>
    private IJob CreateTask(JobId task, ConnectorConfig connector, IReadOnlyDictionary<string, string?> settings)
    {
        _dependencies.Secrets.Set(
            task, new ConnectorSecrets(connector.Settings.SetItems(settings), _dependencies).CreateRedactor());
        return TaskRunners.Create(
            new TaskSetup(
                connector.Name,
                task.Task!.Value,
                _dependencies.Resolve(connector.Settings),
                _dependencies.Resolve(settings),
                _dependencies)
            {
                Version = connector.TasksVersion,
                Owner = _dependencies.FindOwner(connector.Owner) ?? throw ConnectorOwner.CreateMissingError(connector),
            });
    }

    private bool IsAssignedHere(JobId job) => _slots.Contains(Slots.Of(job, _slotCount));

    private void RestartJobs(RestartRequest request)
    {
        foreach (var (job, actor) in _jobs)
        {
            if (IsRestartTarget(job, request))
            {
                actor.Tell(new JobActor.Restart(request.OnlyFailed));
            }
        }
    }

    private static bool IsRestartTarget(JobId job, RestartRequest request)
    {
        if (job.Connector != request.Connector)
        {
            return false;
        }

        if (request.Task is { } task)
        {
            return job.Task == task;
        }

        return job.Task is null || request.IncludeTasks;
    }

    /// <summary>Updates the status of a job that this worker no longer runs.</summary>
    private void PublishFinalStatus(JobId job)
    {
        var connector = _store.Connectors.GetValueOrDefault(job.Connector);
        if (connector is null || IsRemovedTask(job, connector))
        {
            _publisher.Forget(job);
        }
        else if (connector.Target != TargetState.Stopped && !IsAssignedHere(job))
        {
            _publisher.Set(job, PluginStatus.Unassigned);
        }
    }

    private static bool IsRemovedTask(JobId job, ConnectorConfig connector) =>
        job.Task is { } index && index >= connector.ListedTaskCount;

    private void PublishStoppedStatus(string connector)
    {
        var job = new JobId(connector, null);

        // Check the publisher as well as the store. After a brief resume, the store may still say STOPPED while a
        // RUNNING status is about to be written.
        var isShown = _store.Statuses.Find(connector, task: null)?.State == PluginStatus.Stopped
            && _publisher.StateOf(job) is null or PluginStatus.Stopped;
        if (IsAssignedHere(job) && !_jobs.ContainsKey(job) && !isShown)
        {
            var className =
                _store.Connectors.GetValueOrDefault(connector)?.Settings.GetValueOrDefault(ConnectorSettings.Class);
            var version = className is null ? null : _dependencies.Plugins.FindConnector(className)?.Version;
            _publisher.Set(job, PluginStatus.Stopped, version: version);
        }

        // Delete task statuses left by a worker that ended before it could delete them.
        var tasksWithStatus = _store.Statuses.ListTasks(connector).Select(index => new JobId(connector, index));
        foreach (var task in tasksWithStatus.Where(task => !_jobs.ContainsKey(task) && IsAssignedHere(task)))
        {
            _publisher.Forget(task);
        }
    }

    private void ConfirmReleases()
    {
        foreach (var release in _releases.FindAll(release => !HasJobsInSlots(release.Slots)))
        {
            _releases.Remove(release);
            release.ReplyTo.Tell(Done.Instance);
        }
    }

    private bool HasJobsInSlots(IReadOnlyCollection<int> slots) =>
        _jobs.Keys.Any(job => slots.Contains(Slots.Of(job, _slotCount)));

    [LoggerMessage(
        Level = LogLevel.Information, Message = "A secret of the connector {Connector} has changed: it restarts")]
    private static partial void HasNewSecret(ILogger log, string connector);

    /// <summary>Starts the jobs in newly assigned slots.</summary>
    public sealed record Own(IReadOnlyCollection<int> Slots);

    /// <summary>Stops the jobs in these slots. The reply is sent once all of them have stopped.</summary>
    public sealed record Release(IReadOnlyCollection<int> Slots);

    /// <summary>Configurations have changed.</summary>
    public sealed record Check;

    private sealed record CheckSecrets;
}
