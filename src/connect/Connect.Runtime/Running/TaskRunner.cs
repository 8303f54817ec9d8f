using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Connect.Api;
using Milena.Platform;

namespace Milena.Connect.Runtime;

/// <summary>One run of a task: moves records between its plug-in and the cluster.</summary>
/// <remarks>The plug-in's methods are called one at a time: each call returns before the next one starts.</remarks>
internal abstract partial class TaskRunner : IJob, IPluginContext
{
    /// <summary>A task that makes no progress for this long is reported as stalled.</summary>
    private static readonly TimeSpan MaxStall = TimeSpan.FromSeconds(60);

    private readonly CancellationTokenSource _abandoning = new();
    private readonly List<MilenaClient> _clients = [];
    private readonly TimeSpan _shutdownTimeout;
    private CancellationTokenRegistration _clientClosing;

    protected TaskRunner(TaskSetup setup, Connector connector)
    {
        Setup = setup;
        Connector = connector;
        Settings = setup.AllSettings;
        // Check file paths here too, because tasks start from their stored settings even if their connector has failed.
        setup.Parts.Folders?.CheckStart(connector, Settings);
        setup.Owner.CheckSettings(Settings, isSink: connector is SinkConnector);
        var workerSettings = setup.Parts.WorkerSettings;
        RegistrySettings.CheckInheritedCredentials(ConnectorSettings.KeyConverter, Settings, workerSettings);
        RegistrySettings.CheckInheritedCredentials(ConnectorSettings.ValueConverter, Settings, workerSettings);

        var job = new JobId(setup.Connector, setup.Index);
        Logger = setup.Parts.Secrets.CreateRedactingLogger(job, setup.Parts.Logs.CreateLogger($"Milena.Connect.{job}"));
        _shutdownTimeout = WorkerTimes.ReadShutdownTimeout(setup.Parts.WorkerSettings);
        FlushInterval = WorkerTimes.ReadFlushInterval(setup.Parts.WorkerSettings);
        Abandoned = _abandoning.Token;
        Drops = new DropLog(job, setup.Parts, Logger);
        Errors = new ErrorPolicy(this);
    }

    public string ConnectorName => Setup.Connector;

    public ILogger Logger { get; }

    public string? Version => Connector.Version;

    public bool IsPaused
    {
        set
        {
            Gate.IsClosed = value;
            PauseChanged();
        }
    }

    public TaskSetup Setup { get; }

    /// <summary>The connector's settings, overridden by those of this task.</summary>
    public IReadOnlyDictionary<string, string?> Settings { get; }

    public DropLog Drops { get; }

    protected Connector Connector { get; }

    protected ErrorPolicy Errors { get; }

    /// <summary>Counts the records that the task holds. Its producers and consumers count their own buffers.</summary>
    protected MemoryReservation Memory { get; } = ServiceMemory.OfProcess.Open("The task");

    protected PauseGate Gate { get; } = new();

    protected TimeSpan FlushInterval { get; }

    /// <summary>
    /// Cancelled when a stopping task has used up <c>task.shutdown.graceful.timeout.ms</c>. The worker then stops
    /// waiting for the plug-in.
    /// </summary>
    protected CancellationToken Abandoned { get; }

    public void ReportStatus(string subject, string? sentence) =>
        Setup.Parts.SetNote(new JobId(Setup.Connector, Setup.Index), subject, sentence, isFailure: false);

    public void ReportFailure(string subject, string? sentence) =>
        Setup.Parts.SetNote(new JobId(Setup.Connector, Setup.Index), subject, sentence, isFailure: true);

    public void ReportDataLoss(string subject, string? sentence) =>
        DataLossReporter.SetNote(this, Settings, subject, sentence);

    public virtual void ReportDropped(string position, string cause, long count = 1) =>
        Drops.Add(new DropCause(cause, Position: position), count);

    public void CheckPath(string path) => Setup.Parts.Folders?.CheckUse(path);

    /// <inheritdoc cref="FailureTracker.Set"/>
    public void SetFailure(string subject, string? reason, TimeSpan? timeout = null) =>
        Setup.Parts.Failures?.Set(new JobId(Setup.Connector, Setup.Index), subject, reason, timeout);

