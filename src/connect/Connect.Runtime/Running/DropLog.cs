using Microsoft.Extensions.Logging;
using Milena.Model;
using Milena.Platform;

namespace Milena.Connect.Runtime;

/// <summary>
/// Counts the records that one run of a connector or task reads and drops. Drops are logged at a decreasing rate.
/// </summary>
internal sealed partial class DropLog(JobId job, WorkerDependencies parts, ILogger logger)
{
    private readonly DropCounter _counter = parts.Drops?.Find(job) ?? new DropCounter(parts.Time);

    public void AddRead(long count) => _counter.AddRead(count);

    public void Add(DropCause cause, long count = 1)
    {
        var redactor = parts.Secrets.Of(job);
        var position = cause.Position is null ? null : redactor.HideKnown(cause.Position);
        var redactedCause = cause with { Cause = redactor.HideKnown(cause.Cause), Position = position };
        var shouldLog = _counter.AddDropped(redactedCause, count);
        if (shouldLog)
        {
            var report = _counter.Report();
            Dropped(logger, job, report.Total, report.Last!);
        }
    }

    /// <summary>Counts the offsets that a sink's consumer has passed over, because they were deleted.</summary>
    public void AddSkipped(TopicPartition partition, long offset, long nextOffset)
    {
        if (DropCause.ForSkippedOffsets(partition.Topic, partition.Partition, offset, nextOffset) is { } cause)
        {
            AddRead(nextOffset - offset);
            Add(cause, nextOffset - offset);
        }
    }

    [LoggerMessage(Level = LogLevel.Warning, Message = "{Job} drops records, {Count} so far. The last: {Cause}")]
    private static partial void Dropped(ILogger log, JobId job, long count, DropCause cause);
}
