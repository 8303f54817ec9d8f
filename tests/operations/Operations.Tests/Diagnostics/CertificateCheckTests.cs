using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Microsoft.Extensions.Time.Testing;
using Milena.Host;
using Milena.Host.Commands.Secure;
using Milena.Operations.Diagnostics;
using Milena.Support;
using Milena.Wire;

namespace Milena.Operations.Tests.Diagnostics;

public sealed class CertificateCheckTests
{
    private static readonly DateTimeOffset Now = DateTimeOffset.UtcNow;

    private static readonly Dictionary<char, AuthorityFacts> Authorities = new()
    {
        ['o'] = new("o", "CN=Milena cluster CA", Now.AddYears(10)),
        ['n'] = new("n", "CN=Milena cluster CA 20300101-120000", Now.AddYears(20)),
    };

    /// <param name="brokers">For each broker, its issuer and the CAs that it trusts: old or new.</param>
    [Theory]
    [InlineData("o:o o:o", null)]
    [InlineData("o:on o:o", "do not trust the new one: 2")]
    [InlineData("o:on -", "do not report: 2")]
    [InlineData("o:on o:on", "--step issue")]
    [InlineData("n:on o:on", "no certificate from the new one: 2")]
    [InlineData("n:n n:on", "still trust the old one: 2")]
    [InlineData("n:n n:n", null)]
    public void A_change_of_the_CA_names_the_next_step(string brokers, string? words) =>
        AssertFinding(new UnfinishedAuthorityChange(), CreateTrustFacts(brokers), words);

    [Theory]
    [InlineData("n:on o:on", null)]
    [InlineData("n:on o:o", "do not trust the certificate of broker 1, and refuse its next connection: 2")]
    [InlineData("n:n o:on", "do not trust the certificate of broker 2, and refuse its next connection: 1")]
    public void A_step_that_comes_too_early_raises_an_alert(string brokers, string? words) =>
        AssertFinding(new UnusableCertificates(), CreateTrustFacts(brokers), words);

    [Theory]
    [InlineData(null, null, null)]
    [InlineData("accept", null, "send the old one: 1; that know one password: 2")]
    [InlineData("accept", "accept", "--step use")]
    [InlineData("use", "accept", "Copy each")]
    [InlineData("use", "use", "--step drop")]
    public void A_change_of_the_password_names_the_next_step(string? first, string? second, string? words) =>
        AssertFinding(
            new UnfinishedPasswordChange(),
            CreateFacts(new NodeReport { PasswordStep = first }, new NodeReport { PasswordStep = second }),
            words);

    [Fact]
    public void A_CA_that_expires_is_reported_once_for_all_ports()
    {
        var certificate = new CertificateFacts("CLIENTS", Now.AddDays(3)) { Authority = "CN=Shop" };
        var report = new NodeReport { Certificates = [certificate, certificate with { Listener = "cluster" }] };

        AssertFinding(new ExpiringCertificates(), CreateFacts(report), "CA certificate CN=Shop, on which the listener");
    }

    [Fact]
    public async Task A_certificate_that_outlasts_its_CA_ends_with_it()
    {
        using var files = new TestCertificates();
        using var authority = ClusterCertificates.Create(Now.AddYears(-20).AddDays(3));
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using var signingKey = authority.Authority.GetECDsaPrivateKey()!;
        using var issued = new CertificateRequest("CN=node", key, HashAlgorithmName.SHA256).Create(
            authority.Authority.SubjectName,
            X509SignatureGenerator.CreateForECDsa(signingKey),
            Now.AddDays(-1),
            Now.AddYears(1),
            [1]);
        var keyStore = Path.Combine(files.Folder, "node.pem");
        await File.WriteAllLinesAsync(
            keyStore, [key.ExportPkcs8PrivateKeyPem(), issued.ExportCertificatePem(), authority.AuthorityPem]);
        var stores = new CertificateStores(new TlsOptions { KeyStoreFile = keyStore }, TimeProvider.System);

        var status = new CertificateUse("SSL", stores, ShowsOwn: true, ChecksPeers: false).ReadStatus(Now)!;

        Assert.Equal("CN=Milena cluster CA", status.Authority);
        Assert.InRange(status.End, Now, Now.AddDays(5));
    }

    [Fact]
    public void A_file_that_is_not_used_is_a_problem_until_it_is_replaced()
    {
        using var files = new TestCertificates();
        var clock = new FakeTimeProvider();
        var stores = new CertificateStores(
            new TlsOptions { KeyStoreFile = files.IssueFile("node.pem", "CN=node") }, clock);
        var use = new CertificateUse("SSL", stores, ShowsOwn: true, ChecksPeers: false);
        var before = ReadStatus();

        files.Write("node.pem", "half written");
        Assert.Contains("node.pem cannot be used", ReadStatus().Problem, StringComparison.Ordinal);
        Assert.Equal(before, ReadStatus() with { Problem = null });
        Assert.NotNull(ReadStatus().Problem);

        files.IssueFile("node.pem", "CN=node", from: Now.AddDays(2));
        Assert.Contains("is not valid before", ReadStatus().Problem, StringComparison.Ordinal);
        files.IssueFile("node.pem", "CN=node");
        Assert.Equal(before, ReadStatus());

        CertificateStatus ReadStatus()
        {
            clock.Advance(TimeSpan.FromSeconds(1));
            return use.ReadStatus(Now)!;
        }
    }

    private static void AssertFinding(ICheck check, Facts facts, string? words)
    {
        if (words is null)
        {
            Assert.Empty(check.Check(facts));
            return;
        }

        Assert.Contains(words, Assert.Single(check.Check(facts)).ToString(), StringComparison.Ordinal);
    }

    private static Facts CreateTrustFacts(string brokers) => CreateFacts([.. brokers.Split(' ').Select(CreateReport)]);

    private static NodeReport CreateReport(string broker)
    {
        if (broker.Split(':') is not [var issuer, var trusted])
        {
            return new NodeReport();
        }

        return new NodeReport
        {
            Trust = new(["own", issuer], [.. trusted.Select(id => Authorities[id])]),
        };
    }

    private static Facts CreateFacts(params NodeReport[] reports) => new()
    {
        At = Now,
        Brokers = [.. reports.Select((report, index) => new BrokerFacts(index + 1) { Report = report })],
    };
}
