using Akka.Actor;
using Microsoft.Extensions.Logging;
using Milena.Platform;

namespace Milena.Connect.Runtime;

/// <summary>
/// Runs one job, and restarts it after a change, a request or a failure. Other jobs are not affected.
/// </summary>
internal sealed partial class JobActor : ReceiveActor
{
    /// <summary>
    /// After an automatic restart, a job is shown as retrying until it has run this long, because most failures recur
    /// immediately.
    /// </summary>
    private static readonly TimeSpan Probation = TimeSpan.FromSeconds(15);

    private readonly JobId _id;
    private readonly StatusPublisher _publisher;
    private readonly FailureTracker _failureTracker;
    private readonly JobDrops _drops;
    private readonly ConnectOptions _options;
    private readonly ILogger _logger;
    private JobSpec? _spec;
    private Run? _run;
    private long? _startedSettingsVersion;
    private int _failureCount;
    private bool _isEnding;
    private ICancelable? _retryTimer;
    private ICancelable? _probationTimer;

    public JobActor(
        JobId id,
        StatusPublisher publisher,
        FailureTracker failures,
        JobDrops drops,
        ConnectOptions options,
        ILogger logger)
    {
        _id = id;
        _publisher = publisher;
        _failureTracker = failures;
        _drops = drops;
        _options = options;
        _logger = new RedactingLogger(logger, text => publisher.Secrets.Of(id).Hide(text));
        Receive<JobSpec>(OnJobSpec);
        Receive<Restart>(OnRestartRequested);
        Receive<Started>(OnRunStarted);
        Receive<Proven>(OnProbationPassed);
        Receive<Ended>(OnRunEnded);
        Receive<Retry>(_ => ReplaceRun());
        Receive<Finish>(_ => FinishJob());
    }

    protected override void PreStart()
    {
        ConnectMetrics.CountJob(_id, 1);
        _drops.Begin(_id);
        _publisher.AdoptDataLosses(_id);
    }

    protected override void PostStop()
    {
        ConnectMetrics.CountJob(_id, -1);
        _retryTimer?.Cancel();
        _probationTimer?.Cancel();
        _drops.End(_id);
        _failureTracker.EndRun(_id);
        _failureTracker.Set(_id, FailureTracker.Restarts, reason: null);
        if (_run is { } run)
        {
            CancelRun(run);
        }
    }

    private void OnJobSpec(JobSpec spec)
    {
        var isNewVersion = _spec?.Version != spec.Version;
        _spec = spec;
        if (isNewVersion)
        {
            // A connector also divides its work again by itself, and that must not end an alert that no user has seen.
            if (_startedSettingsVersion is { } started && started != spec.SettingsVersion)
            {
                ClearAlerts();
            }

            _startedSettingsVersion = spec.SettingsVersion;
            ResetAndRestart();
        }
        else if (_run is { Job: { } job } run)
        {
            job.IsPaused = spec.IsPaused;
            PublishRunState(run, run.HasStarted);
        }
    }

    private void OnRestartRequested(Restart restart)
    {
        var hasFailed = _run is null;
        if (!restart.OnlyFailed || hasFailed)
        {
            _publisher.Set(_id, PluginStatus.Restarting);
            ClearAlerts();
            ResetAndRestart();
        }
    }

    private void OnRunStarted(Started started)
    {
        // The pause state may have changed since the run was created.
        started.Run.Job!.IsPaused = _spec!.IsPaused;
        ConnectMetrics.CountStartResult(_id, hasFailed: false);
        PublishRunState(started.Run, hasStarted: true);
        if (_failureCount > 0)
        {
            _probationTimer?.Cancel();
            _probationTimer = Context.System.Scheduler.ScheduleTellOnceCancelable(
                Probation, Self, new Proven(started.Run), Self);
        }
    }

    private void OnProbationPassed(Proven proven)
    {
        if (proven.Run == _run)
        {
            _failureTracker.Set(_id, FailureTracker.Restarts, reason: null);
        }
    }

    private void FinishJob()
    {
        _isEnding = true;
        if (_run is null)
        {
            Context.Stop(Self);
        }
        else
        {
            CancelRun(_run);
        }
    }

    /// <summary>Cancels a run. The plug-in's cancellation callbacks run on another thread, and may fail.</summary>
    private void CancelRun(Run run) =>
        run.Stopping.CancelAsync()
            .ContinueWith(
                ended => EndsWithError(_logger, ended.Exception!.GetBaseException(), _id),
                TaskContinuationOptions.OnlyOnFaulted);

