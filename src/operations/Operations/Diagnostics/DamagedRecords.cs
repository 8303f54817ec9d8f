using System.Globalization;
using Milena.Model;

namespace Milena.Operations.Diagnostics;

/// <summary>Finds records that a broker cannot read, and losses that the metadata does not have yet.</summary>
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
        if (damage.ConflictsWithTier)
        {
            return $"Broker {brokerId} has a conflict in {damage.Partition} at or after offset {damage.From}: "
                + $"{damage.Reason}.";
        }

        if (damage is { IsLost: true, IsMissingFromTier: false })
        {
            return $"Broker {brokerId} has found a loss in {damage.Partition} at offset {damage.From}: "
                + $"{damage.Reason}.";
        }

        return $"Broker {brokerId} cannot read the records of {damage.Partition} "
            + $"at offsets {damage.From} to {damage.To - 1}: {damage.Reason}.";
    }

    /// <summary>
    /// The value of <c>milena.repair.accept-loss</c>. It spans all unreadable ranges of the partition, because a
    /// segment is repaired only as a whole.
    /// </summary>
    private static string FormatAcceptedLoss(NodeReport report, DamageFacts damage)
    {
        var ranges = report.Damage.Where(other => other.Partition == damage.Partition && !other.IsLost).ToList();
        if (ranges.Count == 0)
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
            { ConflictsWithTier: true } =>
                "Consumers get the disk's records, and the disk fills. Choose which records to keep: see "
                + "'Resolve a conflict' on the manual's page on tiered storage.",
            { IsMissingFromTier: true } => "Put the object back, and restart the partition's leader.",
            { IsLost: true } =>
                "The cluster records the loss once it has a controller, and all brokers run release 0.6.0. "
                + "Then 'milena doctor' says what to do.",
            _ when canBeCopied =>
                "The broker copies them from another replica. If this alert stays, start the brokers that are down; "
                + $"if no replica has the records, {acceptLoss}.",
            { HasOtherReplicas: true } =>
                $"Another replica is damaged there too. If none is intact, consumers stop at offset {damage.From}. {putBack}, or {acceptLoss}.",
            _ => $"There is no other replica, and consumers stop at offset {damage.From}. {putBack}, or {acceptLoss}.",
        };
        var diskAdvice = damage.IsLost ? "" : " Check the disk.";
        return $"{remedy}{LostRecords.DescribeEffectOnTopic(ParsePartition(damage).Topic)}{diskAdvice}";
    }
}
