using Akka;
using Akka.Actor;
using Microsoft.Extensions.Logging;

namespace Milena.Connect.Runtime;

/// <summary>Keeps this worker's jobs running. After every change, it compares the configured jobs in its slots with the running ones.</summary>
internal sealed partial class WorkerActor : ReceiveActor
{
    private readonly ConnectStore _store;
    private readonly WorkerDependencies _parts;
    private readonly StatusPublisher _publisher;
    private readonly ConnectOptions _options;
    private readonly int _slotCount;
    private readonly HashSet<int> _slots = [];
    private readonly Dictionary<JobId, IActorRef> _jobs = [];
    private readonly HashSet<JobId> _ending = [];
    private readonly SecretsWatcher _secrets;
    private readonly ICancelable _looking;

    /// <summary>Requests that wait until no job runs in some slots.</summary>
    private readonly List<(IActorRef Who, IReadOnlyCollection<int> Slots)> _releases = [];

    public WorkerActor(ConnectStore store, WorkerDependencies parts, StatusPublisher publisher, ConnectOptions options, int slotCount)
    {
        _store = store;
        _parts = parts;
        _publisher = publisher;
        _options = options;
        _slotCount = slotCount;
        _secrets = new SecretsWatcher(parts.Resolve);
        _looking = Context.System.Scheduler.ScheduleTellRepeatedlyCancelable(
            options.SecretCheckInterval, options.SecretCheckInterval, Self, new CheckSecrets(), Self);
        Receive<CheckSecrets>(_ => TakeNewSecrets());
        Receive<Own>(own =>
        {
            _slots.UnionWith(own.Slots);
            Reconcile();
            Sender.Tell(Done.Instance);
        });
        Receive<Release>(release =>
        {
            _slots.ExceptWith(release.Slots);
            _releases.Add((Sender, release.Slots));
            Reconcile();
            ConfirmReleases();
        });
        Receive<Check>(_ => Reconcile());
        Receive<RestartRequest>(Restart);
        Receive<Terminated>(ended =>
        {
            var job = _jobs.First(pair => pair.Value.Equals(ended.ActorRef)).Key;
            _jobs.Remove(job);
            _ending.Remove(job);
            Leave(job);
            ConfirmReleases();
            Reconcile();
        });
    }

    /// <summary>
    /// A job actor restarts its job itself. An exception in an actor is a bug of the worker, and must not stop the actor's siblings.
    /// </summary>
    protected override SupervisorStrategy SupervisorStrategy() => new OneForOneStrategy(_ => Directive.Restart);

    protected override void PostStop() => _looking.Cancel();

    private void TakeNewSecrets()
    {
        foreach (var connector in MyConnectors().Where(_secrets.Check).ToList())
        {
            HasNewSecret(_parts.Logs.CreateLogger("Milena.Connect"), connector.Name);
            Restart(new RestartRequest(connector.Name, IncludeTasks: true, OnlyFailed: false));
        }
    }

    /// <summary>The connectors of which this worker runs a job.</summary>
    private IEnumerable<ConnectorConfig> MyConnectors() =>
        _jobs.Keys.Select(job => job.Connector).Distinct().Select(name => _store.Connectors.GetValueOrDefault(name)).OfType<ConnectorConfig>();

    private void Reconcile()
    {
        var wanted = Wanted().ToDictionary(order => order.Id);
        foreach (var (job, actor) in _jobs.Where(job => !wanted.ContainsKey(job.Key) && _ending.Add(job.Key)).ToList())
        {
            actor.Tell(new JobActor.Finish());
        }

        foreach (var order in wanted.Values.Where(order => !_ending.Contains(order.Id)))
        {
            if (!_jobs.TryGetValue(order.Id, out var actor))
            {
                _jobs[order.Id] = actor = Context.Watch(
                    Context.ActorOf(
                        Props.Create(() => new JobActor(
                            order.Id, _publisher, _parts.Failures!, _parts.Drops!, _options, _parts.Logs.CreateLogger("Milena.Connect")))));
            }

            actor.Tell(order);
        }

        foreach (var connector in MyConnectors())
        {
            // Remember the secrets with which its jobs start.
            _secrets.Begin(connector);
        }

        foreach (var connector in _store.Connectors.Values.Where(connector => connector.Target == TargetState.Stopped))
        {
            ShowStopped(connector.Name);
        }
    }

