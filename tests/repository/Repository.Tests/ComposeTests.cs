using System.Text.Json.Nodes;
using Milena.Compatibility.Tests.Conformance;
using Milena.Support;

namespace Milena.Repository.Tests;

/// <summary>Runs Milena's compose files and Kafka's example compose files with the Milena image.</summary>
[Trait("Set", "Full")]
public sealed class ComposeTests
{
    [SkippableTheory]
    [InlineData("compose.yaml")]
    [InlineData("compose.services.yaml")]
    public void Unauthenticated_ports_are_published_only_on_loopback(string file)
    {
        var ports = ComposeFile.Read(Checkout.PathOf("deploy", "compose", file))
            .SelectMany(service => service.Value!["ports"]!.AsArray())
            .ToList();
        Assert.NotEmpty(ports);
        Assert.All(ports, port => Assert.Equal("127.0.0.1", (string?)port!["host_ip"]));
    }

    [SkippableFact]
    public void Each_TLS_node_mounts_only_its_own_volume_and_not_the_CA_key()
    {
        var nodes = ComposeFile.Read(Checkout.PathOf("deploy", "compose", "compose.tls.yaml"))
            .Where(service => service.Key != "setup")
            .ToList();
        Assert.Equal(3, nodes.Count);
        Assert.All(
            nodes,
            node => Assert.Equal(node.Key, (string?)Assert.Single(node.Value!["volumes"]!.AsArray())!["source"]));
    }

    [SkippableFact]
    public void Three_nodes_become_a_cluster_that_the_machine_and_containers_reach()
    {
        using var host = StartServices(Checkout.PathOf("deploy", "compose", "compose.yaml"));
        host.RunUntilSuccess("for port in 9404 9405 9406; do curl -fsS localhost:$port/health/ready; done");
        AssertServes(host, "-b localhost:9093");
        host.Connect("client");
        var client = host.Start(
            new ContainerSpec("client") { Command = ["kcat", "-b", "node3:19092", "-t", "probe", "-C", "-c", "1"] });
        client.AwaitOutput("hello\n");
    }

    [SkippableFact]
    public void The_TLS_cluster_requires_authentication_and_keeps_its_passwords_when_setup_reruns()
    {
        var file = Checkout.PathOf("deploy", "compose", "compose.tls.yaml");
        using var host = StartServices(file);
        host.Run("cp volumes/secured/clients/* .");
        AssertServes(host, "-F librdkafka.properties");
        Assert.Contains("probe", host.Run("milena topic list --config client.properties"), StringComparison.Ordinal);
        host.RunUntilSuccess(
            "[ $(curl -sS --cacert ca.pem -o /dev/null -w '%{http_code}' https://localhost:9021) = 401 ]");
        host.RunUntilSuccess("milena schema subjects --config client.properties");

        ComposeFile.RunToCompletion(host, file, "setup");
        host.Run("cmp client.properties volumes/secured/clients/client.properties");
    }

    [SkippableFact]
    public void Service_only_nodes_use_the_brokers_and_host_no_replicas()
    {
        using var host = StartServices(Checkout.PathOf("deploy", "compose", "compose.services.yaml"));
        AssertServes(host, "-b localhost:9094");
        host.RunUntilSuccess(
            "curl -fsS localhost:8082/topics | grep probe; curl -fsS localhost:8083/connectors; curl -fsS localhost:9021");
        host.RunUntilSuccess(
            """milena sql -e "CREATE STREAM IF NOT EXISTS s (n INT) WITH (KAFKA_TOPIC='s', VALUE_FORMAT='AVRO', PARTITIONS=10);" """);
        host.RunUntilSuccess("curl -fsS localhost:8081/subjects | grep s-value");

        var cluster = JsonNode.Parse(host.Run("kcat -b localhost:9092 -L -J"))!;
        Assert.Equal([1, 2, 3], cluster["brokers"]!.AsArray().Select(broker => (int)broker!["id"]!).Order());
        var replicas = cluster["topics"]!.AsArray().SelectMany(topic => topic!["partitions"]!.AsArray())
            .SelectMany(partition => partition!["replicas"]!.AsArray()).Select(replica => (int)replica!["id"]!);
        Assert.Equal([1, 2, 3], replicas.Distinct().Order());
    }

    [SkippableTheory]
    [InlineData("single-node/plaintext", 9092, false)]
    [InlineData("single-node/ssl", 9093, true)]
    [InlineData("single-node/file-input", 9093, true)]
    [InlineData("cluster/combined/plaintext", 29092, false)]
    [InlineData("cluster/combined/ssl", 29093, true)]
    public void An_example_of_Kafkas_image_runs_with_open_listeners_allowed(string example, int port, bool hasTls)
    {
        var sources = Environment.GetEnvironmentVariable("KAFKA_SOURCES");
        Skip.If(string.IsNullOrEmpty(sources), "KAFKA_SOURCES names no working copy of Apache Kafka.");
        var file = $"{sources}/docker/examples/docker-compose-files/{example}/docker-compose.yml";
        using var host = StartServices(file, addsOpenListeners: true);
        var options = $"--server localhost:{port}{(hasTls ? " --config docker/examples/fixtures/client-secrets/client-ssl.properties" : "")}";
        host.Run($"ln -s '{sources}/docker' docker");
        host.RunUntilSuccess(
            $"milena topic create probe --if-not-exists --replicas {ComposeFile.Read(file).Count} {options}");
        host.RunUntilSuccess($"milena produce probe --value hello {options}");
        host.Run("grep -q cluster.id=4L6g3nShT-eMCtK--X86sw $(find root-* -name meta.properties)");
    }

    private static ContainerHost StartServices(string file, bool addsOpenListeners = false)
    {
        Skip.IfNot(TestProfile.IsNightly, "it starts several nodes; PROFILE=nightly has it");
        Clients.Require("kcat", "apt-get install kcat");
        var host = new ContainerHost();
        try
        {
            ComposeFile.Up(host, file, addsOpenListeners);
            return host;
        }
        catch
        {
            host.Dispose();
            throw;
        }
    }

    private static void AssertServes(ContainerHost host, string options)
    {
        host.RunUntilSuccess($"kcat {options} -L | grep ' 3 brokers'");
        host.RunUntilSuccess($"echo hello | kcat {options} -t probe -P");
        Assert.Equal("hello\n", host.Run($"kcat {options} -t probe -C -c 1 -q"));
    }
}
