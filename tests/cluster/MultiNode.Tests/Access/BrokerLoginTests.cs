using System.Net;
using System.Text;
using Milena.Data.Modules;
using Milena.Node;
using Milena.Support;
using Milena.Support.Nodes;

namespace Milena.MultiNode.Tests.Access;

/// <summary>Tests a cluster without an authorizer in which each broker authenticates as a different user.</summary>
public sealed class BrokerLoginTests
{
    /// <summary>
    /// Registers a schema on both nodes, so one request reaches a node that does not lead the registry's topic.
    /// </summary>
    [Fact]
    public async Task A_service_reaches_its_topic_on_another_broker()
    {
        await using var cluster = new InProcessCluster(1, 2) { Modules = NodeModules.All };
        static string[] SettingsOf(int id) =>
        [
            "--registry-listen", "127.0.0.1:0",
            "--set", "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT",
            "--set", "sasl.enabled.mechanisms=PLAIN",
            "--set", "sasl.mechanism.inter.broker.protocol=PLAIN",
            "--set", "super.users=User:broker1;User:broker2",
            "--set",
            $"sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username=\"broker{id}\" password=\"secret{id}\" user_broker1=\"secret1\" user_broker2=\"secret2\";",
        ];
        await Task.WhenAll(cluster.StartAsync(1, more: SettingsOf(1)), cluster.StartAsync(2, more: SettingsOf(2)));
        using var http = new HttpClient { Timeout = Wait.Timeout };
        http.DefaultRequestHeaders.Authorization = new("Basic", Convert.ToBase64String("broker1:secret1"u8));
        foreach (var id in new[] { 1, 2 })
        {
            using var schema = new StringContent("""{"schema":"\"int\""}""", Encoding.UTF8, "application/json");
            using var response =
                await http.PostAsync(
                    new Uri(cluster[id].AddressOf(RegistryModule.Port)!, $"/subjects/of-node-{id}/versions"), schema);
            Assert.Equal(HttpStatusCode.OK, response.StatusCode);
        }
    }
}
