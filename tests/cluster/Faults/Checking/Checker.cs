namespace Milena.Faults.Checking;

/// <summary>
/// Checks that the clients' observations of a partition agree with each other and with each replica's final log.
/// </summary>
/// <remarks>
/// The logs aren't compacted and retention deletes nothing, so the final logs are complete. As in Jepsen's Kafka
/// workload, every observation of an offset (an acknowledgement, a read, or a replica's final content) must show the
/// same value.
/// </remarks>
public sealed class Checker
{
    private readonly PartitionHistory _history;
    private readonly IReadOnlyList<ReplicaLog> _replicas;
    private readonly bool _ordered;

    /// <summary>Only violations need these times, and a campaign at full load has tens of millions.</summary>
    private readonly Lazy<Dictionary<Value, TimeSpan>> _firstSeen;

    /// <summary>The distinct record lists. Identical replicas share one list, which is checked only once.</summary>
    private readonly IReadOnlyList<IReadOnlyList<Placed>> _logs;

    private readonly List<Violation> _violations = [];

    private Checker(PartitionHistory history, IReadOnlyList<ReplicaLog> replicas, bool ordered)
    {
        _history = history;
        _replicas = replicas;
        _ordered = ordered;
        _logs =
        [
            .. replicas.Select(replica => replica.Records)
                .Distinct<IReadOnlyList<Placed>>(ReferenceEqualityComparer.Instance),
        ];
        _firstSeen = new(CollectFirstSeenTimes);
    }

    /// <param name="ordered">The writers were idempotent: no value may come twice or out of its order.</param>
    public static IReadOnlyList<Violation> Check(
        PartitionHistory history, IReadOnlyList<ReplicaLog> replicas, bool ordered)
    {
        var checker = new Checker(history, replicas, ordered);
        checker.FindLost();
        checker.FindReusedOffsets();
        checker.FindMissed();
        checker.FindResurrectedRecords();
        checker.FindDifferences();
        foreach (var replica in replicas)
        {
            checker.FindDuplicatesAndReordering($"on node {replica.Node}", replica.Records);
        }

        foreach (var (reader, reads) in history.Reads)
        {
            // A reader that goes back sees all of it again; what it saw at each offset counts once.
            checker.FindDuplicatesAndReordering(
                $"for {reader}", [.. reads.DistinctBy(read => read.Offset).OrderBy(read => read.Offset)]);
        }

        foreach (var (reader, at, error) in history.Errors)
        {
            checker.AddViolation(ViolationKind.ThrownBack, at, $"{reader}: {error}");
        }

        return checker._violations;
    }

    private Dictionary<Value, TimeSpan> CollectFirstSeenTimes()
    {
        var times = new Dictionary<Value, TimeSpan>();
        foreach (var placed in _history.Acknowledged.Concat(_history.Reads.Values.SelectMany(reads => reads)))
        {
            times.TryAdd(placed.Value, placed.At);
        }

        return times;
    }

    /// <summary>A record counts once, however many replicas lack it and whoever saw it.</summary>
    private void FindLost()
    {
        var logs = _logs.Select(log => new Content(log)).ToList();
        var acknowledged = _history.Acknowledged.Select(placed => (Placed: placed, How: "acknowledged"));
        var read = _history.Reads.Select(reads => (How: $"read by {reads.Key}", reads.Value))
            .SelectMany(reads => reads.Value.Select(placed => (Placed: placed, reads.How)));
        var reported = new HashSet<Value>();
        foreach (var (placed, how) in acknowledged.Concat(read))
        {
            var isLost = !IsDeleted(placed) && logs.Exists(log => !log.Holds(placed));
            if (isLost && reported.Add(placed.Value))
            {
                var lacking = _replicas.Select(
                    replica => (replica.Node, Log: logs.Find(log => log.Records == replica.Records)!))
                    .Where(replica => !replica.Log.Holds(placed));
                var contents = lacking.Select(
                    replica => $"node {replica.Node} holds {replica.Log.At(placed.Offset)} there");
                AddViolation(
                    ViolationKind.Lost,
                    placed.At,
                    $"{placed.Value} was {how} at offset {placed.Offset}; {string.Join(", ", contents)}");
            }
        }
    }

    private void FindReusedOffsets()
    {
        var values = new Dictionary<long, Value>();
        var observations = _history.Acknowledged.Concat(_history.Reads.Values.SelectMany(reads => reads))
            .Concat(_logs.SelectMany(log => log));
        var reported = new HashSet<long>();
        foreach (var (offset, value, at) in observations.Where(placed => placed.Offset != Placed.Unknown))
        {
            var isReused = !values.TryAdd(offset, value) && values[offset] != value;
            if (isReused && reported.Add(offset))
            {
                AddViolation(
                    ViolationKind.OffsetReused,
                    _firstSeen.Value.GetValueOrDefault(value, at),
                    $"offset {offset} showed {values[offset]} and {value}");
            }
        }
    }

