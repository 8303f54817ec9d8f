using Milena.Model;

namespace Milena.Operations.Diagnostics;

/// <summary>Reports what the nodes' services warn of, once for all nodes that see the same problem.</summary>
internal sealed class ServiceWarnings : ICheck
{
    public IEnumerable<Finding> Check(Facts facts) =>
        facts.Brokers.SelectMany(broker => broker.Report?.ServiceWarnings ?? [])
            .Concat(facts.ServiceWarnings)
            .Where(warning => !warning.IsNotice)
            .DistinctBy(warning => warning.About)
            .Select(ToFinding);

    private static Finding ToFinding(ServiceWarning warning) => new(Danger.Warning, warning.Problem, warning.Remedy)
    {
        About = warning.About,
        Subject = warning.Query is { } query ? new Subject(SubjectKind.Query, query) : null,
    };
}