    /// <summary>Ends the alerts about lost data and dropped records, because a user has acted.</summary>
    private void ClearAlerts()
    {
        _publisher.ClearDataLosses(_id);
        _drops.ClearRecent(_id);
    }

    /// <summary>Restarts after a request or configuration change, and clears earlier failures.</summary>
    private void ResetAndRestart()
    {
        _failureCount = 0;
        _failureTracker.Set(_id, FailureTracker.Restarts, reason: null);
        ReplaceRun();
    }

    /// <summary>Stops the current run, if any, and starts another.</summary>
    private void ReplaceRun()
    {
        _retryTimer?.Cancel();
        if (_run is { } old)
        {
            // The next run starts when this one has ended.
            old.IsReplaced = true;
            CancelRun(old);
            return;
        }

        if (_isEnding || _spec is not { } spec)
        {
            return;
        }

        var run = new Run();
        var self = Self;
        _run = run;
        ConnectMetrics.CountStartAttempt(_id);
        _ = RunJobAsync(spec, run, self);
    }

    private static async Task RunJobAsync(JobSpec spec, Run run, IActorRef self)
    {
        Exception? failure = null;
        try
        {
            // Not on the actor's thread: a plug-in may block.
            await ServiceThreads.Run(async () =>
            {
                await using var job = spec.Create();
                job.IsPaused = spec.IsPaused;
                run.Job = job;
                await job.RunAsync(() => self.Tell(new Started(run)), run.Stopping.Token);
            });
        }
        catch (OperationCanceledException) when (run.Stopping.IsCancellationRequested)
        {
            // It was stopped.
        }
        catch (Exception e)
        {
            failure = e;
        }

        self.Tell(new Ended(run, failure));
    }

    private void PublishRunState(Run run, bool hasStarted)
    {
        run.HasStarted = hasStarted;
        if (hasStarted && run == _run && !run.IsReplaced)
        {
            var state = _spec!.IsPaused ? PluginStatus.Paused : PluginStatus.Running;
            _publisher.Set(_id, state, version: run.Job?.Version);
        }
    }

    private void OnRunEnded(Ended ended)
    {
        var run = ended.Run;
        _run = null;
        run.Stopping.Dispose();
        if (_isEnding)
        {
            Context.Stop(Self);
        }
        else if (run.IsReplaced)
        {
            _failureTracker.EndRun(_id);
            ReplaceRun();
        }
        else
        {
            ReportFailureAndRetry(run, ended.Failure ?? new InvalidOperationException("It has ended by itself."));
        }
    }

    private void ReportFailureAndRetry(Run run, Exception cause)
    {
        if (!run.HasStarted)
        {
            ConnectMetrics.CountStartResult(_id, hasFailed: true);
        }

        _failureCount++;
        var pause = new Backoff(_options.MinRestartPause, _options.MaxRestartPause).GetDelay(_failureCount);

        Failed(_logger, cause, _id, pause);
        var trace = cause.ToString();
        _publisher.Set(_id, PluginStatus.Failed, trace, run.Job?.Version);
        var linesBeforeFrames = trace.Split('\n')
            .TakeWhile(line => !line.StartsWith("   at ", StringComparison.Ordinal));
        _failureTracker.Set(_id, FailureTracker.Restarts, string.Join('\n', linesBeforeFrames));
        _failureTracker.EndRun(_id);
        _retryTimer = Context.System.Scheduler.ScheduleTellOnceCancelable(pause, Self, new Retry(), Self);
    }

    [LoggerMessage(Level = LogLevel.Error, Message = "{Job} has failed, and restarts in {Pause}")]
    private static partial void Failed(ILogger log, Exception cause, JobId job, TimeSpan pause);

    [LoggerMessage(Level = LogLevel.Warning, Message = "{Job} was asked to end, and an error came of it")]
    private static partial void EndsWithError(ILogger log, Exception cause, JobId job);

    /// <summary>A user's request to restart the job.</summary>
    public sealed record Restart(bool OnlyFailed);

    /// <summary>Ends the job, and then the actor.</summary>
    public sealed record Finish;

    private sealed record Started(Run Run);

    /// <summary>A restarted run has survived its probation period.</summary>
    private sealed record Proven(Run Run);

    private sealed record Ended(Run Run, Exception? Failure);

    private sealed record Retry;

    private sealed class Run
    {
        public CancellationTokenSource Stopping { get; } = new();

        public volatile IJob? Job;

        public bool HasStarted { get; set; }

        public bool IsReplaced { get; set; }
    }
}
