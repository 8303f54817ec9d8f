using System.Collections.Concurrent;
using Milena.Faults.Checking;

namespace Milena.Faults.Transactions;

/// <summary>
/// Tracks transaction outcomes and compares them with what read-committed consumers received.
/// </summary>
/// <remarks>
/// Each transaction copies records of the load, and commits the offsets up to which it has read them. Since every
/// record of the load has to be copied once, the copies alone tell what was lost, doubled or torn, also by transactions
/// of which no client knows how they have ended.
/// </remarks>
/// <param name="clock">Time since the campaign began.</param>
public sealed class TransactionLedger(Func<TimeSpan> clock)
{
    private readonly ConcurrentDictionary<long, (bool IsCommitted, TimeSpan At)> _outcomes = new();
    private long _lastTransaction;
    private int _committed;

    public int Committed => Volatile.Read(ref _committed);

    public int Aborted => _outcomes.Count - Committed;

    /// <returns>The number of a new transaction.</returns>
    public long Begin() => Interlocked.Increment(ref _lastTransaction);

    /// <summary>
    /// The cluster has acknowledged the end of a transaction. Those whose clients got no response are not to be noted.
    /// </summary>
    public void End(long transaction, bool isCommitted)
    {
        if (!_outcomes.TryAdd(transaction, (isCommitted, clock())))
        {
            throw new InvalidOperationException($"Transaction {transaction} has ended already.");
        }

        if (isCommitted)
        {
            Interlocked.Increment(ref _committed);
        }
    }

    /// <param name="reader">The reader's name in the messages of violations.</param>
    /// <param name="copies">
    /// All that the reader was given; those of a partition in the order in which they came.
    /// </param>
    /// <param name="offsets">What the group has committed at the end, for each partition of the load.</param>
    public IReadOnlyList<Violation> Check(string reader, IReadOnlyList<FoundCopy> copies, IReadOnlyList<long> offsets)
    {
        var violations = CheckTransactions(reader, copies).ToList();
        var bySourcePartition = copies.ToLookup(copy => copy.Record.Partition);
        foreach (var source in bySourcePartition)
        {
            var committed = source.Key < offsets.Count ? offsets[source.Key] : 0;
            violations.AddRange(CheckSource(reader, source.Key, [.. source], committed));
        }

        foreach (var (partition, committed) in offsets.Index())
        {
            if (committed > 0 && !bySourcePartition.Contains(partition))
            {
                var text = $"{reader} was given no copy of the {committed} records whose offsets are committed";
                violations.Add(new Violation(ViolationKind.Lost, partition, TimeSpan.MaxValue, text));
            }
        }

        foreach (var source in copies.GroupBy(copy => (copy.Partition, Source: copy.Record.Partition)))
        {
            violations.AddRange(CheckOrder(reader, [.. source]));
        }

        return violations;
    }

    /// <summary>Checks that each transaction is atomic and matches the outcome reported to its client.</summary>
    private IEnumerable<Violation> CheckTransactions(string reader, IReadOnlyList<FoundCopy> copies)
    {
        var found = copies.GroupBy(copy => copy.Record.Transaction)
            .ToDictionary(
                transaction => transaction.Key,
                transaction => (Count: transaction.Count(), First: transaction.First()));
        foreach (var (transaction, (count, first)) in found)
        {
            if (_outcomes.TryGetValue(transaction, out var end) && !end.IsCommitted)
            {
                yield return new(
                    ViolationKind.AbortedRead,
                    first.Partition,
                    end.At,
                    $"transaction {transaction} was aborted, and {reader} was given {count} of its {first.Record.Count} records, the first at offset {first.Offset}");
            }
            else if (count != first.Record.Count)
            {
                yield return new(
                    ViolationKind.Torn,
                    first.Partition,
                    GetEndTime(transaction),
                    $"{reader} was given {count} of the {first.Record.Count} records of transaction {transaction}, the first at offset {first.Offset}");
            }
        }

        foreach (var (transaction, end) in _outcomes.Where(end => end.Value.IsCommitted && !found.ContainsKey(end.Key)))
        {
            yield return new(
                ViolationKind.Lost,
                -1,
                end.At,
                $"transaction {transaction} was committed, and {reader} was given none of its records");
        }
    }

    /// <summary>
    /// Of one partition of the load, each record below the committed offset was copied once, and no other.
    /// </summary>
    private IEnumerable<Violation> CheckSource(
        string reader, int partition, IReadOnlyList<FoundCopy> copies, long committed)
    {
        var seen = new Dictionary<long, FoundCopy>(copies.Count);
        foreach (var copy in copies)
        {
            if (!seen.TryAdd(copy.Record.Offset, copy))
            {
                var first = seen[copy.Record.Offset];
                yield return new(
                    ViolationKind.Duplicated, copy.Partition, GetEndTime(copy.Record.Transaction),
                    $"{reader} was given two copies of offset {copy.Record.Offset} of partition {partition}: by transaction {first.Record.Transaction} at {first.Offset}, and by {copy.Record.Transaction} at {copy.Offset}");
            }
        }

        var ahead = seen.Where(pair => pair.Key >= committed).Select(pair => pair.Value).ToList();
        if (ahead.Count > 0)
        {
            yield return new(
                ViolationKind.Torn, partition, GetEndTime(ahead[0].Record.Transaction),
                $"{reader} was given the copy of offset {ahead[0].Record.Offset} by transaction {ahead[0].Record.Transaction}, and the group's offset is {committed}; {ahead.Count} such in all");
        }

        var missing = committed - (seen.Count - seen.Keys.Count(offset => offset >= committed));
        if (missing > 0)
        {
            var first = 0L;
            while (seen.ContainsKey(first))
            {
                first++;
            }

            yield return new(
                ViolationKind.Lost,
                partition,
                TimeSpan.MaxValue,
                $"{reader} was given no copy of offset {first}, and the group's offset is {committed}; {missing} such in all");
        }
    }

    /// <summary>Checks that the copies from one source partition are in source order.</summary>
    private IEnumerable<Violation> CheckOrder(string reader, IReadOnlyList<FoundCopy> copies) =>
        copies.Zip(copies.Skip(1))
            .Where(pair => pair.Second.Record.Offset < pair.First.Record.Offset)
            .Select(pair => new Violation(
                ViolationKind.Reordered, pair.Second.Partition, GetEndTime(pair.Second.Record.Transaction),
                $"{reader} was given the copy of offset {pair.Second.Record.Offset} of partition {pair.Second.Record.Partition} at {pair.Second.Offset}, after that of {pair.First.Record.Offset}"));

    private TimeSpan GetEndTime(long transaction) =>
        _outcomes.TryGetValue(transaction, out var end) ? end.At : TimeSpan.MaxValue;
}
