using System.Collections.Immutable;
using Microsoft.Extensions.Logging;
using Milena.Connect.Api;
using Milena.Platform;

namespace Milena.Connect.Runtime;

/// <summary>Runs a connector, and writes the tasks into which it divides its work.</summary>
internal sealed partial class ConnectorJob : IJob, IConnectorContext
{
    private readonly ConnectorConfig _config;
    private readonly WorkerDependencies _dependencies;
    private readonly ConnectStore _store;
    private readonly Connector _connector;
    private readonly IReadOnlyDictionary<string, string?> _settings;
    private readonly SemaphoreSlim _newTasks = new(1);
    private readonly TaskCompletionSource _failed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly CancellationTokenSource _abandoning = new();
    private readonly DropLog _drops;
    private readonly TimeSpan _shutdownTimeout;
    private readonly bool _writesInTransactions;

    /// <exception cref="ConfigException">There is no such connector, or a setting is missing or wrong.</exception>
    public ConnectorJob(ConnectorConfig config, WorkerDependencies dependencies, ConnectStore store)
    {
        _config = config;
        _dependencies = dependencies;
        _store = store;
        var job = new JobId(config.Name, Task: null);
        dependencies.Secrets.Set(job, new ConnectorSecrets(config.Settings, dependencies).CreateRedactor());
        _settings = dependencies.Resolve(config.Settings);
        _shutdownTimeout = WorkerTimes.ReadShutdownTimeout(dependencies.WorkerSettings);
        var plugin = ConnectorSettings.GetConnectorPlugin(config.Name, _settings, dependencies.Plugins);
        _connector = plugin.Create<Connector>();
        _writesInTransactions = plugin.Kind == PluginKind.Source && ExactlyOnce.IsEnabled(dependencies.WorkerSettings);
        Logger = dependencies.Secrets.CreateRedactingLogger(
            job, dependencies.Logs.CreateLogger($"Milena.Connect.{config.Name}"));
        _drops = new DropLog(job, dependencies, Logger);
    }

    public string ConnectorName => _config.Name;

    public ILogger Logger { get; }

    public string? Version => _connector.Version;

    /// <summary>Ignored: a paused connector keeps watching for work to divide. Only its tasks pause.</summary>
    public bool IsPaused
    {
        set
        {
        }
    }

    public void ReportStatus(string subject, string? sentence) =>
        _dependencies.SetNote(new JobId(_config.Name, Task: null), subject, sentence, isFailure: false);

    public void ReportFailure(string subject, string? sentence) =>
        _dependencies.SetNote(new JobId(_config.Name, Task: null), subject, sentence, isFailure: true);

    public void ReportDataLoss(string subject, string? sentence) =>
        DataLossReporter.SetNote(this, _settings, subject, sentence);

    public void ReportDropped(string position, string cause, long count = 1) =>
        _drops.Add(new DropCause(cause, Position: position), count);

    public void CheckPath(string path) => _dependencies.Folders?.CheckUse(path);

    public void RequestNewTasks() => _newTasks.Release();

    public void Fail(Exception cause) => _failed.TrySetException(cause);

    public async Task RunAsync(Action started, CancellationToken stopping)
    {
        await using var _ = stopping.Register(() => _abandoning.CancelAfter(_shutdownTimeout));
        _dependencies.Folders?.CheckStart(_connector, _settings);
        ReportUnknownKeys();
        // Tasks do not start until their predecessors are fenced. Fence on startup too, in case a worker crashed after
        // writing the task configurations but before fencing.
        await FenceZombieTasksAsync(stopping);
        await CallPluginAsync(
            async () => await _connector.StartAsync(this, _connector.Config.Parse(_settings), stopping));
        started();
        while (true)
        {
            var requestOrFailure = await Task.WhenAny(_newTasks.WaitAsync(stopping), _failed.Task);
            await requestOrFailure;
            await UpdateTaskConfigsAsync(stopping);
        }
    }

    public async ValueTask DisposeAsync()
    {
        _abandoning.CancelAfter(_shutdownTimeout);
        try
        {
            await CallPluginAsync(async () => await _connector.DisposeAsync());
        }
        catch (OperationCanceledException)
        {
            DoesNotEnd(Logger, _config.Name, _shutdownTimeout);
        }

        _newTasks.Dispose();
        _abandoning.Dispose();
    }

