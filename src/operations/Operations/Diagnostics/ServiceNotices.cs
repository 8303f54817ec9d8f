namespace Milena.Operations.Diagnostics;

/// <summary>Reports what a node's services note although it may be intended, such as a default port in use.</summary>
internal sealed class ServiceNotices : ICheck
{
    public IEnumerable<Finding> Check(Facts facts) =>
        from broker in facts.Brokers
        from notice in broker.Report?.ServiceWarnings ?? []
        where notice.IsNotice
        select new Finding(Danger.Notice, $"Node {broker.Id}: {notice.Problem}", notice.Remedy)
        {
            About = $"{broker.Id} {notice.About}",
            Subject = Subject.Broker(broker.Id),
        };
}
