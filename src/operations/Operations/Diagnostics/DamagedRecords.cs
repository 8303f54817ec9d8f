namespace Milena.Operations.Diagnostics;

/// <summary>Finds records that a broker cannot read from its disk, or has given up.</summary>
internal sealed class DamagedRecords : ICheck
{
    public IEnumerable<Finding> Look(Facts facts) =>
        from broker in facts.Brokers
        from damage in broker.Report?.Damage ?? []
        let danger = damage is { HasOtherReplicas: true, IsLost: false } ? Danger.Warning : Danger.Serious
        select new Finding(danger, Problem(broker.Id, damage), Remedy(damage))
        {
            About = $"{broker.Id} {damage.Partition} {damage.From}",
            Subject = Subject.Broker(broker.Id),
        };

    private static string Problem(int brokerId, DamageFacts damage) =>
        $"Broker {brokerId} {(damage.IsLost ? "has lost" : "cannot read")} the records of {damage.Partition} "
        + $"at offsets {damage.From} to {damage.To - 1}: {damage.Reason}.";

    private static string Remedy(DamageFacts damage)
    {
        var acceptLoss = $"start the broker with --set milena.repair.accept-loss={damage.Partition} to go on without them";
        return damage switch
        {
            { IsLost: true } =>
                "Consumers skip these offsets. Stop the broker and put the segment's file back from a copy of the disk, or write the records again; "
                + "files named *.log.damaged in the partition's folder may hold some of them. Check the disk. This alert ends when the broker restarts.",
            { HasOtherReplicas: true } =>
                "The broker copies them from another replica. If this alert stays, start the brokers that are down; "
                + $"if no replica has the records, {acceptLoss}. Check the disk.",
            _ => $"There is no other replica, and consumers stop at offset {damage.From}. "
                + $"Stop the broker and put the file back from a copy of the disk, or {acceptLoss}. Check the disk.",
        };
    }
}