    /// <summary>
    /// Calls the plug-in on a thread that it may block. A call that never returns blocks neither the connector's stop
    /// nor the worker's rebalance.
    /// </summary>
    private Task CallPluginAsync(Func<Task> call) =>
        ServiceThreads.Run(call, CancellationToken.None).WaitAsync(_abandoning.Token);

    private void ReportUnknownKeys()
    {
        var warnings = ConnectorKeys.Check(_connector, _settings, _dependencies.Plugins, _dependencies.WorkerSettings)
            .Select(warning => warning.Message)
            .ToList();
        warnings.ForEach(warning => IgnoresSetting(Logger, _config.Name, warning));
        ReportStatus(ConnectorKeys.Subject, warnings.Count == 0 ? null : string.Join(' ', warnings));
    }

    private async Task UpdateTaskConfigsAsync(CancellationToken stopping)
    {
        var common = ConnectorSettings.Common.Parse(_settings);
        var maxTasks = common.GetInt(ConnectorSettings.MaxTasks);
        IReadOnlyList<IReadOnlyDictionary<string, string?>> tasks = [];
        await CallPluginAsync(async () =>
        {
            var taskSettings = await _connector.DivideAsync(maxTasks, stopping);
            tasks = [.. taskSettings.Select(RestoreSecretReferences)];
        });
        if (tasks.Count > maxTasks && common.GetBoolean(ConnectorSettings.EnforceMax))
        {
            throw new ConnectException(
                $"The connector {_config.Name} has made {tasks.Count} tasks, and {ConnectorSettings.MaxTasks} allows {maxTasks}.");
        }

        var stored = _store.Connectors.GetValueOrDefault(_config.Name);
        if (stored is null || stored.Version != _config.Version)
        {
            // The connector was deleted, or has newer settings. The instance started for those will write the tasks.
            return;
        }

        // Tasks also read the connector's settings. After these change, rewrite even unchanged task configurations,
        // because the write restarts the tasks.
        var haveSettingsChanged = stored.TasksVersion < stored.Version;
        if (haveSettingsChanged || !AreTasksEqual(stored.Tasks, tasks))
        {
            await _store.WriteConfigsAsync(ConfigReplay.CreateTaskRecords(_config.Name, tasks), stopping);
            await FenceZombieTasksAsync(stopping);
        }
    }

    private Task FenceZombieTasksAsync(CancellationToken stopping) =>
        _writesInTransactions
            ? _dependencies.Fence!.FenceAsync(_config.Name, always: false, stopping)
            : Task.CompletedTask;

    /// <summary>
    /// Replaces resolved secrets with their original references, so that the secrets do not reach the config topic.
    /// Most connectors copy their resolved settings into their tasks' settings.
    /// </summary>
    private Dictionary<string, string?> RestoreSecretReferences(IReadOnlyDictionary<string, string?> task)
    {
        var result = new Dictionary<string, string?>();
        foreach (var (name, value) in task)
        {
            var isCopied = _settings.TryGetValue(name, out var resolved) && resolved == value;
            result.Add(name, isCopied ? _config.Settings[name] : value);
        }

        return result;
    }

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "The connector {Connector} does not end within {Grace}: the worker goes on without it")]
    private static partial void DoesNotEnd(ILogger log, string connector, TimeSpan grace);

    [LoggerMessage(Level = LogLevel.Warning, Message = "The connector {Connector} ignores a setting. {Warning}")]
    private static partial void IgnoresSetting(ILogger log, string connector, string warning);

    private static bool AreTasksEqual(
        ImmutableArray<ImmutableSortedDictionary<string, string?>> old,
        IReadOnlyList<IReadOnlyDictionary<string, string?>> tasks) =>
        old.Length == tasks.Count && old.Zip(tasks).All(pair => AreSettingsEqual(pair.First, pair.Second));

    private static bool AreSettingsEqual(
        ImmutableSortedDictionary<string, string?> left, IReadOnlyDictionary<string, string?> right) =>
        left.Count == right.Count
        && left.All(entry => right.TryGetValue(entry.Key, out var value) && value == entry.Value);
}
