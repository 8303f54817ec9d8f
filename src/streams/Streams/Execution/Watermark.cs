using System.Runtime.InteropServices;
using Milena.Model;

namespace Milena.Streams;

/// <summary>How far the writers of a partition were at one moment.</summary>
/// <param name="EndOffset">All that they had written lies before it.</param>
/// <param name="TimesMs">For each writer, by its partition. One at least.</param>
internal sealed record WriterTimes(long EndOffset, IReadOnlyList<long> TimesMs);

/// <summary>How far a task has read a partition.</summary>
/// <param name="LatestMs">The time that the task had reached, which the watermark had not.</param>
internal sealed record HeldBack(long DoneOffset, long LatestMs);

/// <summary>The time that the slowest writer of one partition of a <see cref="TimedTopic"/> has reached.</summary>
/// <remarks>
/// Records tell of their writers. Of writers that send none, because they have nothing to read or nothing for this partition, the task hears
/// through <see cref="Tell"/>. That and <see cref="Held"/> are for any thread, the rest is for the task's own.
/// </remarks>
internal sealed class Watermark(TimedTopic topic, TopicPartition partition)
{
    /// <summary>While a task is far behind, a report takes the place of the last one: the records on the way tell of their writers.</summary>
    private const int MostReports = 64;

    /// <summary>The oldest first. Also the lock for itself.</summary>
    private readonly List<WriterTimes> _reports = [];
    private readonly Dictionary<int, long> _sentMs = [];
    private long[] _reportedMs = [];
    private volatile HeldBack? _held;

    public TimedTopic Topic => topic;

    public TopicPartition Partition => partition;

    /// <summary>The steps go by it. It never moves back, and stands still until the first report has said which writers there are.</summary>
    public long TimeMs { get; private set; } = -1;

    /// <summary>The time that the writers have reached. It becomes <see cref="TimeMs"/> when the steps have given on what waited for it.</summary>
    public long NextMs { get; private set; } = -1;

    /// <summary>Null while the watermark holds nothing back.</summary>
    public HeldBack? Held => _held;

    /// <summary>The writers that are ahead of it, with the latest times of their records.</summary>
    public IEnumerable<KeyValuePair<int, long>> Ahead => _sentMs.Where(writer => writer.Value > TimeMs);

    /// <summary>Has it go on at the time that was committed.</summary>
    public void GoOn(long timeMs) => TimeMs = NextMs = timeMs;

    /// <summary>The task takes a record in hand.</summary>
    /// <returns>The latest time of its writer.</returns>
    public long Hear(int writer, long timeMs)
    {
        ref var sentMs = ref CollectionsMarshal.GetValueRefOrAddDefault(_sentMs, writer, out var isKnown);
        var beforeMs = isKnown ? sentMs : -1;
        sentMs = Math.Max(beforeMs, timeMs);
        if (beforeMs <= NextMs && timeMs > NextMs)
        {
            Advance();
        }

        return sentMs;
    }

    public void Tell(WriterTimes report)
    {
        lock (_reports)
        {
            if (_reports.Count == MostReports)
            {
                _reports.RemoveAt(MostReports - 1);
            }

            _reports.Add(report);
        }
    }

    /// <summary>Takes the last report over whose records the task is done with.</summary>
    public void Follow(long doneOffset)
    {
        lock (_reports)
        {
            // An earlier one may end behind it, at a marker that was not known to be one then.
            if (_reports.FindLastIndex(report => report.EndOffset <= doneOffset) is >= 0 and var last)
            {
                _reportedMs = [.. _reports[last].TimesMs.Select((timeMs, writer) =>
                    Math.Max(timeMs, writer < _reportedMs.Length ? _reportedMs[writer] : -1))];
                _reports.RemoveRange(0, last + 1);
                Advance();
            }
        }
    }

    /// <summary>The steps have closed what was due by <see cref="NextMs"/>.</summary>
    public void MoveOn(long doneOffset, long latestMs)
    {
        TimeMs = NextMs;
        _held = TimeMs < latestMs ? new HeldBack(doneOffset, latestMs) : null;
    }

    private void Advance()
    {
        var slowestMs = _reportedMs.Length == 0 ? -1 : long.MaxValue;
        for (var writer = 0; writer < _reportedMs.Length && slowestMs > NextMs; writer++)
        {
            slowestMs = Math.Min(slowestMs, Math.Max(_reportedMs[writer], _sentMs.GetValueOrDefault(writer, -1)));
        }

        NextMs = Math.Max(NextMs, slowestMs);
    }
}