    private IEnumerable<JobSpec> Wanted()
    {
        foreach (var connector in _store.Connectors.Values.Where(connector => connector.Target != TargetState.Stopped))
        {
            var isPaused = connector.Target == TargetState.Paused;
            var id = new JobId(connector.Name, null);
            if (IsMine(id))
            {
                yield return new JobSpec(id, connector.Version, isPaused, () => new ConnectorJob(connector, _parts, _store));
            }

            for (var index = 0; index < connector.Tasks.Length; index++)
            {
                var task = new JobId(connector.Name, index);
                var settings = connector.Tasks[index];
                if (IsMine(task))
                {
                    yield return new JobSpec(task, connector.TasksVersion, isPaused, () => CreateTask(task, connector, settings));
                }
            }
        }
    }

    /// <summary>Runs on the job's thread, not on the actor's.</summary>
    private IJob CreateTask(JobId task, ConnectorConfig connector, IReadOnlyDictionary<string, string?> settings)
    {
        _parts.Secrets.Set(task, new ConnectorSecrets(connector.Settings.SetItems(settings), _parts).CreateRedactor());
        return TaskRunners.Create(
            new TaskSetup(connector.Name, task.Task!.Value, _parts.Resolve(connector.Settings), _parts.Resolve(settings), _parts)
            {
                Version = connector.TasksVersion
            });
    }

    private bool IsMine(JobId job) => _slots.Contains(Slots.Of(job, _slotCount));

    private void Restart(RestartRequest request)
    {
        foreach (var (job, actor) in _jobs.Where(
            job => job.Key.Connector == request.Connector
                && (request.Task is { } task ? job.Key.Task == task : job.Key.Task is null || request.IncludeTasks)))
        {
            actor.Tell(new JobActor.Restart(request.OnlyFailed));
        }
    }

    /// <summary>Updates the status of a job that this worker no longer runs.</summary>
    private void Leave(JobId job)
    {
        var connector = _store.Connectors.GetValueOrDefault(job.Connector);
        if (connector is null || job.Task >= connector.Tasks.Length || (job.Task is not null && connector.Target == TargetState.Stopped))
        {
            _publisher.Forget(job);
        }
        else if (connector.Target != TargetState.Stopped && !IsMine(job))
        {
            _publisher.Set(job, PluginStatus.Unassigned);
        }
    }

    private void ShowStopped(string connector)
    {
        var job = new JobId(connector, null);

        // After a short run, the store may still have the state of the previous stop, while that of the run is on its way.
        var isShown = _store.Statuses.Find(connector, null)?.State == PluginStatus.Stopped && _publisher.StateOf(job) is null or PluginStatus.Stopped;
        if (IsMine(job) && !_jobs.ContainsKey(job) && !isShown)
        {
            var version = _store.Connectors.GetValueOrDefault(connector)?.Settings.GetValueOrDefault(ConnectorSettings.Class) is { } name
                ? _parts.Plugins.FindConnector(name)?.Version
                : null;
            _publisher.Set(job, PluginStatus.Stopped, version: version);
        }

        // Delete task statuses left by a worker that ended before it could delete them.
        foreach (var task in _store.Statuses.TasksOf(connector).Select(index => new JobId(connector, index))
            .Where(task => !_jobs.ContainsKey(task) && IsMine(task)))
        {
            _publisher.Forget(task);
        }
    }

    private void ConfirmReleases()
    {
        foreach (var release in _releases.Where(release => !_jobs.Keys.Any(job => release.Slots.Contains(Slots.Of(job, _slotCount)))).ToList())
        {
            _releases.Remove(release);
            release.Who.Tell(Done.Instance);
        }
    }

    [LoggerMessage(Level = LogLevel.Information, Message = "A secret of the connector {Connector} has changed: it restarts")]
    private static partial void HasNewSecret(ILogger log, string connector);

    public sealed record Own(IReadOnlyCollection<int> Slots);

    /// <summary>Gets its response when no job runs in these slots.</summary>
    public sealed record Release(IReadOnlyCollection<int> Slots);

    /// <summary>Configurations have changed.</summary>
    public sealed record Check;

    private sealed record CheckSecrets;
}
