using Microsoft.Playwright;
using Milena.Client;
using Milena.Connect.Modules;
using Milena.Data.Modules;
using Milena.Operations.Modules.Consoles;
using Milena.Sql.Modules;
using Milena.Support;

namespace Milena.Operations.Tests.Sso;

/// <summary>
/// A provider, and a node that trusts it. The groups <c>sales</c> and <c>stock</c> each see one topic.
/// </summary>
public sealed class SsoFixture : IAsyncLifetime
{
    public IdentityProvider Provider { get; } = new();

    /// <summary>The console's URL. Its host differs from the provider's, so cross-site cookie rules apply.</summary>
    public Uri Console { get; } = new($"http://localhost:{FreePorts.One()}");

    public ServiceNode Node { get; private set; } = null!;

    public static async Task ConfirmAsync(IPage page, string user)
    {
        await page.Locator("input[name=user]").FillAsync(user);
        await page.GetByText("Continue").ClickAsync();
    }

    public async Task InitializeAsync()
    {
        await Provider.StartAsync(Console, ProxiedConsole.Url);
        Node = await ServiceNode.StartAsync(
            [ConsoleModule.Port, RegistryModule.Port, ConnectModule.Port, SqlModule.Port],
            $"{ConsoleModule.Port.Setting}=127.0.0.1:{Console.Port}",
            "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT",
            "sasl.enabled.mechanisms=PLAIN,OAUTHBEARER",
            "sasl.mechanism.inter.broker.protocol=PLAIN",
            "sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username=olga password=wonder user_olga=wonder;",
            "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "super.users=User:ANONYMOUS;User:olga;Service:connect;Service:sql",
            "milena.http.authentication=basic,bearer",
            $"sasl.oauthbearer.jwks.endpoint.url={Provider.Issuer}.well-known/jwks",
            $"sasl.oauthbearer.expected.issuer={Provider.Issuer}",
            "sasl.oauthbearer.expected.audience=milena,other",
            "confluent.oauth.groups.claim.name=groups",
            $"milena.console.url={Console}",
            $"milena.console.oidc.issuer={Provider.Issuer}",
            "milena.console.oidc.client-id=console",
            $"milena.console.oidc.client-secret={IdentityProvider.Secret}",
            "milena.console.oidc.renew-ms=400");
        foreach (var group in new[] { "sales", "stock" })
        {
            await Node.Client.Admin.CreateTopicAsync($"{group}-events");
            (await Node.Client.Admin.CreateAclsAsync(
            [
                new(AclResourceType.Cluster, "kafka-cluster", $"Group:{group}", AclOperation.Describe),
                new(AclResourceType.Topic, $"{group}-events", $"Group:{group}", AclOperation.All),
            ])).ThrowIfFailed();
        }
    }

    public async Task DisposeAsync()
    {
        await Node.DisposeAsync();
        await Provider.DisposeAsync();
    }
}
