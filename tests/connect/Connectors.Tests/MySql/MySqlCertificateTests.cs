using System.Security.Cryptography.X509Certificates;
using Milena.Connectors.Tests.Jdbc;
using Milena.Support;

namespace Milena.Connectors.Tests.MySql;

public sealed class MySqlCertificateTests
{
    [SkippableTheory]
    [InlineData("mariadb")]
    [InlineData("mysql")]
    public async Task Both_sides_check_the_certificate_of_the_other(string kind)
    {
        Skip.IfNot(TestProfile.IsNightly, "it starts a server of its own; PROFILE=nightly has it");
        using var certificates = new TestCertificates();
        using var serverCertificate = certificates.Issue("CN=server", host: "elsewhere");
        using var clientCertificate = certificates.Issue("CN=client");
        var pem = certificates.Write("server.pem", TestCertificates.PemOf(serverCertificate));
        var store = Path.Combine(certificates.Folder, "client.p12");
        await File.WriteAllBytesAsync(
            store, clientCertificate.Export(X509ContentType.Pkcs12, TestCertificates.Password));
        using var server =
            new MySqlServer(kind, $"--ssl-ca={certificates.Authority}", $"--ssl-cert={pem}", $"--ssl-key={pem}");
        await using var db = new CapturedServer(
            server.Create("shop"), "FULL", ("database.user", "capture"), ("database.ssl.mode", "verify_ca"),
            ("database.ssl.truststore", certificates.Authority), ("database.ssl.keystore", store),
            ("database.ssl.keystore.password", TestCertificates.Password));
        db.Run("CREATE USER capture@localhost REQUIRE X509", "GRANT ALL ON *.* TO capture@localhost");
        await db.StartWithTableAsync();
        db.Run("INSERT INTO t VALUES (1, 'a')");
        await db.ExpectAsync("c 1|a");

        db.Set(("database.ssl.mode", "verify_identity"));
        await db.RestartAsync();
        Assert.StartsWith("TLS with", await db.ExpectFailureAsync());
        db.Set(("database.ssl.mode", "verify_ca"), ("database.ssl.truststore", ""));
        await db.RestartAsync();
        Assert.StartsWith("TLS with", await db.ExpectFailureAsync());
    }
}
