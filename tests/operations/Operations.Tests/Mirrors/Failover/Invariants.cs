using Milena.Client;
using Milena.Model;
using Milena.Operations.Mirrors;
using Milena.Operations.Tests.Mirrors.Failover.Sites;

namespace Milena.Operations.Tests.Mirrors.Failover;

/// <summary>
/// The invariants that every plan must keep. Each method records violations in the history under its own name. No I/O.
/// </summary>
internal static class Invariants
{
    /// <param name="log">A topic's committed records, while no transaction is open.</param>
    public static void AcknowledgedRecordsSurvive(
        this History history, string topic, IReadOnlyList<StoredRecord> log) => history.ExpectNone(
        history.GetRecordsToKeep(topic).ExceptBy(log.Select(record => record.Id), record => record.Id),
        nameof(AcknowledgedRecordsSurvive),
        "not in the log");

    /// <summary>
    /// Each visible record is committed and appears only at its acknowledged offset.
    /// </summary>
    public static void OnlyAcknowledgedRecordsAreVisible(this History history, IReadOnlyList<StoredRecord> log) =>
        history.ExpectNone(
            from stored in log
            let sent = history[stored.Id]
            where sent.Outcome != Outcome.Committed
                || sent.IsLost
                || sent.Partition != stored.Partition
                || sent.Offset != stored.Offset
            select $"{sent} is {sent.Outcome}, and lies at {stored.Offset}",
            nameof(OnlyAcknowledgedRecordsAreVisible),
            "in the log");

    /// <summary>
    /// Each lost record is at or after its partition's reported end offset, or in a transaction reported as open.
    /// </summary>
    /// <param name="topics">
    /// The mirror's description of its topics before the forced cutover. Partitions that it never saw are not checked.
    /// </param>
    public static void LossIsReported(
        this History history,
        IEnumerable<SentRecord> lost,
        IReadOnlyList<MirrorTopic> topics,
        IReadOnlyList<MirrorGap> gaps)
    {
        var open = topics.SelectMany(topic => topic.Partitions.Where(partition => partition.HasOpenTransaction)
            .Select(partition => new TopicPartition(topic.Name, partition.Partition))).ToHashSet();
        history.ExpectNone(
            from record in lost
            join gap in gaps on record.Partition equals gap.Partition
            where record.Offset < gap.EndOffset && !(record.IsTransactional && open.Contains(record.Partition))
            select $"{record} is before {gap.EndOffset}",
            nameof(LossIsReported),
            "lost, but before the reported end");
    }

    public static void EveryRecordIsProcessed(
        this History history, string application, IEnumerable<int> expected, IEnumerable<int> processed) =>
        history.ExpectNone(
            expected.Except(processed), nameof(EveryRecordIsProcessed), $"{application} has skipped ids");

    public static void NoRecordIsProcessedTwice(
        this History history, string application, IEnumerable<int> processed, Func<int, bool> mayRepeat) =>
        history.ExpectNone(
            processed.CountBy(id => id).Where(id => id.Value > 1 && !mayRepeat(id.Key)).Select(id => id.Key),
            nameof(NoRecordIsProcessedTwice),
            $"{application} has repeated ids");

    public static void NoAbortedRecordIsProcessed(
        this History history, string application, IEnumerable<int> processed) => history.ExpectNone(
        history.Records.Where(record => record.Outcome != Outcome.Committed)
            .IntersectBy(processed, record => record.Id),
        nameof(NoAbortedRecordIsProcessed),
        $"{application} has processed");

    /// <summary>
    /// No group offset exceeds the end of a writable topic, because the group would skip the next records.
    /// </summary>
    public static void PositionsLieWithinTheLog(
        this History history, string application, IReadOnlyDictionary<TopicPartition, CommittedOffset> positions,
        IReadOnlyDictionary<TopicPartition, long> ends) => history.ExpectNone(
            from position in positions
            join end in ends on position.Key equals end.Key
            where position.Value.Offset > end.Value
            select $"{position.Value.Offset} of {end.Value} in {end.Key}",
            nameof(PositionsLieWithinTheLog),
            $"{application} stands at");

    /// <param name="counts">
    /// By partition: the newest row of a query that counts the records of <paramref name="topic"/>.
    /// </param>
    public static void StateMatchesTheRecords(
        this History history, string topic, IReadOnlyDictionary<int, int> counts) => history.ExpectNone(
        history.GetRecordsToProcess(topic)
            .CountBy(record => record.Partition.Partition)
            .Where(truth => counts.GetValueOrDefault(truth.Key) != truth.Value)
            .Select(
                truth => $"{counts.GetValueOrDefault(truth.Key)} for {truth.Value} records in partition {truth.Key}"),
        nameof(StateMatchesTheRecords),
        "the table counts");

    /// <param name="records">The records of a transaction whose commit was acknowledged.</param>
    public static void CommittedTransactionsAreWhole(this History history, IEnumerable<SentRecord> records) =>
        history.ExpectNone(
            records.Where(record => record.IsLost),
            nameof(CommittedTransactionsAreWhole),
            "aborted by the switch, then committed");

    /// <param name="given">Every ID that any of the clusters has assigned, with its owner.</param>
    public static void IdsAreGivenOnce(this History history, string kind, IEnumerable<(long Id, string Owner)> given) =>
        history.ExpectNone(
            given.Distinct().GroupBy(entry => entry.Id, entry => entry.Owner).Where(owners => owners.Count() > 1)
                .Select(owners => $"{owners.Key} to {string.Join(" and ", owners)}"),
            nameof(IdsAreGivenOnce),
            $"{kind} ids");
}
