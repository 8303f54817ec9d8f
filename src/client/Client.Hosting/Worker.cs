using System.Diagnostics;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Milena.Model;
using Milena.Platform;

namespace Milena.Client.Hosting;

/// <summary>
/// Takes records from the backlog, reads their keys and values, and calls the middleware and the handler.
/// </summary>
/// <remarks>
/// A single record is treated as a batch of one. If a larger batch fails, no record's attempt count increases. Instead,
/// each record is retried individually.
/// </remarks>
internal sealed partial class Worker<TKey, TValue>(
    ConsumerRegistration<TKey, TValue> registration,
    HandlerRunner handlers,
    FailedRecords failed,
    TimeProvider time,
    ILogger logger)
{
    private const string HowToSkip =
        "To continue behind such records, set DeadLetterTopic or OnUnreadable of HostedConsumerOptions.";

    private readonly string _group = registration.Group;

    /// <summary>Works until the backlog is stopped.</summary>
    /// <param name="ending">
    /// Cancels the handlers. If a worker fails outside a handler, it cancels this source to stop the whole consumer.
    /// </param>
    public async Task RunAsync(Backlog backlog, CancellationTokenSource ending)
    {
        try
        {
            // A cancelled handler may continue inside the token's callbacks, before the one that stops the backlog.
            while (!ending.IsCancellationRequested && await backlog.TakeAsync().ConfigureAwait(false) is { } taken)
            {
                ConsumerMetrics.RecordBusy(_group, 1);
                try
                {
                    await ProcessAsync([.. taken.Select(entry => entry.Record)], ending.Token).ConfigureAwait(false);
                }
                finally
                {
                    ConsumerMetrics.RecordBusy(_group, -1);
                    backlog.ReleaseBatch(taken);
                }
            }
        }
        finally
        {
            await ending.CancelAsync().ConfigureAwait(false);
        }
    }

    private async Task ProcessAsync(List<PendingRecord> records, CancellationToken stopping)
    {
        var isPermanentFailure = false;
        try
        {
            stopping.ThrowIfCancellationRequested();
            var batch = new List<ConsumedRecord<TKey, TValue>>(records.Count);
            UnreadableRecordException? unreadable = null;
            foreach (var record in records)
            {
                var (read, error) = await DeserializeRecordAsync(record, stopping).ConfigureAwait(false);
                if (error is not null)
                {
                    record.RequiresOwnBatch = true;
                    unreadable = error;
                }

                batch.Add(read!);
            }

            if (unreadable is null)
            {
                var attempt = records[0].RetryTopicCount + records[0].FailedAttempts + 1;
                await InvokeHandlerAsync(records, batch, attempt, stopping).ConfigureAwait(false);
            }
            else if (records.Count > 1)
            {
                // Leave the batch unfinished. Readable records are retried in batches, unreadable ones individually.
                return;
            }
            else if (registration.Options.OnUnreadable is { } handle)
            {
                await handlers.RunAsync(
                    unreadable.Partition,
                    unreadable.Offset,
                    (scope, token) => handle(unreadable, scope, token),
                    stopping)
                    .ConfigureAwait(false);
            }
            else
            {
                isPermanentFailure = true;
                throw registration.Options.DeadLetterTopic is null ? unreadable.WithAdvice(HowToSkip) : unreadable;
            }

            foreach (var record in records)
            {
                record.IsFinished = true;
                ConsumerMetrics.CountOutcome(
                    _group, record.Original.Topic, unreadable is null ? "handled" : "unreadable");
            }
        }
        catch (Exception e) when (stopping.IsCancellationRequested)
        {
            // Libraries report cancellation with exceptions of any type, so do not count this as a failure of the
            // records. The group will read them again.
            Interrupted(logger, e is OperationCanceledException ? LogLevel.Debug : LogLevel.Warning, _group, e);
        }
        catch (Exception e) when (records.Count > 1)
        {
            BatchFailed(logger, _group, records.Count, e);
            records.ForEach(record => record.RequiresOwnBatch = true);
        }
        catch (Exception e)
        {
            await failed.FailAsync(records[0], e, isPermanentFailure, stopping).ConfigureAwait(false);
        }
    }

    private async Task InvokeHandlerAsync(
        List<PendingRecord> records, List<ConsumedRecord<TKey, TValue>> batch, int attempt, CancellationToken stopping)
    {
        var first = batch[0];
        var startedAt = time.GetTimestamp();
        using var activity = registration.TakesBatches
            ? ClientTelemetry.StartProcessing(batch)
            : first.StartProcessing();
        activity?.SetTag("messaging.consumer.group.name", _group).SetTag("milena.attempt", attempt);
        Exception? error = null;
        try
        {
            await handlers.RunAsync(first.TopicPartition, first.Offset, RunPipelineAsync, stopping)
                .ConfigureAwait(false);
        }
        catch (Exception e)
        {
            error = e;
            activity?.SetStatus(ActivityStatusCode.Error, e.Message).SetTag("error.type", e.GetType().FullName);
            throw;
        }
        finally
        {
            var topic = batch.TrueForAll(record => record.Topic == first.Topic) ? first.Topic : null;
            ConsumerMetrics.RecordCall(_group, topic, time.GetElapsedTime(startedAt), error);
        }

        Task RunPipelineAsync(IServiceProvider scope, CancellationToken token)
        {
            var next = () => registration.Handle(batch, scope, token);
            var innermostFirst = scope.GetServices<IConsumerMiddleware>().Reverse().ToList();
            var guards = innermostFirst.SkipWhile(middleware => middleware is IHandlerGuard).OfType<IHandlerGuard>();
            foreach (var guard in guards)
            {
                var handle = next;
                next = () => guard.GuardHandlerAsync(_group, handle, token);
            }

            HandlerContext? context = null;
            foreach (var middleware in innermostFirst)
            {
                context ??= new HandlerContext(_group, [.. batch.Select(ToUntypedRecord)], attempt)
                {
                    SerializedRecords = records.ConvertAll(record => record.Original),
                };
                var handlerContext = context;
                var inner = next;
                next = () => middleware.InvokeAsync(handlerContext, inner, token);
            }

            return next();
        }

        static ConsumedRecord<object, object> ToUntypedRecord(ConsumedRecord<TKey, TValue> record) =>
            WithKeyAndValue<TKey, TValue, object, object>(
                record, record.Key, record.Value);
    }

    /// <summary>
    /// Returns the record, or why it cannot be read. Throws if a serde cannot fetch what it needs, such as a schema.
    /// </summary>
    private async ValueTask<(ConsumedRecord<TKey, TValue>? Read, UnreadableRecordException? Unreadable)> DeserializeRecordAsync(
        PendingRecord pending, CancellationToken stopping)
    {
        var record = pending.Original;
        if (!registration.Topics.Contains(record.Topic))
        {
            // Skipping the record would lose it: its offset would be committed for the whole group.
            throw new InvalidOperationException(
                $"The retry topic '{pending.Consumed.Topic}' holds a record of the topic '{record.Topic}', which this consumer does not read. "
                    + "Consumers with different topics need retry topics of their own.");
        }

        await PrepareAsync(registration.Keys!, record.Key, isKey: true).ConfigureAwait(false);
        await PrepareAsync(registration.Values!, record.Value, isKey: false).ConfigureAwait(false);
        var isReadingKey = true;
        try
        {
            var key = Read(registration.Keys!, record.Key, isKey: true);
            isReadingKey = false;
            return (WithKeyAndValue(record, key, Read(registration.Values!, record.Value, isKey: false)), null);
        }
        catch (Exception e) when (!Causes.IsOutOfMemory(e))
        {
            return (null,
                UnreadableRecordException.FromSerdeError(
                    record, isReadingKey, isReadingKey ? typeof(TKey) : typeof(TValue), e));
        }

        ValueTask PrepareAsync<T>(ISerde<T> serde, byte[]? bytes, bool isKey)
        {
            if (bytes is null || serde is not IRecordSerde<T> recordSerde)
            {
                return ValueTask.CompletedTask;
            }

            return recordSerde.PrepareToReadAsync(bytes, new RecordPart(record.Topic, isKey, record.Headers), stopping);
        }

        T? Read<T>(ISerde<T> serde, byte[]? bytes, bool isKey)
        {
            if (bytes is null)
            {
                return default;
            }

            if (serde is IRecordSerde<T> recordSerde)
            {
                return recordSerde.Read(bytes, new RecordPart(record.Topic, isKey, record.Headers));
            }

            return serde.Read(bytes);
        }
    }

    private static ConsumedRecord<TNewKey, TNewValue> WithKeyAndValue<TOldKey, TOldValue, TNewKey, TNewValue>(
        ConsumedRecord<TOldKey, TOldValue> record, TNewKey? key, TNewValue? value) =>
        new(record.Topic, record.Partition, record.Offset, record.Timestamp, key, value, record.Headers)
        {
            HasKey = record.HasKey,
            HasValue = record.HasValue,
            LeaderEpoch = record.LeaderEpoch,
        };

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "Group {Group}: a batch of {Count} records has failed. Each of them is tried alone")]
    private static partial void BatchFailed(ILogger logger, string group, int count, Exception error);

    [LoggerMessage(
        Message = "Group {Group}: a handler has failed while the consumer stops. Its records will be read again")]
    private static partial void Interrupted(ILogger logger, LogLevel level, string group, Exception error);
}