    public async Task RunAsync(Action started, CancellationToken stopping)
    {
        await using var _ = stopping.Register(StartShutdownTimer);

        // Once the worker's client closes, the task cannot commit any more, so stop waiting for the plug-in at once.
        _clientClosing = Setup.Parts.Client.Cluster.Closing.Register(() => _abandoning.CancelAsync());
        try
        {
            await WorkAsync(started, stopping);
        }
        finally
        {
            Memory.Dispose();
            StartShutdownTimer();
        }
    }

    public virtual async ValueTask DisposeAsync()
    {
        foreach (var client in _clients)
        {
            await RunShutdownStepAsync("close its connections", () => client.DisposeAsync().AsTask());
        }

        // Unregister before disposing the plug-in, which may throw. A leftover registration would leak this runner.
        await _clientClosing.DisposeAsync();
        await Connector.DisposeAsync();
        _abandoning.Dispose();
    }

    /// <summary>Runs until the task is stopped, and then commits all records that have arrived.</summary>
    /// <param name="started">Called when the plug-in has started.</param>
    /// <exception cref="Exception">The task has failed.</exception>
    protected abstract Task WorkAsync(Action started, CancellationToken stopping);

    protected virtual void PauseChanged()
    {
    }

    /// <summary>
    /// Returns the worker's client, or creates a client for this task if the settings need different options. A created
    /// client connects on first use, and is disposed with the task.
    /// </summary>
    /// <inheritdoc cref="ClientSettings.ReadClientOptions" path="/param[@name='prefix']|/exception"/>
    protected MilenaClient GetOrCreateClient(string prefix)
    {
        var workerClient = Setup.Parts.Client;
        var options = ClientSettings.ReadClientOptions(
            prefix, Settings, Setup.Parts.WorkerSettings, workerClient.Options);
        if (options == workerClient.Options)
        {
            return workerClient;
        }

        var taskClient = workerClient.With(options);
        _clients.Add(taskClient);
        return taskClient;
    }

    /// <summary>Call it when the task's offsets are stored.</summary>
    protected void ReportCommit(TimeSpan duration)
    {
        ConnectMetrics.RecordCommitted(Setup, duration);
        Setup.Parts.Committed?.Invoke();
    }

    /// <summary>
    /// Shows the reason in the task's status, which raises an alert, unless the result is disposed in time.
    /// </summary>
    /// <param name="timeout">Null for a minute.</param>
    protected IDisposable WatchForStall(string subject, string reason, TimeSpan? timeout = null)
    {
        SetFailure(subject, reason, timeout ?? MaxStall);
        return new StallWatch(this, subject);
    }

    protected IDisposable WatchWrite() =>
        WatchForStall(
            FailureTracker.Writes, "The brokers have not acknowledged the task's records for a minute or more.");

    /// <summary>Watches the work on a batch of records.</summary>
    /// <returns>Null for an empty batch, because an idle task is not held up.</returns>
    protected IDisposable? WatchBatch(int records)
    {
        if (records == 0)
        {
            return null;
        }

        return WatchForStall(FailureTracker.Hangs, "The task has worked on one batch of records for a minute or more.");
    }

    /// <summary>Starts the plug-in's time limit for stopping.</summary>
    protected void StartShutdownTimer() => _abandoning.CancelAfter(_shutdownTimeout);

    /// <summary>
    /// Calls the plug-in on a thread that it may block. A call that never returns does not keep the task from stopping.
    /// </summary>
    protected Task CallPluginAsync(Func<ValueTask> call) =>
        ServiceThreads.Run(() => call().AsTask()).WaitAsync(Abandoned);

    /// <inheritdoc cref="CallPluginAsync(Func{ValueTask})"/>
    protected Task<T> CallPluginAsync<T>(Func<ValueTask<T>> call) =>
        ServiceThreads.Run(() => call().AsTask()).WaitAsync(Abandoned);

    /// <summary>
    /// Runs one step of a task's shutdown. A failure is only logged, so that the remaining steps still run.
    /// </summary>
    protected async Task RunShutdownStepAsync(string what, Func<Task> work)
    {
        try
        {
            await work();
        }
        catch (Exception e)
        {
            NotEnded(Logger, e, $"{Setup.Connector}-{Setup.Index}", what);
        }
    }

    [LoggerMessage(Level = LogLevel.Warning, Message = "{Task} ends, and could not {What}")]
    private static partial void NotEnded(ILogger log, Exception cause, string task, string what);

    private sealed class StallWatch(TaskRunner runner, string subject) : IDisposable
    {
        public void Dispose() => runner.SetFailure(subject, reason: null);
    }
}
