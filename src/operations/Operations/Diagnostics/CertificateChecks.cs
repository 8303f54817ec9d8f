using System.Globalization;

namespace Milena.Operations.Diagnostics;

/// <summary>Finds the certificates that expire soon, among all that a broker's handshakes depend on.</summary>
internal sealed class ExpiringCertificates : ICheck
{
    private const string OwnRemedy =
        "Replace the file that ssl.keystore.location names: the node takes it without a restart. "
            + "In a cluster from milena secure init, milena secure renew FOLDER issues it.";

    private const string AuthorityRemedy =
        "Replace it in the key store and in the trust stores, or remove it if nothing depends on it. "
            + "In a cluster from milena secure init, begin with milena secure change-ca FOLDER --step trust";

    private static readonly TimeSpan WarningPeriod = TimeSpan.FromDays(14), Day = TimeSpan.FromDays(1);

    /// <remarks>Several ports of a broker mostly share one certificate, which is reported once.</remarks>
    public IEnumerable<Finding> Check(Facts facts) =>
        from broker in facts.Brokers
        from certificate in (broker.Report?.Certificates ?? []).DistinctBy(entry => (entry.End, entry.Authority))
        where certificate.End - facts.At < WarningPeriod
        select CreateFinding(broker, certificate, facts.At);

    private static Finding CreateFinding(BrokerFacts broker, CertificateFacts certificate, DateTimeOffset now)
    {
        var timeLeft = certificate.End - now;
        var danger = timeLeft < Day ? Danger.Serious : Danger.Warning;
        var verb = timeLeft < TimeSpan.Zero ? "has expired" : "expires";
        var user = $"{certificate.DescribeUser()} of broker {broker.Id}";
        var subject = certificate.Authority is { } authority
            ? $"The CA certificate {authority}, on which {user} depends,"
            : $"The certificate of {user}";
        var problem = string.Create(
            CultureInfo.InvariantCulture, $"{subject} {verb} on {certificate.End.UtcDateTime:yyyy-MM-dd HH:mm} UTC.");
        return new Finding(danger, problem, certificate.Authority is null ? OwnRemedy : AuthorityRemedy)
        {
            About = $"{broker.Id} {certificate.Listener}",
            Subject = Subject.Broker(broker.Id),
        };
    }
}

/// <summary>Finds certificates with which the next start or handshake fails. Open connections still work.</summary>
internal sealed class UnusableCertificates : ICheck
{
    public IEnumerable<Finding> Check(Facts facts) => FindLocalProblems(facts).Concat(FindUntrustedBrokers(facts));

    private static IEnumerable<Finding> FindLocalProblems(Facts facts) =>
        from broker in facts.Brokers
        from certificate in (broker.Report?.Certificates ?? []).DistinctBy(entry => entry.Problem)
        where certificate.Problem is not null
        select new Finding(
            Danger.Warning,
            $"Broker {broker.Id} has unusable certificates for {certificate.DescribeUser()}. "
                + Checks.EndSentence(certificate.Problem!),
            "Replace its key store or trust store before the next restart of any node.")
        {
            About = $"{broker.Id} {certificate.Listener}",
            Subject = Subject.Broker(broker.Id),
        };

    private static IEnumerable<Finding> FindUntrustedBrokers(Facts facts)
    {
        foreach (var broker in facts.Brokers)
        {
            if (broker.Report?.Trust?.Chain is not [_, ..] chain)
            {
                continue;
            }

            var rejecting = facts.Brokers
                .Where(other => other.Report?.Trust is { } trust && !chain.Any(trust.Trusts))
                .Select(other => $"{other.Id}")
                .ToList();
            if (rejecting.Count > 0)
            {
                yield return new Finding(
                    Danger.Warning,
                    $"These brokers do not trust the certificate of broker {broker.Id}, and refuse its next "
                        + $"connection: {Checks.Names(rejecting)}.",
                    $"Give them the trust store of broker {broker.Id} before the next restart of any node.")
                {
                    About = $"{broker.Id} untrusted",
                    Subject = Subject.Broker(broker.Id),
                };
            }
        }
    }
}