    /// <summary>Reports records that a reader skipped between the first and last offsets that it read.</summary>
    private void FindMissed()
    {
        foreach (var (reader, reads) in _history.Reads)
        {
            var seen = reads.Select(read => read.Offset).ToHashSet();
            var first = seen.Min();
            var last = seen.Max();
            foreach (var record in _logs.SelectMany(log => log).DistinctBy(record => record.Offset))
            {
                if (record.Offset > first && record.Offset < last && !seen.Contains(record.Offset))
                {
                    AddViolation(
                        ViolationKind.Missed,
                        _firstSeen.Value.GetValueOrDefault(record.Value, TimeSpan.MaxValue),
                        $"{reader} never saw {record.Value} at offset {record.Offset}");
                }
            }
        }
    }

    /// <summary>
    /// No replica holds a record of an earlier topic, and no reader is given a deleted one. The bytes of deleted
    /// records stay on a disk as long as their segment.
    /// </summary>
    private void FindResurrectedRecords()
    {
        foreach (var replica in _replicas)
        {
            foreach (var placed in replica.Records.Where(IsOfEarlierTopic))
            {
                AddViolation(
                    ViolationKind.Returned,
                    placed.At,
                    $"{placed.Value} of an earlier topic lies at offset {placed.Offset} on node {replica.Node}");
            }
        }

        foreach (var (reader, reads) in _history.Reads)
        {
            foreach (var placed in reads.Where(placed => IsDeleted(placed) || IsOfEarlierTopic(placed)))
            {
                AddViolation(
                    ViolationKind.Returned,
                    placed.At,
                    $"{placed.Value} at offset {placed.Offset} was deleted, and then read by {reader}");
            }
        }
    }

    private bool IsOfEarlierTopic(Placed placed) => placed.Value.Writer < _history.FirstWriter;

    private bool IsDeleted(Placed placed) => placed.Offset != Placed.Unknown && placed.Offset < _history.StartOffset;

    private void FindDuplicatesAndReordering(string where, IReadOnlyList<Placed> records)
    {
        if (!_ordered || NumbersAscendForEachWriter(records))
        {
            return;
        }

        var offsets = new Dictionary<Value, long>();
        var last = new Dictionary<int, long>();
        foreach (var (offset, value, at) in records)
        {
            var seen = _firstSeen.Value.GetValueOrDefault(value, at);
            if (!offsets.TryAdd(value, offset))
            {
                AddViolation(
                    ViolationKind.Duplicated, seen, $"{value} lies at offsets {offsets[value]} and {offset} {where}");
            }
            else if (last.TryGetValue(value.Writer, out var number) && value.Number < number)
            {
                AddViolation(
                    ViolationKind.Reordered,
                    seen,
                    $"{value} at offset {offset} comes after {new Value(value.Writer, number)} {where}");
            }

            last[value.Writer] = value.Number;
        }
    }

    /// <summary>Rules out duplicates and reordering without a table of all values.</summary>
    private static bool NumbersAscendForEachWriter(IReadOnlyList<Placed> records)
    {
        var lastNumbers = new Dictionary<int, long>();
        foreach (var (_, value, _) in records)
        {
            if (lastNumbers.TryGetValue(value.Writer, out var lastNumber) && value.Number <= lastNumber)
            {
                return false;
            }

            lastNumbers[value.Writer] = value.Number;
        }

        return true;
    }

    private void FindDifferences()
    {
        // Replicas delete records by whole segments, each at its own time.
        if (_history.StartOffset > 0)
        {
            return;
        }

        foreach (var replica in _replicas.Skip(1).Where(replica => replica.Digest != _replicas[0].Digest))
        {
            AddViolation(
                ViolationKind.ReplicasDiffer,
                TimeSpan.MaxValue,
                $"nodes {_replicas[0].Node} and {replica.Node}: {_replicas[0].Records.Count} and {replica.Records.Count} records, digests {_replicas[0].Digest} and {replica.Digest}");
        }
    }

    private void AddViolation(ViolationKind kind, TimeSpan at, string text) =>
        _violations.Add(new(kind, _history.Partition, at, text));

    /// <summary>What a log holds, by offset and by value.</summary>
    private sealed class Content(IReadOnlyList<Placed> records)
    {
        private readonly Dictionary<long, Value> _offsets = OffsetsOf(records);
        private readonly Lazy<HashSet<Value>> _values = new(() => [.. records.Select(record => record.Value)]);

        public IReadOnlyList<Placed> Records { get; } = records;

        public bool Holds(Placed placed)
        {
            if (placed.Offset == Placed.Unknown)
            {
                return _values.Value.Contains(placed.Value);
            }

            return _offsets.TryGetValue(placed.Offset, out var stored) && stored == placed.Value;
        }

        /// <summary>Describes the value at an offset for use in a message.</summary>
        public string At(long offset) => _offsets.TryGetValue(offset, out var there) ? $"{there}" : "nothing";

        private static Dictionary<long, Value> OffsetsOf(IReadOnlyList<Placed> records)
        {
            var offsets = new Dictionary<long, Value>(records.Count);
            foreach (var record in records)
            {
                offsets[record.Offset] = record.Value;
            }

            return offsets;
        }
    }
}
