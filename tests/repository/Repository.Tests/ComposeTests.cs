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
    public void HTTP_services_without_logins_are_published_on_this_machine_alone(string file)
    {
        var ports = ComposeFile.Read(Checkout.PathOf("deploy", "compose", file))
            .SelectMany(service => service.Value!["ports"]!.AsArray())
            .Where(port => (int)port!["target"]! is not (9092 or 9093 or 9094)).ToList();
        Assert.NotEmpty(ports);
        Assert.All(ports, port => Assert.Equal("127.0.0.1", (string?)port!["host_ip"]));
    }

    [SkippableFact]
    public void No_node_with_TLS_has_the_key_of_the_certificate_authority_or_the_volume_of_another()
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
        host.Await("for port in 9404 9405 9406; do curl -fsS localhost:$port/health/ready; done");
        AssertServes(host, "-b localhost:9093");
        host.Connect("client");
        var client = host.Start(
            new ContainerSpec("client") { Command = ["kcat", "-b", "node3:19092", "-t", "probe", "-C", "-c", "1"] });
        client.AwaitOutput("hello\n");
    }

    [SkippableFact]
    public void The_cluster_with_TLS_lets_in_only_those_that_log_in_and_keeps_its_passwords_at_the_next_start()
    {
        var file = Checkout.PathOf("deploy", "compose", "compose.tls.yaml");
        using var host = StartServices(file);
        host.Run("cp volumes/secured/clients/* .");
        AssertServes(host, "-F librdkafka.properties");
        Assert.Contains("probe", host.Run("milena topic list --config client.properties"), StringComparison.Ordinal);
        host.Await("[ $(curl -sS --cacert ca.pem -o /dev/null -w '%{http_code}' https://localhost:9021) = 401 ]");
        host.Await("milena schema subjects --config client.properties");

        ComposeFile.Complete(host, file, "setup");
        host.Run("cmp client.properties volumes/secured/clients/client.properties");
    }

    [SkippableFact]
    public void Separate_services_work_on_the_records_of_the_brokers_and_keep_none_themselves()
    {
        using var host = StartServices(Checkout.PathOf("deploy", "compose", "compose.services.yaml"));
        AssertServes(host, "-b localhost:9094");
        host.Await(
            "curl -fsS localhost:8082/topics | grep probe; curl -fsS localhost:8083/connectors; curl -fsS localhost:9021");
        host.Await(
            """milena sql -e "CREATE STREAM IF NOT EXISTS s (n INT) WITH (KAFKA_TOPIC='s', VALUE_FORMAT='AVRO', PARTITIONS=10);" """);
        host.Await("curl -fsS localhost:8081/subjects | grep s-value");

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
    public void An_example_of_Kafkas_image_runs_unchanged(string example, int port, bool hasTls)
    {
        var sources = Environment.GetEnvironmentVariable("KAFKA_SOURCES");
        Skip.If(string.IsNullOrEmpty(sources), "KAFKA_SOURCES names no working copy of Apache Kafka.");
        var file = $"{sources}/docker/examples/docker-compose-files/{example}/docker-compose.yml";
        using var host = StartServices(file);
        var options = $"--server localhost:{port}{(hasTls ? " --config docker/examples/fixtures/client-secrets/client-ssl.properties" : "")}";
        host.Run($"ln -s '{sources}/docker' docker");
        host.Await($"milena topic create probe --if-not-exists --replicas {ComposeFile.Read(file).Count} {options}");
        host.Await($"milena produce probe --value hello {options}");
        host.Run("grep -q cluster.id=4L6g3nShT-eMCtK--X86sw $(find root-* -name meta.properties)");
    }

    private static ContainerHost StartServices(string file)
    {
        Skip.IfNot(TestProfile.IsNightly, "it starts several nodes; PROFILE=nightly has it");
        Clients.Need("kcat", "apt-get install kcat");
        var host = new ContainerHost();
        try
        {
            ComposeFile.Up(host, file);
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
        host.Await($"kcat {options} -L | grep ' 3 brokers'");
        host.Await($"echo hello | kcat {options} -t probe -P");
        Assert.Equal("hello\n", host.Run($"kcat {options} -t probe -C -c 1 -q"));
    }
}
