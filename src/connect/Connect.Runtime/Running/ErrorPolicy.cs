using Microsoft.Extensions.Logging;
using Milena.Connect.Api;
using Milena.Platform;

namespace Milena.Connect.Runtime;

/// <summary>The stages of processing a record, with Kafka's names.</summary>
internal static class ErrorStage
{
    public const string KeyConverter = "KEY_CONVERTER";
    public const string ValueConverter = "VALUE_CONVERTER";
    public const string HeaderConverter = "HEADER_CONVERTER";
    public const string Transformation = "TRANSFORMATION";
    public const string Put = "TASK_PUT";
    public const string Produce = "KAFKA_PRODUCE";
}

/// <summary>The stage and class that are processing a record, so that a failure can be attributed to them.</summary>
internal sealed class ProcessingContext
{
    public string Stage { get; private set; } = "";

    public string ClassName { get; private set; } = "";

    public void Set(string stage, string className)
    {
        Stage = stage;
        ClassName = className;
    }
}

/// <summary>Why a record is skipped.</summary>
internal sealed record RecordFailure(string Stage, string ClassName, Exception Cause);

/// <param name="Result">The result, if the record was not skipped.</param>
internal readonly record struct Attempt<T>(T? Result, RecordFailure? Failure);

/// <summary>
/// Decides what happens to records that cannot be handled, according to a connector's <c>errors.*</c> settings.
/// </summary>
internal sealed partial class ErrorPolicy
{
    private static readonly TimeSpan MinBackoff = TimeSpan.FromMilliseconds(300);

    /// <summary>
    /// Caps the retry delay that a plug-in requests, because the delay may come from a service with a wrong clock.
    /// </summary>
    private static readonly TimeSpan MaxRetryAfter = TimeSpan.FromDays(1);

    private readonly TaskRunner _task;
    private readonly TimeProvider _time;
    private readonly TimeSpan _retryTimeout;
    private readonly Backoff _backoff;
    private readonly bool _isLogging;
    private readonly bool _isLoggingRecords;

    public ErrorPolicy(TaskRunner task)
    {
        var config = ConnectorSettings.Common.Parse(task.Settings);
        _task = task;
        _time = task.Setup.Parts.Time;
        _retryTimeout = config.GetMs("errors.retry.timeout");
        _backoff = new Backoff(MinBackoff, config.GetMs("errors.retry.delay.max.ms"));
        _isLogging = config.GetBoolean("errors.log.enable");
        _isLoggingRecords = config.GetBoolean("errors.log.include.messages");
        IsTolerant = config.GetString(ConnectorSettings.Tolerance).Equals("all", StringComparison.OrdinalIgnoreCase);
    }

    /// <summary>Whether bad records are skipped.</summary>
    public bool IsTolerant { get; }

    /// <summary>Whether to skip the record: errors are tolerated, and the record is known to be the cause.</summary>
    public bool Tolerates(RecordFailure failure) => IsTolerant && ErrorClassifier.IsRecordError(failure);

    /// <summary>The time before a failed call is repeated.</summary>
    /// <param name="failures">The number of consecutive failures, 1 or more.</param>
    public TimeSpan GetRetryDelay(int failures, RetriableException failure)
    {
        var requestedTicks = Math.Min(failure.RetryAfter.Ticks, MaxRetryAfter.Ticks);
        return TimeSpan.FromTicks(Math.Max(_backoff.GetDelay(failures).Ticks, requestedTicks));
    }

    /// <summary>
    /// Whether to stop retrying a failing call of a source or sink. Always false without <c>errors.retry.timeout</c>.
    /// </summary>
    public bool IsRetryTimeoutExceeded(TimeSpan elapsed) => _retryTimeout > TimeSpan.Zero && elapsed >= _retryTimeout;

