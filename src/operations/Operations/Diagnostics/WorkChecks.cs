using System.Globalization;

namespace Milena.Operations.Diagnostics;

internal sealed class FailedConnectors : ICheck
{
    public IEnumerable<Finding> Look(Facts facts) => facts.Connectors.Where(connector => connector.IsFailed).Select(connector => new Finding(
        Danger.Serious,
        $"The connector {connector.Name} has failed: {connector.Reason ?? "its worker does not say why."}",
        "Put its settings or the other system right. Then: milena connect restart NAME")
    { About = connector.Name });
}

internal sealed class FailedQueries : ICheck
{
    public IEnumerable<Finding> Look(Facts facts) => facts.Queries.Where(query => query.HasFailed).Select(query => new Finding(
        Danger.Serious,
        // Omit the reason: it may reveal data from topics that the reader is not allowed to read.
        $"The query {query.Id} has failed.",
        "It tries again by itself. EXPLAIN in 'milena sql' shows more.")
    { About = query.Id });
}

internal sealed class ExpiringCertificates : ICheck
{
    private static readonly TimeSpan Soon = TimeSpan.FromDays(14), Day = TimeSpan.FromDays(1);

    public IEnumerable<Finding> Look(Facts facts) =>
        facts.Certificates.Where(certificate => certificate.Left < Soon).Select(certificate => new Finding(
            certificate.Left < Day ? Danger.Serious : Danger.Warning,
            string.Create(
                CultureInfo.InvariantCulture,
                $"The certificate of the listener {certificate.Listener} of broker {certificate.Broker} "
                    + $"{(certificate.Left < TimeSpan.Zero ? "has expired." : $"expires in {certificate.Left.TotalDays:0.#} days.")}"),
            "Replace the file that ssl.keystore.location names: the node takes it without a restart. That of the listener cluster needs one.")
        { About = $"{certificate.Broker} {certificate.Listener}" });
}

internal sealed class LateGroups : ICheck
{
    public IEnumerable<Finding> Look(Facts facts) =>
        facts.Groups.Where(group => group.Lag.Records > facts.MostLag).OrderByDescending(group => group.Lag.Records).Select(group => new Finding(
            Danger.Warning,
            $"The group {group.Lag.Group} has {group.Lag.Records} unread records, and may have {facts.MostLag}.",
            "See whether its consumers run and keep up: milena group describe GROUP")
        { About = group.Lag.Group });
}
