using System.Globalization;
using Milena.Model;

namespace Milena.Operations.Diagnostics;

/// <summary>Finds records that a broker cannot read from its disk, or has declared lost.</summary>
internal sealed class DamagedRecords : ICheck
{
    public IEnumerable<Finding> Check(Facts facts) =>
        from broker in facts.Brokers
        from damage in broker.Report?.Damage ?? []
        let canBeCopied = damage.HasOtherReplicas && !IsDamagedElsewhere(facts, broker.Id, damage)
        let danger = canBeCopied && !damage.IsLost ? Danger.Warning : Danger.Serious
        let remedy = DescribeRemedy(broker.Report!, damage, canBeCopied)
        select new Finding(danger, DescribeProblem(broker.Id, damage), remedy)
        {
            About = $"{broker.Id} {damage.Partition} {damage.From}",
            Subject = Subject.Broker(broker.Id),
            Symptoms = [CreateSymptom(broker, ParsePartition(damage))],
        };

    private static TopicPartition ParsePartition(DamageFacts damage)
    {
        var dash = damage.Partition.LastIndexOf('-');
        return new(
            damage.Partition[..dash], int.Parse(damage.Partition.AsSpan(dash + 1), CultureInfo.InvariantCulture));
    }

    private static Symptom CreateSymptom(BrokerFacts broker, TopicPartition partition)
    {
        var directory = broker.Directories.FirstOrDefault(
            candidate => candidate.Replicas.Any(replica => replica.Partition == partition && !replica.IsFuture));
        return new(SymptomKind.Damaged, broker.Id, directory?.Path, partition);
    }

    private static bool IsDamagedElsewhere(Facts facts, int brokerId, DamageFacts damage) =>
        facts.Brokers.Where(broker => broker.Id != brokerId).SelectMany(broker => broker.Report?.Damage ?? [])
            .Any(other => other.Partition == damage.Partition && other.From < damage.To && damage.From < other.To);

    private static string DescribeProblem(int brokerId, DamageFacts damage)
    {
        if (damage.LacksMarker)
        {
            return $"Broker {brokerId} lacks the marker of a transaction in {damage.Partition} "
                + $"at offsets {damage.From} to {damage.To - 1}: {damage.Reason}.";
        }

        if (damage.IsCutByFollower)
        {
            return $"Broker {brokerId} had committed records of {damage.Partition} from offset {damage.From} on "
                + $"that the partition has lost: {damage.Reason}.";
        }

        if (damage.ConflictsWithTier)
        {
            return $"Broker {brokerId} has a conflict in {damage.Partition} at or after offset {damage.From}: "
                + $"{damage.Reason}.";
        }

        if (IsLostTail(damage))
        {
            return $"Broker {brokerId} has lost any records that {damage.Partition} had "
                + $"from offset {damage.From} on: {damage.Reason}.";
        }

        return $"Broker {brokerId} {(damage.IsLost ? "has lost" : "cannot read")} the records of {damage.Partition} "
            + $"at offsets {damage.From} to {damage.To - 1}: {damage.Reason}.";
    }

    /// <summary>A broker reports an empty range if it does not know where its log ended.</summary>
    private static bool IsLostTail(DamageFacts damage) => damage.IsLost && damage.To == damage.From;

    /// <summary>
    /// The value of <c>milena.repair.accept-loss</c>. It spans all unreadable ranges of the partition, because a
    /// segment is repaired only as a whole.
    /// </summary>
    private static string FormatAcceptedLoss(NodeReport report, DamageFacts damage)
    {
        var ranges = report.Damage.Where(other => other.Partition == damage.Partition && !other.IsLost).ToList();
        if (!report.AcceptsLossByRange || ranges.Count == 0)
        {
            return damage.Partition;
        }

        return $"{damage.Partition}:{ranges.Min(range => range.From)}-{ranges.Max(range => range.To) - 1}";
    }

    private static string DescribeRemedy(NodeReport report, DamageFacts damage, bool canBeCopied)
    {
        const string putBack = "Stop the broker and put the segment's file back from a copy of the disk";
        var acceptLoss = $"start the broker with --set milena.repair.accept-loss={FormatAcceptedLoss(report, damage)} "
            + "to go on without them";
        var remedy = damage switch
        {
            { LacksMarker: true } =>
                "Consumers may get aborted records of that producer there, or miss committed ones. Compare them with "
                + "what the application committed, and write corrections. This alert ends when the broker restarts.",
            { IsCutByFollower: true } =>
                "The partition has continued without these records, and may have reused their offsets long ago. "
                + "Leave the groups' offsets as they are: a reset would repeat all newer records. Write those lost "
                + "records again that no newer ones have replaced. This alert ends when the broker restarts.",
            { ConflictsWithTier: true } =>
                "Consumers get the disk's records, and the disk fills. Choose which records to keep: see "
                + "'Resolve a conflict' on the manual's page on tiered storage.",
            _ when IsLostTail(damage) =>
                $"New records reuse these offsets, so reset the groups that had read further to offset {damage.From}, "
                + "and write the lost records again. This alert ends when the broker restarts.",
            { IsLost: true } =>
                $"Consumers skip these offsets. {putBack}, or write the records again; files named *.log.damaged in the partition's folder may "
                + "hold some of them. This alert ends when the broker restarts.",
            _ when canBeCopied =>
                "The broker copies them from another replica. If this alert stays, start the brokers that are down; "
                + $"if no replica has the records, {acceptLoss}.",
            { HasOtherReplicas: true } =>
                $"Another replica is damaged there too. If none is intact, consumers stop at offset {damage.From}. {putBack}, or {acceptLoss}.",
            _ => $"There is no other replica, and consumers stop at offset {damage.From}. {putBack}, or {acceptLoss}.",
        };
        // These two follow from a loss that may have been on another broker.
        var diskAdvice = damage.IsCutByFollower || damage.ConflictsWithTier ? "" : " Check the disk.";
        return $"{remedy}{DescribeEffectOnTopic(ParsePartition(damage).Topic)}{diskAdvice}";
    }

    private static string DescribeEffectOnTopic(string topic) => topic switch
    {
        "_schemas" => " The records are schemas: import the lost ones with their ids, or their records cannot be read.",
        "__consumer_offsets" =>
            " The records are committed offsets: without them, groups go back to an earlier commit or reset.",
        "__transaction_state" =>
            " The records are the state of transactions: without them, one may stay open until an operator aborts it.",
        _ => "",
    };
}
