using System.Collections.Concurrent;
using Milena.Model;

namespace Milena.Operations.Tests.Mirrors.Failover;

internal enum Outcome
{
    /// <summary>Not acknowledged yet, or within an open transaction.</summary>
    Open,
    Committed,
    Aborted,
}

/// <summary>A record that a producer has sent, and what has become of it.</summary>
internal sealed class SentRecord(int id, TopicPartition partition, DateTimeOffset timestamp)
{
    private const int KeyCount = 3;

    public int Id => id;

    public TopicPartition Partition => partition;

    public DateTimeOffset Timestamp => timestamp;

    public string Key => $"key{id % KeyCount}";

    /// <summary>Every 29th value is large, so that one fetch does not always return all records.</summary>
    public string Value =>
        $$"""{"id":{{id}},"part":{{partition.Partition}},"pad":"{{new string('.', id % 29 == 0 ? 200_000 : id % 50)}}"}""";

    /// <summary>The acknowledged offset, or -1 before the acknowledgement.</summary>
    public long Offset { get; set; } = -1;

    public bool IsTransactional { get; set; }

    public Outcome Outcome { get; set; }

    /// <summary>Whether the record was missing on the target after a forced cutover.</summary>
    public bool IsLost { get; set; }

    public bool IsPurged { get; set; }

    public override string ToString() => $"#{id} at {partition}:{Offset}";
}

/// <summary>The model: all records that were sent, and the invariants that were found broken. No I/O.</summary>
/// <param name="compactedTopic">The name of the only compacted topic.</param>
internal sealed class History(string compactedTopic)
{
    private readonly Dictionary<int, SentRecord> _records = [];
    private DateTimeOffset _lastTimestamp;

    /// <summary>The id of the newest record.</summary>
    public int LastId { get; private set; }

    public IEnumerable<SentRecord> Records => _records.Values;

    /// <summary>A run goes on after a violation, so that one fault does not hide another.</summary>
    public ConcurrentQueue<string> Violations { get; } = [];

    public bool HasOpenTransaction => Records.Any(record => record is { Outcome: Outcome.Open, IsLost: false });

    public SentRecord this[int id] => _records[id];

    public int NextId() => ++LastId;

    /// <summary>
    /// Timestamps are some milliseconds apart, so that each batch of the compacted topic rolls a segment.
    /// </summary>
    public SentRecord Add(TopicPartition partition)
    {
        var now = DateTimeOffset.UtcNow;
        _lastTimestamp = (now > _lastTimestamp ? now : _lastTimestamp).AddMilliseconds(3);
        var record = new SentRecord(NextId(), partition, _lastTimestamp);
        _records.Add(record.Id, record);
        return record;
    }

    /// <summary>The records of a topic that each of its applications has to process.</summary>
    public IEnumerable<SentRecord> GetRecordsToProcess(string topic) =>
        Records.Where(
            record => record.Partition.Topic == topic
                && record is { Outcome: Outcome.Committed, IsLost: false }
                && !IsSuperseded(record));

    /// <summary>The records that a topic has to hold.</summary>
    public IEnumerable<SentRecord> GetRecordsToKeep(string topic) =>
        GetRecordsToProcess(topic).Where(record => !record.IsPurged);

    public void AddViolation(string invariant, string details) => Violations.Enqueue($"{invariant}: {details}");

    /// <summary>Records a violation if there are any <paramref name="offenders"/>.</summary>
    public void ExpectNone<T>(IEnumerable<T> offenders, string invariant, string details)
    {
        if (offenders.ToList() is { Count: > 0 } found)
        {
            AddViolation(invariant, $"{details} ({found.Count}): {string.Join(", ", found.Take(6))}");
        }
    }

    /// <summary>
    /// Whether compaction may have removed the record because a later one has the same key. This holds even if the
    /// later record is lost, because the source may have compacted before the mirror copied either.
    /// </summary>
    private bool IsSuperseded(SentRecord record) => record.Partition.Topic == compactedTopic && Records.Any(later =>
        later.Id > record.Id
            && later.Outcome == Outcome.Committed
            && later.Partition == record.Partition
            && later.Key == record.Key);
}
