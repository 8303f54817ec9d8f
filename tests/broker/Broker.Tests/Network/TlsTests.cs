using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Microsoft.Extensions.Logging;
using Milena.Network;
using Milena.Protocol;
using Milena.Support;
using Milena.Wire;

namespace Milena.Broker.Tests.Network;

[Trait("Set", "Full")]
public class TlsTests : SocketTest, IDisposable
{
    private const short MetadataVersion = 12;
    private const short FetchVersion = 11;

    private static readonly MetadataRequest AnyRequest = new() { Topics = [] };

    private readonly TestCertificates _certificates = new();
    private readonly CapturedLogs _logs = new();

    private TlsOptions TrustTestAuthority => new() { TrustStoreFile = _certificates.Authority };

    public void Dispose()
    {
        _certificates.Dispose();
        GC.SuppressFinalize(this);
    }

    [Fact]
    public async Task Records_of_any_size_arrive_whole()
    {
        using var log = new LogOnDisk(batches: 200, batchBytes: 30_000, segmentBytes: 1_000_000);
        await using var server = await StartAsync();
        using var client = await server.ConnectAsync(TrustTestAuthority);
        (long Offset, int MaxBytes)[] parts = [(0, int.MaxValue), (5, 100), (60, 128 * 1024), (150, 700_001), (398, 1)];
        client.Send(ApiKey.Fetch, FetchVersion, 7, new FetchRequest());
        await server.Dispatcher.WaitForRequestsAsync(1);
        server.Dispatcher.Respond(7,
            LogOnDisk.CreateFetchResponse(
                [.. parts.Select(part => new Watched(log.Read(part.Offset, part.MaxBytes), showsFile: true))]));
        var frame = await client.ReadFrameAsync();
        Assert.True(
            ApiCatalog.TryReadResponse(
                (short)ApiKey.Fetch, FetchVersion, frame.AsMemory(sizeof(int)), out var response));
        log.AssertRecordsMatch(parts, (FetchResponse)response);
    }

    [Fact]
    public async Task Large_and_small_requests_arrive_whole()
    {
        await using var server = await StartAsync();
        using var client = await server.ConnectAsync(TrustTestAuthority);
        var random = new Random(4);
        for (var id = 1; id <= 8; id++)
        {
            var sent = new byte[id % 2 == 0 ? 3_000_000 : 10];
            random.NextBytes(sent);
            client.Send(ApiKey.JoinGroup, 5, id, CreateJoinRequest(sent));
            await server.Dispatcher.WaitForRequestsAsync(1);
            Assert.Equal(sent, ((JoinGroupRequest)server.Dispatcher[id].Request).Protocols[0].Metadata.ToArray());
            server.Dispatcher.Respond(id, new JoinGroupResponse());
            Assert.Equal(id, await client.ReadCorrelationIdAsync());
        }
    }

    [Fact]
    public async Task A_plaintext_client_on_a_TLS_listener_is_logged()
    {
        await using var server = await StartAsync();
        using var client = server.Connect();
        client.Send(ApiKey.Metadata, MetadataVersion, 1, AnyRequest);
        await client.AssertClosedAsync("a plain request to a listener with TLS");
        await server.WaitForConnectionCountAsync(0);
        await _logs.WhenLoggedAsync("speaks without TLS");
    }

    [Fact]
    public async Task A_TLS_client_on_a_plaintext_listener_is_logged()
    {
        await using var server = await StartServerAsync(logs: _logs);
        var error = await Assert.ThrowsAsync<IOException>(() => server.ConnectAsync(TrustTestAuthority));
        Assert.Contains("may have no TLS there", error.Message, StringComparison.Ordinal);
        await server.WaitForConnectionCountAsync(0);
        await _logs.WhenLoggedAsync("begins with TLS");
    }

    [Theory]
    [InlineData("none", "shows no certificate")]
    [InlineData("expired", "has expired on")]
    [InlineData("future", "is not valid before")]
    [InlineData("foreign", "is not trusted here")]
    [InlineData("forged", "is not")]
    [InlineData("revoked", "is revoked")]
    [InlineData("unnamed", "no rule in ssl.principal.mapping.rules")]
    public async Task The_reason_for_rejecting_a_client_certificate_is_logged(string kind, string reason)
    {
        // The "forged" CA has the name of the trusted CA, but a different key.
        using var other = new TestCertificates(kind == "forged" ? "Test CA" : "Another CA");
        var file = kind switch
        {
            "none" => null,
            "expired" =>
                _certificates.IssueFile("expired.pem", "CN=alice", DateTimeOffset.UtcNow.AddYears(-1).AddDays(-3)),
            "future" => _certificates.IssueFile("future.pem", "CN=alice", DateTimeOffset.UtcNow.AddDays(3)),
            "revoked" => Revoke(_certificates.IssueFile("revoked.pem", "CN=alice")),
            "unnamed" => _certificates.IssueFile("unnamed.pem", "O=Acme"),
            _ => other.IssueFile("other.pem", "CN=alice"),
        };
        await using var server = await StartAsync(ClientCertificates.Required, "RULE:^CN=([a-z]+).*$/$1/");
        await Assert.ThrowsAnyAsync<IOException>(async () =>
        {
            // With TLS 1.3, the client notices the rejection only when it reads its first response.
            using var client = await server.ConnectAsync(TrustTestAuthority with { KeyStoreFile = file });
            client.Send(ApiKey.ApiVersions, 3, 1, BrokerVersions.Request());
            await client.ReadFrameAsync();
        });
        await server.WaitForConnectionCountAsync(0);
        await _logs.WhenLoggedAsync(reason);
    }