    /// <summary>
    /// Runs a record through its converters and transforms. Retriable errors are retried for
    /// <c>errors.retry.timeout</c>.
    /// </summary>
    /// <returns>An attempt with a failure if the record must be skipped.</returns>
    /// <exception cref="ConnectException">
    /// The record cannot be handled, and the settings do not tolerate that.
    /// </exception>
    public async ValueTask<Attempt<T>> ProcessRecordAsync<TRecord, T>(
        TRecord record, Func<TRecord, ProcessingContext, ValueTask<T?>> work, CancellationToken cancellation)
    {
        var processing = new ProcessingContext();
        var firstFailureAt = 0L;
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                var result = await work(record, processing);
                ClearFailure(attempt);
                return new Attempt<T>(result, Failure: null);
            }
            catch (RetriableException e) when (CanRetry(ref firstFailureAt))
            {
                ConnectMetrics.CountRetry(_task.Setup);
                _task.SetFailure(FailureTracker.Records, e.Message);
                await Task.Delay(GetRetryDelay(attempt, e), _time, cancellation);
            }
            catch (Exception e) when (e is not OwnerDeniedException && !cancellation.IsCancellationRequested)
            {
                ClearFailure(attempt);
                var failure = new RecordFailure(processing.Stage, processing.ClassName, e);
                ThrowIfNotTolerated(failure);
                return new Attempt<T>(default, failure);
            }
        }
    }

    /// <exception cref="ConnectException">
    /// The failure is not known to be about the record, or the settings do not tolerate it.
    /// </exception>
    public void ThrowIfNotTolerated(RecordFailure failure)
    {
        if (Causes.IsOutOfMemory(failure.Cause))
        {
            throw new ConnectException(
                $"Memory has run out in stage '{failure.Stage}'. The task reads the record again.", failure.Cause);
        }

        var isSkipped = Tolerates(failure);
        ConnectMetrics.RecordFailed(_task.Setup, isSkipped);
        if (IsTolerant && !isSkipped)
        {
            throw new ConnectException(
                $"Stage '{failure.Stage}' with class '{failure.ClassName}' has failed, and the record is not known to be the cause. "
                + $"The task reads it again: {failure.Cause.Message}",
                failure.Cause);
        }

        if (!isSkipped)
        {
            throw new ConnectException(
                $"Tolerance exceeded in error handler: stage '{failure.Stage}' with class '{failure.ClassName}': {failure.Cause.Message}",
                failure.Cause);
        }
    }

    /// <summary>Counts a skipped record in the task's status, and logs it if the settings ask for that.</summary>
    /// <param name="describe">Describes the record's position and timestamp.</param>
    /// <param name="origin">Where a sink's record is; null for a source's.</param>
    public void ReportSkippedRecord(RecordFailure failure, Func<string> describe, RecordOrigin? origin = null)
    {
        var cause = $"{failure.Stage}: {failure.Cause.Message}";
        if (origin is (var topic, var partition, var offset))
        {
            _task.Drops.Add(new DropCause(cause, Topic: topic, Partition: partition, Offset: offset));
        }
        else
        {
            _task.Drops.Add(new DropCause(cause, Position: describe()));
        }

        if (_isLogging)
        {
            ConnectMetrics.CountLogged(_task.Setup);
            var taskName = $"{_task.Setup.Connector}-{_task.Setup.Index}";
            var recordNote = _isLoggingRecords ? $", where the record is {{{describe()}}}" : "";
            PassedOver(_task.Logger, failure.Cause, taskName, failure.Stage, failure.ClassName, recordNote);
        }
    }

    private void ClearFailure(int attempt)
    {
        if (attempt > 1)
        {
            _task.SetFailure(FailureTracker.Records, reason: null);
        }
    }

    private bool CanRetry(ref long firstFailureAt)
    {
        if (firstFailureAt == 0)
        {
            firstFailureAt = _time.GetTimestamp();
        }

        var retriesForever = _retryTimeout < TimeSpan.Zero;
        return retriesForever || _time.GetElapsedTime(firstFailureAt) < _retryTimeout;
    }

    [LoggerMessage(
        Level = LogLevel.Error,
        Message = "Error encountered in task {Task}. Executing stage '{Stage}' with class '{ClassName}'{Record}.")]
    private static partial void PassedOver(
        ILogger log, Exception cause, string task, string stage, string className, string record);
}
