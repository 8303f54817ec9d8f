using System.Runtime.InteropServices;
using Milena.Model;

namespace Milena.Streams;

/// <summary>A snapshot of the times that the writers of a partition (the upstream tasks) have reached.</summary>
/// <param name="EndOffset">All records that the writers had written are below this offset.</param>
/// <param name="TimesMs">The time of each writer, indexed by its partition number. Never empty.</param>
internal sealed record WriterTimes(long EndOffset, IReadOnlyList<long> TimesMs);

/// <summary>How far a task has read a partition whose watermark is behind the task's stream time.</summary>
/// <param name="LatestMs">The task's stream time, which the watermark had not reached.</param>
internal sealed record HeldBack(long DoneOffset, long LatestMs);

/// <summary>The time that the slowest writer of one partition of a <see cref="TimedTopic"/> has reached.</summary>
/// <remarks>
/// Each record reports the time of its writer. For writers that send no records, because they have no input or nothing
/// for this partition, <see cref="AddReport"/> reports the time. That method, <see cref="HeldBackProgress"/> and
/// <see cref="AwaitsLookahead"/> are thread-safe; all else is for the task's thread.
/// </remarks>
internal sealed class Watermark(TimedTopic topic, TopicPartition partition)
{
    /// <summary>
    /// Beyond this count, a new report replaces the newest one. The task is then far behind, and the unread records
    /// report their writers' times anyway.
    /// </summary>
    private const int MaxReports = 64;

    /// <summary>The reports that are not applied yet, oldest first. Lock the list to access it.</summary>
    private readonly List<WriterTimes> _reports = [];
    private readonly Dictionary<int, long> _latestRecordMsByWriter = [];
    private long[] _reportedMsByWriter = [];
    private volatile HeldBack? _heldBack;
    private volatile bool _awaitsLookahead;

    public TimedTopic Topic => topic;

    public TopicPartition Partition => partition;

    /// <summary>
    /// The watermark that the steps use. It never moves back, and does not advance until the first report has shown
    /// which writers exist.
    /// </summary>
    public long TimeMs { get; private set; } = -1;

    /// <summary>
    /// The time that all writers have reached. It becomes <see cref="TimeMs"/> after the steps have emitted the results
    /// that waited for it.
    /// </summary>
    public long NextMs { get; private set; } = -1;

    /// <summary>The task's progress while the watermark is behind the task's stream time; otherwise null.</summary>
    public HeldBack? HeldBackProgress => _heldBack;

    /// <summary>
    /// Whether a lookahead is running, which scans the timestamps of a large backlog of unread records. The task should
    /// wait, because every window that it opened in the meantime would stay in memory.
    /// </summary>
    public bool AwaitsLookahead
    {
        get => _awaitsLookahead;
        set => _awaitsLookahead = value;
    }

    /// <summary>The writers that are ahead of the watermark, with the highest timestamps of their records.</summary>
    public IEnumerable<KeyValuePair<int, long>> WritersAhead =>
        _latestRecordMsByWriter.Where(writer => writer.Value > TimeMs);

    /// <summary>Restores the committed watermark.</summary>
    public void Restore(long timeMs)
    {
        NextMs = timeMs;
        TimeMs = timeMs;
    }

    /// <summary>Notes the time of a writer's record that the task is about to process.</summary>
    /// <returns>The latest time of its writer.</returns>
    public long Observe(int writer, long timeMs)
    {
        ref var writerTimeMs =
            ref CollectionsMarshal.GetValueRefOrAddDefault(_latestRecordMsByWriter, writer, out var isKnown);
        var previousTimeMs = isKnown ? writerTimeMs : -1;
        writerTimeMs = Math.Max(previousTimeMs, timeMs);
        if (previousTimeMs <= NextMs && timeMs > NextMs)
        {
            AdvanceToSlowestWriter();
        }

        return writerTimeMs;
    }

    public void AddReport(WriterTimes report)
    {
        lock (_reports)
        {
            if (_reports.Count == MaxReports)
            {
                _reports.RemoveAt(MaxReports - 1);
            }

            _reports.Add(report);
        }
    }

    /// <summary>Applies the newest report whose records the task has all processed.</summary>
    public void ApplyReports(long doneOffset)
    {
        lock (_reports)
        {
            // Search from the end: an older report may have a higher end offset, if it included a transaction marker
            // that was not yet recognized as one.
            var index = _reports.FindLastIndex(report => report.EndOffset <= doneOffset);
            if (index < 0)
            {
                return;
            }

            var timesMs = _reports[index].TimesMs.ToArray();
            for (var writer = 0; writer < timesMs.Length; writer++)
            {
                var previousMs = writer < _reportedMsByWriter.Length ? _reportedMsByWriter[writer] : -1;
                timesMs[writer] = Math.Max(timesMs[writer], previousMs);
            }

            _reportedMsByWriter = timesMs;
            _reports.RemoveRange(0, index + 1);
            AdvanceToSlowestWriter();
        }
    }

    /// <summary>Call it after the steps have closed all windows that were due by <see cref="NextMs"/>.</summary>
    public void PublishNextTime(long doneOffset, long latestMs)
    {
        TimeMs = NextMs;
        _heldBack = TimeMs < latestMs ? new HeldBack(doneOffset, latestMs) : null;
    }

    private void AdvanceToSlowestWriter()
    {
        var slowestMs = _reportedMsByWriter.Length == 0 ? -1 : long.MaxValue;
        for (var writer = 0; writer < _reportedMsByWriter.Length && slowestMs > NextMs; writer++)
        {
            var writerMs = Math.Max(_reportedMsByWriter[writer], _latestRecordMsByWriter.GetValueOrDefault(writer, -1));
            slowestMs = Math.Min(slowestMs, writerMs);
        }

        NextMs = Math.Max(NextMs, slowestMs);
    }
}