    [Fact]
    public async Task A_revocation_list_refuses_only_the_certificates_that_it_names()
    {
        Revoke(_certificates.IssueFile("stolen.pem", "CN=alice"));
        await using var server = await StartAsync(ClientCertificates.Required);
        Assert.Equal(
            "User:CN=alice", await PrincipalAsync(server, 1, _certificates.IssueFile("alice.pem", "CN=alice")));

        Revoke(Path.Combine(_certificates.Folder, "server.pem"));
        var error = await Assert.ThrowsAsync<IOException>(() => server.ConnectAsync(TrustTestAuthority));
        Assert.Contains("is revoked", error.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("revoked")]
    [InlineData("dropped")]
    public async Task An_open_connection_ends_with_its_certificate_and_others_stay(string ending)
    {
        using var other = new TestCertificates("Another CA");
        var ownAuthority = await File.ReadAllTextAsync(_certificates.Authority);
        await File.AppendAllTextAsync(_certificates.Authority, $"\n{await File.ReadAllTextAsync(other.Authority)}");
        await using var server = await StartAsync(ClientCertificates.Required);
        var issuer = ending == "dropped" ? other : _certificates;
        var file = issuer.IssueFile("alice.pem", "CN=alice");
        using var alice = await server.ConnectAsync(TrustTestAuthority with { KeyStoreFile = file });
        using var bob = await server.ConnectAsync(
            TrustTestAuthority with { KeyStoreFile = _certificates.IssueFile("bob.pem", "CN=bob") });
        await AssertOpenAsync(alice);
        await AssertOpenAsync(bob);

        if (ending == "revoked")
        {
            Revoke(file);
        }
        else
        {
            await File.WriteAllTextAsync(_certificates.Authority, ownAuthority);
        }

        server.Time.Advance(TimeSpan.FromSeconds(1));
        server.Time.Advance(TimeSpan.FromSeconds(2));
        await alice.AssertClosedAsync($"a certificate that is {ending}");
        await AssertOpenAsync(bob);

        static async Task AssertOpenAsync(RawClient client)
        {
            client.Send(ApiKey.ApiVersions, 3, 1, BrokerVersions.Request());
            Assert.Equal(1, await client.ReadCorrelationIdAsync());
        }
    }

    [Fact]
    public void A_damaged_revocation_list_is_reported_and_the_store_stays_usable()
    {
        var list = _certificates.Revoke();
        var authority = File.ReadAllText(_certificates.Authority);
        foreach (var damaged in new[] { list[..^30], PemEncoding.WriteString("X509 CRL", [1, 2, 3]) })
        {
            var options = new TlsOptions { TrustedPem = $"{authority}\n{list}\n{damaged}" };
            var stores = new CertificateStores(options, TimeProvider.System);
            Assert.Single(stores.Current.Trusted!);
            Assert.Contains("revocation list", stores.Problem, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task The_list_of_another_CA_with_the_same_name_revokes_nothing()
    {
        using var namesake = new TestCertificates();
        var file = _certificates.IssueFile("alice.pem", "CN=alice");
        using var alice = X509Certificate2.CreateFromPem(await File.ReadAllTextAsync(file));
        await File.AppendAllTextAsync(_certificates.Authority, $"\n{namesake.Revoke(alice)}\n");
        await using var server = await StartAsync(ClientCertificates.Required);

        Assert.Equal("User:CN=alice", await PrincipalAsync(server, 1, file));
    }

    [Fact]
    public async Task The_principal_is_mapped_from_the_client_certificate()
    {
        await using var server = await StartAsync(ClientCertificates.Requested, "RULE:^CN=(.*?),O=Acme$/$1/L,DEFAULT");
        Assert.Equal(
            "User:alice", await PrincipalAsync(server, 1, _certificates.IssueFile("alice.pem", "CN=ALICE, O=Acme")));
        Assert.Equal(
            "User:CN=Bob,OU=\\#1\\, Sales,C=SE",
            await PrincipalAsync(server, 2, _certificates.IssueFile("bob.pem", "CN=Bob, OU=\"#1, Sales\", C=SE")));
        Assert.Equal("User:ANONYMOUS", await PrincipalAsync(server, 3, null));
    }

    [Fact]
    public async Task New_connections_use_a_replaced_key_store_unless_it_is_corrupt()
    {
        await using var server = await StartAsync();
        using var before = await server.ConnectAsync(TrustTestAuthority);
        using var newer = new TestCertificates("Newer CA");
        File.Copy(
            newer.IssueFile("server.pem", "CN=localhost"),
            Path.Combine(_certificates.Folder, "server.pem"),
            overwrite: true);
        server.Time.Advance(TimeSpan.FromSeconds(1));
        using var after = await server.ConnectAsync(new TlsOptions { TrustStoreFile = newer.Authority });
        await Assert.ThrowsAsync<IOException>(() => server.ConnectAsync(TrustTestAuthority));

        // If the file is only partly written, the server keeps the last valid certificate.
        File.WriteAllText(Path.Combine(_certificates.Folder, "server.pem"), "half a fi");
        server.Time.Advance(TimeSpan.FromSeconds(1));
        using var afterCorruption = await server.ConnectAsync(new TlsOptions { TrustStoreFile = newer.Authority });
        foreach (var client in new[] { before, after, afterCorruption })
        {
            client.Send(ApiKey.ApiVersions, 3, 1, BrokerVersions.Request());
            Assert.Equal(1, await client.ReadCorrelationIdAsync());
        }
    }

    [Fact]
    public async Task A_stalled_TLS_handshake_times_out()
    {
        await using var server = await StartAsync();
        using var client = server.Connect();

        // Send only the first three bytes of a TLS handshake record.
        client.Send(22, 3, 1);
        await server.AdvanceTimeUntilAsync(client.AssertClosedAsync("half a greeting"), TimeSpan.FromSeconds(32));

        // The idle timeout would close the connection too, but with another reason.
        await _logs.WhenLoggedAsync("it has not set up TLS");
    }

    [Theory]
    [InlineData("jks")]
    [InlineData("pkcs12")]
    [InlineData("pem")]
    public void Stores_of_every_kind_are_read(string kind)
    {
        using var certificate = _certificates.Issue("CN=store");
        var file = Path.Combine(_certificates.Folder, "store");
        File.WriteAllBytes(file, kind switch
        {
            "jks" => JavaStores.Write(certificate, TestCertificates.Password),
            "pkcs12" => certificate.Export(X509ContentType.Pkcs12, TestCertificates.Password),
            _ => System.Text.Encoding.ASCII.GetBytes(
                certificate.GetECDsaPrivateKey()!.ExportEncryptedPkcs8PrivateKeyPem(
                    TestCertificates.Password,
                    new PbeParameters(PbeEncryptionAlgorithm.Aes256Cbc, HashAlgorithmName.SHA256, 1000))
                    + "\n" + certificate.ExportCertificatePem()),
        });
        var validOptions = new TlsOptions
        {
            KeyStoreFile = file,
            KeyStorePassword = TestCertificates.Password,
            TrustStoreFile = kind == "pem" ? _certificates.Authority : file,
            TrustStorePassword = TestCertificates.Password
        };
        var loaded = new CertificateStores(validOptions, TimeProvider.System).Current;
        Assert.Equal(certificate.RawData, loaded.Identity!.TargetCertificate.RawData);
        Assert.True(loaded.Identity.TargetCertificate.HasPrivateKey);
        Assert.Single(loaded.Trusted!);
        var error = Assert.Throws<FormatException>(
            () => new CertificateStores(validOptions with { KeyStorePassword = "wrong" }, TimeProvider.System));
        Assert.Contains("password", error.Message, StringComparison.Ordinal);
        Assert.Contains(file, error.Message, StringComparison.Ordinal);
    }

    private static JoinGroupRequest CreateJoinRequest(byte[] metadata) =>
        new()
        {
            GroupId = "g",
            MemberId = "m",
            ProtocolType = "consumer",
            Protocols = [new() { Name = "range", Metadata = metadata }],
        };

    /// <summary>Appends a revocation list to the trust store.</summary>
    /// <returns>The same file.</returns>
    private string Revoke(string file)
    {
        using var certificate = X509Certificate2.CreateFromPem(File.ReadAllText(file));
        File.AppendAllText(_certificates.Authority, $"\n{_certificates.Revoke(certificate)}\n");
        return file;
    }

    private async Task<string> PrincipalAsync(Server server, int id, string? file)
    {
        using var client = await server.ConnectAsync(TrustTestAuthority with { KeyStoreFile = file });
        client.Send(ApiKey.Metadata, MetadataVersion, id, AnyRequest);
        await server.Dispatcher.WaitForRequestsAsync(1);
        server.Dispatcher.Respond(id, new MetadataResponse());
        return server.Dispatcher[id].Context.Connection.Principal.ToString();
    }

    private async Task<Server> StartAsync(
        ClientCertificates clients = ClientCertificates.None, string rules = "DEFAULT")
    {
        var options = TrustTestAuthority with { KeyStoreFile = _certificates.IssueFile("server.pem", "CN=localhost") };
        return await StartServerAsync(
            time => new NetworkSettings
            {
                Tls = new ServerTls(
                    options,
                    clients,
                    new PrincipalMapping(rules),
                    time,
                    change => _logs.CreateLogger("").LogWarning("{Change}", change))
            },
            _logs);
    }
}
