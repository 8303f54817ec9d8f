using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Milena.Model;
using Milena.Platform;
using Milena.Sql.Execution;
using Milena.Sql.Server.Status;
using Milena.Streams;

namespace Milena.Sql.Server.Running;

/// <summary>Counts and logs the records that a persistent or push query drops on this node because of errors.</summary>
/// <remarks>The tasks of a persistent query also commit what they drop, as <see cref="TaskDrops"/>.</remarks>
/// <param name="processingLog">Receives an entry for each error; null if the processing log is disabled.</param>
internal sealed partial class QueryDrops(Plan plan, ProcessingLog? processingLog, ILogger logger)
{
    public const string WrappedSumAdvice =
        "A sum has the type of its values: CAST them to BIGINT, or to DECIMAL(38, 0).";

    /// <summary>
    /// The offset that was counted last in each partition. A record counts once, even if it is late for several
    /// windows.
    /// </summary>
    private readonly ConcurrentDictionary<TopicPartition, long> _lastCountedOffsets = new();

    /// <summary>
    /// The processing log, or null if the query reads that log. Otherwise, each entry could cause another error and
    /// another entry, in an endless loop.
    /// </summary>
    private readonly ProcessingLog? _log = plan.Sources.Any(source => source.Topic == processingLog?.Topic)
        ? null
        : processingLog;

    private bool _hasLoggedFailure;
    private volatile bool _hasWrappedSum;

    public DropCounter Counter { get; } = new(TimeProvider.System);

    /// <summary>Whether a sum of integers has wrapped around on this node. It is not committed.</summary>
    public bool HasWrappedSum => _hasWrappedSum;

    /// <summary>
    /// Whether this is a push query. Its internal topics exist only in memory, so positions in them are not reported to
    /// users.
    /// </summary>
    public bool IsPush { get; init; }

    /// <summary>Adds the handlers for the records that the topology reads and drops.</summary>
    public StreamsOptions AddHandlers(StreamsOptions options) => options with
    {
        OnUnreadable = failed =>
        {
            var response = options.OnUnreadable(failed);
            if (response == ErrorResponse.Continue)
            {
                var record = failed.Record;
                var cause = DropCauses.Unreadable(FindSource(record.Topic), failed.IsOfKey, failed.Error);
                CountRecordOnce(cause, (record.TopicPartition, record.Offset), failed.Error);
                NoteDropped(cause);
                _log?.WriteDeserializationError(plan, failed);
            }

            return response;
        },
        OnDropped = OnDropped,
        CreateNote = task => new TaskDrops(plan, task),
        Consumer = options.Consumer with { OnSkipped = options.Consumer.OnSkipped + OnSkipped },
        // Count only source topics; records in internal topics were already counted when they were first read.
        OnRead = (topic, count) => Counter.AddRead(FindSource(topic) is null ? 0 : count),
    };

    /// <summary>
    /// Subscribes to the row errors raised by any work that the calling method starts after this call.
    /// </summary>
    /// <param name="task">Returns the stream task that is processing the current row.</param>
    public void ListenToRows(Func<TaskContext?> task) => RowProblems.Listen(problem =>
    {
        if (problem.IsWrappedSum)
        {
            NoteWrappedSum();
            return;
        }

        NoteProblem(problem);

        // A row is evaluated again when it is replaced. Its problem was reported the first time.
        var isRemovedFromView = plan.View is not null && problem.IsOfExpression && RowCopies.Current < 0;
        if (isRemovedFromView || task() is { IsOnOldValue: true })
        {
            return;
        }

        var message = "An expression cannot be computed, and counts as null.";
        if (problem.Drop is { } cause)
        {
            CountRecordOnce(cause, task()?.Source, problem.Error);
            message = $"A row is left out: {cause.Cause}.";
        }

        _log?.WriteProcessingError(plan, message, problem.Error, problem.Row);
    });

    private static DropCause AddPosition(DropCause cause, TaskContext task)
    {
        if (task.Source is not var (partition, offset))
        {
            return cause;
        }

        return cause with { Topic = partition.Topic, Partition = partition.Partition, Offset = offset };
    }

    private static void NoteDropped(DropCause cause)
    {
        if (TaskContext.Current is { Note: TaskDrops drops } task)
        {
            drops.AddDropped(AddPosition(cause, task), task.CurrentRecord?.Key);
        }
    }

    private static void NoteCause(DropCause cause)
    {
        if (TaskContext.Current is { Note: TaskDrops drops } task)
        {
            drops.SetLastDrop(AddPosition(cause, task));
        }
    }

    private static void NoteLate(DropCause cause)
    {
        if (TaskContext.Current is { Note: TaskDrops drops } task)
        {
            drops.AddLate(AddPosition(cause, task));
        }
    }

    /// <summary>Other reasons, such as a null key, are part of what the query means.</summary>
    private static void NoteReason(DropCause cause)
    {
        switch (cause.Cause)
        {
            case DroppedRecords.NoTableKey or DroppedRecords.AfterIdleTimeout or DroppedRecords.BehindFutureTime:
                NoteDropped(cause);
                break;
            case DroppedRecords.WindowClosed or DroppedRecords.PartnersExpired or DroppedRecords.AfterGrace
                or DroppedRecords.TooFarAhead:
                NoteLate(cause);
                break;
        }
    }

