namespace Milena.Operations.Diagnostics;

/// <summary>Finds brokers whose <c>milena.repair.accept-loss</c> names a partition without offsets.</summary>
internal sealed class UnlimitedLossAcceptance : ICheck
{
    public IEnumerable<Finding> Check(Facts facts) =>
        from broker in facts.Brokers
        let partitions = broker.Report?.PartitionsAcceptingAnyLoss ?? []
        where partitions.Count > 0
        select new Finding(
            Danger.Warning,
            $"Broker {broker.Id} gives up any records of {Checks.Names(partitions)} that no running replica has, "
                + "also after later damage.",
            "Restart it without milena.repair.accept-loss, or name offsets there.")
        {
            About = $"{broker.Id}",
            Subject = Subject.Broker(broker.Id),
        };
}
