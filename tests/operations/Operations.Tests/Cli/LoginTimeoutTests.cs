using System.Net;
using System.Net.Sockets;
using Milena.Commands;
using Milena.Operations.Tests.Sso;
using Milena.Support;

namespace Milena.Operations.Tests.Cli;

public sealed class LoginTimeoutTests
{
    /// <remarks>Nightly, because the broker must respond within the timeout that the login then exceeds.</remarks>
    [SkippableFact]
    public async Task A_login_whose_identity_provider_is_silent_says_that_it_has_timed_out()
    {
        Skip.IfNot(TestProfile.IsNightly, "Only with PROFILE=nightly.");
        await using var provider = new IdentityProvider();
        await provider.StartAsync();
        await using var node = await ServiceNode.StartAsync(
            [],
            "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT",
            "sasl.enabled.mechanisms=PLAIN,OAUTHBEARER",
            "sasl.mechanism.inter.broker.protocol=PLAIN",
            "sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username=a password=b user_a=b;",
            $"sasl.oauthbearer.jwks.endpoint.url={provider.Issuer}.well-known/jwks",
            $"sasl.oauthbearer.expected.issuer={provider.Issuer}",
            "sasl.oauthbearer.expected.audience=milena");
        using var silentProvider = new TcpListener(IPAddress.Loopback, 0);
        silentProvider.Start();
        var settings = Path.GetTempFileName();
        try
        {
            await File.WriteAllTextAsync(settings, $"""
                request.timeout.ms=10000
                security.protocol=SASL_PLAINTEXT
                sasl.mechanism=OAUTHBEARER
                sasl.oauthbearer.token.endpoint.url=http://{silentProvider.LocalEndpoint}/token
                sasl.oauthbearer.client.credentials.client.id=shop
                sasl.oauthbearer.client.credentials.client.secret=secret
                """);

            var run = await Run.OfAsync(["topic", "list", "--server", node.Address, "--config", settings]);

            Assert.StartsWith($"milena: The login at {node.Address} has timed out after 10 s.", run.Errors);
            Assert.Equal(ExitCodes.Unreachable, run.ExitCode);
        }
        finally
        {
            File.Delete(settings);
        }
    }
}
