using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Milena.Client;
using Milena.Host;
using Milena.Node;
using Milena.Sql.Modules;
using Milena.Support;
using Milena.Support.Nodes;
using Npgsql;

namespace Milena.MultiNode.Tests.Access;

/// <summary>The PostgreSQL port uses the same authentication, TLS, ACLs and auditing as the SQL HTTP port.</summary>
/// <remarks>
/// SQLSTATE codes: 28P01 invalid password, 28000 invalid authorization, 42P01 undefined table, 42501 insufficient
/// privilege.
/// </remarks>
[Trait("Set", "Full")]
public sealed class PostgresLoginTests : IDisposable
{
    private readonly TestCertificates _certificates = new();

    public void Dispose() => _certificates.Dispose();

    [Fact]
    public async Task Users_authenticate_with_SCRAM_over_TLS_and_are_subject_to_ACLs()
    {
        await using var cluster = new InProcessCluster(1) { Modules = NodeModules.All };
        var node = await StartAsync(
            cluster,
            "milena.http.authentication=basic",
            "milena.audit.topic=audit",
            "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "super.users=User:ANONYMOUS;User:admin;Service:sql");
        await using var client = node.CreateClient();
        await client.Admin.SetScramPasswordAsync("admin", "secret", ScramMechanism.Sha256);
        await client.Admin.SetScramPasswordAsync("alice", "secret", ScramMechanism.Sha256);
        (await client.Admin.CreateAclsAsync(
        [
            new(AclResourceType.Topic, "orders", "User:alice", AclOperation.Read),
            new(AclResourceType.Topic, "wages", "User:alice", AclOperation.Describe),
            new(AclResourceType.Topic, "votes", "User:alice", AclOperation.Write),
        ])).ThrowIfFailed();
        await node.WhenAsync(image => image.Access is { Users.Count: 2, Rules.Count: 3 });

        const string Scram = "Require Auth=ScramSHA256";
        Assert.Equal("28P01", await GetLoginErrorAsync(node, $"Username=alice;Password=wrong;{Scram}"));
        Assert.Equal("28P01", await GetLoginErrorAsync(node, $"Username=nobody;Password=secret;{Scram}"));
        Assert.Equal("28000", await GetLoginErrorAsync(node, "Username=alice;Password=secret;SSL Mode=Disable"));
        await using var admin = await OpenAsync(node, $"Username=admin;Password=secret;{Scram}");
        foreach (var name in new[] { "orders", "wages", "hidden" })
        {
            await RequestAsync(
                admin, $"CREATE STREAM {name} (id INT) WITH (KAFKA_TOPIC='{name}', VALUE_FORMAT='JSON', PARTITIONS=1)");
        }

        await RequestAsync(admin, "INSERT INTO orders VALUES (7)");
        await using var alice = await OpenAsync(node, $"Username=alice;Password=secret;{Scram}");
        Assert.Equal("alice 7", await RequestAsync(alice, "SELECT current_user || ' ' || id FROM orders"));
        Assert.Equal("42P01", await RequestAsync(alice, "SELECT * FROM hidden"));

        // To change rows, a user must read and write. The transactional id is the service's.
        const string Table = "(id INT PRIMARY KEY, n INT) WITH (VALUE_FORMAT='JSON', PARTITIONS=1, KAFKA_TOPIC=";
        await RequestAsync(admin, $"CREATE TABLE votes {Table}'votes'); CREATE TABLE latest {Table}'orders')");
        Assert.Null(await RequestAsync(alice, "INSERT INTO votes VALUES (1, 1), (2, 2)"));
        foreach (var denied in new[]
        {
            "SELECT (SELECT max(id) FROM wages) FROM orders",
            "SELECT * FROM topics.wages",
            "SELECT * FROM wages EMIT CHANGES",
            "DECLARE c CURSOR WITH HOLD FOR TABLE wages",
            "INSERT INTO orders VALUES (8)",
            "UPDATE votes SET n = 0",
            "INSERT INTO votes VALUES (1, 0) ON CONFLICT DO NOTHING",
            "TRUNCATE votes",
            "DELETE FROM latest",
            "COPY latest FROM STDIN",
            "DROP STREAM orders",
        })
        {
            Assert.Equal((denied, "42501"), (denied, await RequestAsync(alice, denied)));
        }

        // Deleting the credential also invalidates the open connection.
        await client.Admin.DeleteScramPasswordAsync("alice", ScramMechanism.Sha256);
        await node.WhenAsync(image => image.Access.Users.Count == 1);
        Assert.Equal("28000", await RequestAsync(alice, "SELECT 1"));

        // The audit topic records the failed logins and the denials.
        await node.WhenAsync(image => image.FindTopic("audit") is not null);
        Assert.Null(
            await RequestAsync(
                admin, "CREATE STREAM audit (line STRING) WITH (KAFKA_TOPIC='audit', VALUE_FORMAT='KAFKA')"));
        HashSet<string> missing =
            ["postgres.Authentication  ", "SQL.postgres User:alice wages", "SQL.postgres User:alice orders"];
        await Wait.UntilAsync(
            async () =>
            {
                await using var command = new NpgsqlCommand("SELECT line FROM audit", admin);
                await using var events = await command.ExecuteReaderAsync();
                while (await events.ReadAsync())
                {
                    var data = JsonNode.Parse(events.GetString(0))!["data"]!;
                    missing.Remove(
                        $"{data["methodName"]} {data["authenticationInfo"]?["principal"]} {data["authorizationInfo"]?["resourceName"]}");
                }

                return missing.Count == 0;
            },
            () => $"the audit has {string.Join(", ", missing)}");
    }

    [SkippableFact]
    public async Task Passwords_tokens_and_certificates_authenticate_and_deleting_a_user_ends_their_query()
    {
        Skip.IfNot(TestProfile.IsNightly, "it starts one more node");
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var point = key.ExportParameters(false).Q;
        var x = Base64Url.EncodeToString(point.X);
        var y = Base64Url.EncodeToString(point.Y);
        var keys = _certificates.Write(
            "keys.json", $$"""{"keys":[{"kty":"EC","crv":"P-256","x":"{{x}}","y":"{{y}}"}]}""");
        var claims = JsonSerializer.SerializeToUtf8Bytes(
            new { sub = "carol", exp = DateTimeOffset.UtcNow.AddHours(1).ToUnixTimeSeconds() });
        var signed = $"{Base64Url.EncodeToString("""{"alg":"ES256"}"""u8)}.{Base64Url.EncodeToString(claims)}";
        var token = $"{signed}.{Base64Url.EncodeToString(key.SignData(Encoding.ASCII.GetBytes(signed), HashAlgorithmName.SHA256))}";
        await using var cluster = new InProcessCluster(1) { Modules = NodeModules.All };
        var node = await StartAsync(
            cluster,
            "milena.http.authentication=basic,bearer",
            "milena.postgres.plain-passwords=true",
            $"sasl.oauthbearer.jwks.endpoint.url={new Uri(keys).AbsoluteUri}",
            "sasl.oauthbearer.expected.issuer=*",
            "sasl.oauthbearer.expected.audience=*",
            "listener.name.http.ssl.client.auth=requested",
            $"ssl.truststore.location={_certificates.Authority}",
            "ssl.principal.mapping.rules=RULE:^CN=(.*)$/$1/");
        await using var client = node.CreateClient();
        await client.Admin.SetScramPasswordAsync("bob", "secret", ScramMechanism.Sha512);
        await node.WhenAsync(image => image.Access.Users.Count == 1);
        var file = _certificates.IssueFile("dave.pem", "CN=dave");
        var certificate = $"SSL Certificate={file};SSL Key={file}";

        Assert.Equal("28P01", await GetLoginErrorAsync(node, $"Username=bearer:token;Password={signed}.AAAA"));
        Assert.Equal("28P01", await GetLoginErrorAsync(node, $"Username=bob;Password=wrong;{certificate}"));
        await using var carol = await OpenAsync(node, $"Username=bearer:token;Password={token}");
        await using var dave = await OpenAsync(node, $"Username=dave;{certificate}");
        await using var bob = await OpenAsync(node, "Username=bob;Password=secret");
        Assert.Equal(
            ("carol", "dave"),
            (await RequestAsync(carol, "SELECT current_user"), await RequestAsync(dave, "SELECT current_user")));

        await RequestAsync(
            bob, "CREATE STREAM orders (id INT) WITH (KAFKA_TOPIC='orders', VALUE_FORMAT='JSON', PARTITIONS=1)");
        await using var changes = await bob.BeginTextExportAsync("COPY (SELECT * FROM orders EMIT CHANGES) TO STDOUT");
        await client.Admin.DeleteScramPasswordAsync("bob", ScramMechanism.Sha512);
        Assert.Equal("28000", (await Assert.ThrowsAsync<PostgresException>(changes.ReadLineAsync)).SqlState);
    }

    /// <returns>The first value, or the SQLSTATE of the error.</returns>
    private static async Task<string?> RequestAsync(NpgsqlConnection connection, string sql)
    {
        try
        {
            await using var command = new NpgsqlCommand(sql, connection);
            return (string?)await command.ExecuteScalarAsync();
        }
        catch (PostgresException e)
        {
            return e.SqlState;
        }
    }

    private Task<MilenaNode> StartAsync(InProcessCluster cluster, params string[] settings) =>
        cluster.StartAsync(1, join: "", more:
        [
            "--sql-listen", "127.0.0.1:0", "--postgres-listen", "127.0.0.1:0",
            "--set", "milena.http.tls=true",
            "--set", $"ssl.keystore.location={_certificates.IssueFile("node.pem", "CN=node")}",
            "--set", $"ksql.server.command.response.timeout.ms={Wait.Timeout.TotalMilliseconds}",
            .. settings.SelectMany(setting => new[] { "--set", setting }),
        ]);

    private async Task<NpgsqlConnection> OpenAsync(MilenaNode node, string login)
    {
        var connection = new NpgsqlConnection(
            $"Host=127.0.0.1;Port={node.AddressOf(PostgresModule.Port)!.Port};Pooling=false;"
                + "Timeout=180;Command Timeout=180;GSS Encryption Mode=Disable;"
                + $"SSL Mode=VerifyFull;Root Certificate={_certificates.Authority};{login}");
        await connection.OpenAsync();
        return connection;
    }

    private async Task<string> GetLoginErrorAsync(MilenaNode node, string login) =>
        (await Assert.ThrowsAsync<PostgresException>(() => OpenAsync(node, login))).SqlState;
}
