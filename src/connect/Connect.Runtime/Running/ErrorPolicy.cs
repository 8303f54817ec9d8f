using Microsoft.Extensions.Logging;
using Milena.Connect.Api;
using Milena.Model;

namespace Milena.Connect.Runtime;

/// <summary>The steps of a record's way, in the words of Kafka's workers.</summary>
internal static class ErrorStage
{
    public const string KeyConverter = "KEY_CONVERTER";
    public const string ValueConverter = "VALUE_CONVERTER";
    public const string HeaderConverter = "HEADER_CONVERTER";
    public const string Transformation = "TRANSFORMATION";
    public const string Put = "TASK_PUT";
    public const string Produce = "KAFKA_PRODUCE";
}

/// <summary>Where a record is on its way: what is to blame when the next step fails.</summary>
internal sealed class RecordPlace
{
    public string Stage { get; private set; } = "";

    public string ClassName { get; private set; } = "";

    public void Set(string stage, string className) => (Stage, ClassName) = (stage, className);
}

/// <summary>Why a record is passed over.</summary>
internal sealed record RecordFailure(string Stage, string ClassName, Exception Cause);

/// <param name="Result">Of a record that was not passed over.</param>
internal readonly record struct Attempt<T>(T? Result, RecordFailure? Failure);

/// <summary>What becomes of records that cannot be handled, as a connector's <c>errors.*</c> settings say.</summary>
internal sealed partial class ErrorPolicy
{
    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(300);

    private readonly TaskRunner _task;
    private readonly TimeProvider _time;
    private readonly TimeSpan _retryTimeout;
    private readonly TimeSpan _maxPause;
    private readonly bool _isLogging;
    private readonly bool _isLoggingRecords;

    public ErrorPolicy(TaskRunner task)
    {
        var config = ConnectorSettings.Common.Parse(task.Settings);
        (_task, _time) = (task, task.Setup.Parts.Time);
        _retryTimeout = config.GetMs("errors.retry.timeout");
        _maxPause = config.GetMs("errors.retry.delay.max.ms");
        _isLogging = config.GetBoolean("errors.log.enable");
        _isLoggingRecords = config.GetBoolean("errors.log.include.messages");
        IsTolerant = config.GetString(ConnectorSettings.Tolerance).Equals("all", StringComparison.OrdinalIgnoreCase);
    }

    /// <summary>Whether bad records are passed over.</summary>
    public bool IsTolerant { get; }

    /// <summary>The time before a failed call is repeated.</summary>
    /// <param name="failures">In a row, 1 or more.</param>
    public TimeSpan PauseAfter(int failures) => TimeSpan.FromTicks((long)Math.Min(_maxPause.Ticks, FirstPause.Ticks * Math.Pow(2, failures - 1)));

    /// <summary>Whether a call of a source or a sink that fails is not worth another try. Without <c>errors.retry.timeout</c>, it is.</summary>
    public bool HasTriedLongEnough(TimeSpan elapsed) => _retryTimeout > TimeSpan.Zero && elapsed >= _retryTimeout;

    /// <summary>Takes a record through its converters and transforms. What may work later is tried again for <c>errors.retry.timeout</c>.</summary>
    /// <returns>With a failure where the record is to be passed over.</returns>
    /// <exception cref="ConnectException">The record cannot be handled, and the user wants the task to end.</exception>
    public async ValueTask<Attempt<T>> TryAsync<TRecord, T>(TRecord record, Func<TRecord, RecordPlace, ValueTask<T?>> work, CancellationToken cancellation)
    {
        var place = new RecordPlace();
        var start = 0L;
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                return new Attempt<T>(await work(record, place), null);
            }
            catch (RetriableException) when (MayTryAgain(ref start))
            {
                ConnectMetrics.NoteRetry(_task.Setup);
                await Task.Delay(PauseAfter(attempt), _time, cancellation);
            }
            catch (Exception e) when (!cancellation.IsCancellationRequested)
            {
                var failure = new RecordFailure(place.Stage, place.ClassName, e);
                ThrowIfNotTolerated(failure, mayPass: e is not RetriableException || _retryTimeout > TimeSpan.Zero);
                return new Attempt<T>(default, failure);
            }
        }
    }

    /// <param name="mayPass">False where the record is not to blame, as when a schema registry does not answer, and the user has not said how long to wait: it is read again later.</param>
    /// <exception cref="ConnectException">The user wants the task to end, or memory has run out.</exception>
    public void ThrowIfNotTolerated(RecordFailure failure, bool mayPass = true)
    {
        if (Causes.IsLackOfMemory(failure.Cause))
        {
            throw new ConnectException($"Memory has run out in stage '{failure.Stage}'. The task reads the record again.", failure.Cause);
        }

        ConnectMetrics.NoteFailed(_task.Setup, IsTolerant && mayPass);
        if (!IsTolerant || !mayPass)
        {
            throw new ConnectException($"Tolerance exceeded in error handler: stage '{failure.Stage}' with class '{failure.ClassName}': {failure.Cause.Message}", failure.Cause);
        }
    }

    /// <summary>Logs a record that is passed over, if the user wants that.</summary>
    /// <param name="describe">The record's place and time.</param>
    public void Log(RecordFailure failure, Func<string> describe)
    {
        if (_isLogging)
        {
            ConnectMetrics.NoteLogged(_task.Setup);
            PassedOver(_task.Logger, failure.Cause, $"{_task.Setup.Connector}-{_task.Setup.Index}", failure.Stage, failure.ClassName, _isLoggingRecords ? $", where the record is {{{describe()}}}" : "");
        }
    }

    private bool MayTryAgain(ref long start)
    {
        start = start == 0 ? _time.GetTimestamp() : start;
        return _retryTimeout < TimeSpan.Zero || _time.GetElapsedTime(start) < _retryTimeout;
    }

    [LoggerMessage(Level = LogLevel.Error, Message = "Error encountered in task {Task}. Executing stage '{Stage}' with class '{ClassName}'{Record}.")]
    private static partial void PassedOver(ILogger log, Exception cause, string task, string stage, string className, string record);
}