    /// <summary>Names the true cause if a record is late only because another one lies far in the future.</summary>
    private static string FindRootReason(string reason) =>
        TaskContext.Current?.IsCausedByFutureTime(reason) == true ? DroppedRecords.BehindFutureTime : reason;

    /// <summary>A failed expression is null in ksqlDB's dialect, and an error in PostgreSQL's.</summary>
    private void NoteProblem(RowProblem problem)
    {
        if (problem is { IsCountedInState: true, Drop: { } tableCause })
        {
            NoteCause(tableCause);
        }
        else if (problem is { IsOfExpression: false, Drop: { } cause })
        {
            NoteDropped(cause);
        }
        else if (problem.Drop is null && plan.View is { Query.IsPostgres: true })
        {
            NoteFailure(problem);
        }
    }

    private void NoteFailure(RowProblem problem)
    {
        if (TaskContext.Current?.Note is not TaskDrops drops)
        {
            return;
        }

        var cause = RowProblems.DescribeFailure(problem.Expression);
        if (problem.Error is SqlException { State: { } state })
        {
            cause = cause with { Cause = $"{cause.Cause} (SQLSTATE {state})" };
        }

        drops.AddFailed(cause, RowCopies.Current);
        if (!_hasLoggedFailure)
        {
            _hasLoggedFailure = true;
            NotComputed(logger, plan.Id, cause, problem.Error?.Message);
        }
    }

    private void NoteWrappedSum()
    {
        if (!_hasWrappedSum)
        {
            _hasWrappedSum = true;
            SumWrapped(logger, plan.Id);
        }
    }

    private Source? FindSource(string? topic) => plan.Sources.FirstOrDefault(source => source.Topic == topic);

    private void OnDropped(string reason, (TopicPartition Partition, long Offset)? position)
    {
        if (reason is DroppedRecords.Unreadable or DroppedRecords.Superseded)
        {
            return;
        }

        if (reason == DroppedRecords.NegativeTimestamp)
        {
            var cause = DropCauses.NoTime(FindSource(position?.Partition.Topic));
            CountRecordOnce(cause, position, error: null);
            NoteDropped(cause);
        }
        else if (reason is not (DroppedRecords.NoForeignKey or DroppedRecords.NoKeyOrValue))
        {
            // The two excluded reasons are not errors: a null foreign key matches nothing, and a stream's record
            // without a value is not a row. JoinSide reports null keys.
            var cause = new DropCause(FindRootReason(reason));
            CountRecordOnce(cause, position, error: null);
            NoteReason(cause);
        }

        var record = "A record";
        if (position is not null)
        {
            record = $"The record of {position.Value.Partition} at offset {position.Value.Offset}";
        }

        _log?.WriteProcessingError(plan, $"{record} is left out: {reason}.", cause: null, row: null);
    }

    /// <summary>
    /// Counts skipped offsets as dropped records. Internal topics are excluded, because the query itself purges their
    /// processed records.
    /// </summary>
    private void OnSkipped(TopicPartition partition, long offset, long nextOffset)
    {
        if (FindSource(partition.Topic) is not null && FindSkipCause(partition, offset, nextOffset) is { } cause)
        {
            Counter.AddRead(nextOffset - offset);
            CountAndLog(cause, nextOffset - offset, error: null);
        }
    }

    private DropCause? FindSkipCause(TopicPartition partition, long offset, long nextOffset)
    {
        // Such a query commits past markers, so a single offset was a record, unless another program committed.
        var isPastMarkers = !IsPush && Recovery.StateCheck.NeedsAllRecords(plan, partition.Topic);
        if (isPastMarkers && nextOffset == offset + 1)
        {
            var cause = $"{DropCause.Deleted}, unless the offset held only a transaction's marker";
            return new DropCause(cause, Topic: partition.Topic, Partition: partition.Partition, Offset: offset);
        }

        return DropCause.ForSkippedOffsets(partition.Topic, partition.Partition, offset, nextOffset);
    }

    private void CountRecordOnce(DropCause cause, (TopicPartition Partition, long Offset)? position, Exception? error)
    {
        if (position is not null)
        {
            var (partition, offset) = position.Value;
            if (_lastCountedOffsets.GetValueOrDefault(partition, -1) == offset)
            {
                return;
            }

            _lastCountedOffsets[partition] = offset;
            if (!IsPush || FindSource(partition.Topic) is not null)
            {
                cause = cause with { Topic = partition.Topic, Partition = partition.Partition, Offset = offset };
            }
        }

        CountAndLog(cause, 1, error);
    }

    private void CountAndLog(DropCause cause, long count, Exception? error)
    {
        if (Counter.AddDropped(cause, count))
        {
            var detail = error is null ? "" : $" {error.Message}";
            Dropped(logger, plan.Id, Counter.Report().Total, cause, detail);
        }
    }

    [LoggerMessage(
        Level = LogLevel.Information,
        Message = "The query {Query} takes a value that it cannot compute as null. The first: {Cause} {Detail}")]
    private static partial void NotComputed(ILogger log, string query, DropCause cause, string? detail);

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "A sum of integers in the query {Query} has wrapped around. " + WrappedSumAdvice)]
    private static partial void SumWrapped(ILogger log, string query);

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "The query {Query} drops records, {Count} so far on this node. The last: {Cause}{Detail}")]
    private static partial void Dropped(ILogger log, string query, long count, DropCause cause, string detail);
}
