using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Milena.Connect.Api;
using Milena.Connectors.Mqtt;

namespace Milena.Connectors.Tests.Mqtt;

public sealed class MqttSecurityTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("milena-tls-").FullName;

    public MqttSecurityTests()
    {
        using var root = CreateCertificate("the root", null);
        using var server = CreateCertificate("the server", root);
        using var reader = CreateCertificate("the reader", root);
        File.WriteAllText(PathOf("root.pem"), root.ExportCertificatePem());
        File.WriteAllText(PathOf("server.pem"), server.ExportCertificatePem());
        File.WriteAllText(PathOf("server.key"), server.GetECDsaPrivateKey()!.ExportPkcs8PrivateKeyPem());
        File.WriteAllText(PathOf("reader.pem"), reader.ExportCertificatePem());
        File.WriteAllText(PathOf("reader.key"), reader.GetECDsaPrivateKey()!.ExportPkcs8PrivateKeyPem());
        File.WriteAllBytes(PathOf("reader.p12"), reader.Export(X509ContentType.Pkcs12, "secret"));
        File.WriteAllBytes(PathOf("java.jks"), [0xFE, 0xED, 0xFE, 0xED, 0, 0, 0, 2]);
    }

    private string Listener =>
        $"allow_anonymous true\ncafile {PathOf("root.pem")}\ncertfile {PathOf("server.pem")}\nkeyfile {PathOf("server.key")}\nrequire_certificate true\nuse_identity_as_username true";

    [SkippableFact]
    [Trait("Set", "Full")]
    public async Task Client_certificates_can_be_loaded_from_PKCS12_and_PEM_files()
    {
        using var broker = new Mosquitto(Listener);
        await using var pkcs12 = await Source(
            broker,
            ("mqtt.ssl.trust.store.path", PathOf("root.pem")),
            ("mqtt.ssl.key.store.path", PathOf("reader.p12")),
            ("mqtt.ssl.key.store.password", "secret")).StartAsync();
        await using var pem = await Source(
            broker,
            ("connect.mqtt.ssl.ca.cert", PathOf("root.pem")),
            ("connect.mqtt.ssl.cert", PathOf("reader.pem")),
            ("connect.mqtt.ssl.key", PathOf("reader.key")),
            ("mqtt.client.id", "other")).StartAsync();

        await broker.UntilLoggedAsync("SUBSCRIBE from milena-home");
        await broker.UntilLoggedAsync("SUBSCRIBE from other");
    }

    [SkippableFact]
    [Trait("Set", "Full")]
    public async Task An_untrusted_broker_certificate_fails_the_task()
    {
        using var broker = new Mosquitto(Listener);
        await using var source = await Source(broker).StartAsync();

        var error = await Assert.ThrowsAsync<ConnectException>(() => source.ReadAsync(1));

        Assert.Contains("No secure connection to ssl://127.0.0.1", error.Message, StringComparison.Ordinal);
    }

    [SkippableTheory]
    [Trait("Set", "Full")]
    [InlineData("wrong", true)]
    [InlineData("secret", false)]
    public async Task Passwords_are_checked(string password, bool isRejected)
    {
        File.WriteAllText(PathOf("users"), "alice:secret\n");
        using (var hashing = System.Diagnostics.Process.Start("mosquitto_passwd", ["-U", PathOf("users")]))
        {
            await hashing.WaitForExitAsync();
        }

        using var broker = new Mosquitto($"allow_anonymous false\npassword_file {PathOf("users")}");
        await using var source = await new RunningSource(
            () => new MqttSourceConnector(),
            ("mqtt.server.uri", broker.Address),
            ("mqtt.topics", "heat"),
            ("mqtt.username", "alice"),
            ("mqtt.password", password)).StartAsync();

        if (isRejected)
        {
            Assert.Contains(
                "refuses the connection: NotAuthorized",
                (await Assert.ThrowsAsync<ConnectException>(() => source.ReadAsync(1))).Message,
                StringComparison.Ordinal);
        }
        else
        {
            await broker.UntilLoggedAsync("SUBSCRIBE from");
        }
    }

    [Theory]
    [InlineData("java.jks", "keytool -importkeystore")]
    [InlineData("missing.pem", "Could not find file")]
    public async Task An_unreadable_trust_store_fails_validation_with_a_reason(string file, string problem)
    {
        var connector = new MqttSourceConnector();
        var config = connector.Config.Parse(
            new Dictionary<string, string?>
            {
                ["mqtt.server.uri"] = "ssl://127.0.0.1:1",
                ["mqtt.topics"] = "a",
                ["mqtt.ssl.trust.store.path"] = PathOf(file)
            });

        var found = Assert.Single(await connector.FindProblemsAsync(config, default));

        Assert.Contains(problem, found.Message, StringComparison.Ordinal);
    }

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    private static RunningSource Source(Mosquitto broker, params (string Name, string Value)[] settings) =>
        new(() => new MqttSourceConnector(),
        [
            ("mqtt.server.uri", $"ssl://127.0.0.1:{broker.Port}"),
            ("mqtt.topics", "heat"),
            .. settings,
        ]);

    /// <param name="issuer">The issuing CA, or null to create a self-signed CA certificate.</param>
    private static X509Certificate2 CreateCertificate(string name, X509Certificate2? issuer)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest($"CN={name}", key, HashAlgorithmName.SHA256);
        var from = DateTimeOffset.UtcNow.AddDays(-1);
        var until = DateTimeOffset.UtcNow.AddDays(1);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(issuer is null, false, 0, critical: true));
        if (issuer is null)
        {
            return request.CreateSelfSigned(from.AddDays(-1), until.AddDays(1));
        }

        var names = new SubjectAlternativeNameBuilder();
        names.AddIpAddress(IPAddress.Loopback);
        request.CertificateExtensions.Add(names.Build());
        using var certificate = request.Create(issuer, from, until, RandomNumberGenerator.GetBytes(8));
        return certificate.CopyWithPrivateKey(key);
    }

    private string PathOf(string file) => Path.Combine(_folder, file);
}
