using System.Text.Json;
using Milena.Support;

namespace Milena.Compatibility.Tests.Conformance;

/// <summary>A node with PLAINTEXT, SSL and SASL_SSL listeners, and a test certificate authority.</summary>
public sealed class SecureNode : IDisposable
{
    private readonly NodeProcess _node = new();

    public SecureNode()
    {
        var first = FreePorts.InARow(2);
        Tls = $"localhost:{first}";
        Sasl = $"localhost:{first + 1}";
        _node.Start(
            "--set",
            $"listeners=PLAINTEXT://127.0.0.1:{_node.Port},SSL://127.0.0.1:{first},SASL_SSL://127.0.0.1:{first + 1}",
            "--set", $"advertised.listeners=PLAINTEXT://127.0.0.1:{_node.Port},SSL://{Tls},SASL_SSL://{Sasl}",
            "--set", $"ssl.keystore.location={Certificates.IssueFile("node.pem", "CN=localhost")}",
            "--set", $"ssl.truststore.location={Certificates.Authority}",
            "--set", "ssl.client.auth=required",
            "--set", "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-512",
            "--add-scram", "SCRAM-SHA-512=[name=alice,password=secret]",
            "--set", "group.initial.rebalance.delay.ms=0", "--set", "offsets.topic.num.partitions=1");
    }

    public TestCertificates Certificates { get; } = new();

    /// <summary>The address of the listener that requires a client certificate.</summary>
    public string Tls { get; }

    /// <summary>The address of the SASL_SSL listener.</summary>
    public string Sasl { get; }

    public void AwaitOutput(string text) => _node.AwaitOutput(text);

    public void Dispose()
    {
        _node.Dispose();
        Certificates.Dispose();
    }
}

/// <summary>External clients that authenticate with mutual TLS or SASL.</summary>
[Trait("Set", "Full")]
public sealed class SecureClientTests(SecureNode node) : IClassFixture<SecureNode>
{
    /// <summary>The CLI's exit code when it cannot connect or authenticate to any broker.</summary>
    private const int Unreachable = 3;

    [SkippableFact]
    public void Librdkafka_authenticates_with_a_client_certificate()
    {
        var clientCertificate = node.Certificates.IssueFile("kcat.pem", "CN=kcat");
        string[] connection =
        [
            "-b", node.Tls, "-X", "security.protocol=SSL", "-X", $"ssl.ca.location={node.Certificates.Authority}", "-X",
            $"ssl.certificate.location={clientCertificate}", "-X", $"ssl.key.location={clientCertificate}"
        ];
        Clients.Kcat("one\ntwo\n"u8.ToArray(), [.. connection, "-t", "by-kcat", "-P"]);
        Assert.Equal(
            "one\ntwo\n", Clients.Kcat(null, [.. connection, "-t", "by-kcat", "-C", "-e", "-q", "-o", "beginning"]));
    }

    [SkippableFact]
    public void Java_and_librdkafka_log_in()
    {
        Clients.Kcat("for java\n"u8.ToArray(), [.. GetKcatLoginArguments("secret"), "-t", "by-java", "-P"]);
        var settings = node.Certificates.Write("java.properties", $"""
            security.protocol=SASL_SSL
            ssl.truststore.type=PEM
            ssl.truststore.location={node.Certificates.Authority}
            sasl.mechanism=SCRAM-SHA-512
            sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="alice" password="secret";
            """);
        var read = KafkaTools.Run(
            KafkaTools.Libraries(), "org.apache.kafka.tools.consumer.ConsoleConsumer", node.Sasl, "--topic", "by-java",
            "--from-beginning",
            "--max-messages", "1", "--command-config", settings);
        Assert.Equal("for java\n", read);
    }

    [SkippableFact]
    public void Kafkajs_logs_in()
    {
        var options = node.Certificates.Write("kafkajs.json", JsonSerializer.Serialize(new
        {
            brokers = new[] { node.Sasl },
            ssl = new { ca = new[] { File.ReadAllText(node.Certificates.Authority) } },
            sasl = new { mechanism = "scram-sha-512", username = "alice", password = "secret" },
        }));
        Assert.Equal(["by-js-none", "by-js-gzip"], ClientPrograms.Run("kafkajs", "produce", options, "by-js", "3"));
    }

    [SkippableTheory]
    [InlineData("confluent-python")]
    [InlineData("confluent-dotnet")]
    [InlineData("milena-client")]
    public void A_client_with_settings_in_a_file_logs_in_and_reads_what_it_wrote(string client)
    {
        var settings = WriteClientSettings(client, "secret");
        var topics = ClientPrograms.Run(client, "produce", settings, $"by-{client}", "3");
        Assert.Equal(5, topics.Length);
        Assert.Equal(3, ClientPrograms.Run(client, "read", settings, "3", topics[0]).Length);
    }

    [Fact]
    public void The_CLI_logs_in_and_explains_authentication_and_TLS_failures()
    {
        Assert.Contains(
            "by-milena",
            RunMilena(0, "topic", "create", "by-milena", "--command-config", WriteClientSettings("milena", "secret"))
                + RunMilena(0, "topic", "list", "--command-config", WriteClientSettings("milena", "secret")),
            StringComparison.Ordinal);
        Assert.Contains(
            "wrong user name or password",
            RunMilena(Unreachable, "topic", "list", "--command-config", WriteClientSettings("wrong", "wrong")),
            StringComparison.Ordinal);
        Assert.Contains(
            "expects TLS", RunMilena(Unreachable, "topic", "list", "--server", node.Sasl), StringComparison.Ordinal);
        var settingsWithoutCa = node.Certificates.Write(
            "strange.properties",
            $"bootstrap.servers={node.Sasl}\nsecurity.protocol=SASL_SSL\nsasl.mechanism=PLAIN\nsasl.username=alice\nsasl.password=secret\n");
        Assert.Contains(
            "is not trusted here",
            RunMilena(Unreachable, "topic", "list", "--command-config", settingsWithoutCa),
            StringComparison.Ordinal);
    }

    [SkippableFact]
    public void A_wrong_password_is_reported_to_the_client_and_the_operator()
    {
        Clients.Require("kcat", "apt-get install kcat");
        using var kcat =
            new RunningProgram(["kcat", .. GetKcatLoginArguments("wrong"), "-L", "-m", Clients.KcatTimeout]);
        kcat.AwaitOutput("wrong user name or password");
        node.AwaitOutput("unknown user 'alice'");
    }

    private string[] GetKcatLoginArguments(string password) =>
    [
        "-b", node.Sasl, "-X", "security.protocol=SASL_SSL", "-X", $"ssl.ca.location={node.Certificates.Authority}",
        "-X", "sasl.mechanism=PLAIN",
        "-X", "sasl.username=alice", "-X", $"sasl.password={password}",
    ];

    /// <summary>Uses librdkafka's property names, which Milena's client also accepts.</summary>
    private string WriteClientSettings(string name, string password) => node.Certificates.Write($"{name}.properties", $"""
        bootstrap.servers={node.Sasl}
        security.protocol=SASL_SSL
        ssl.ca.location={node.Certificates.Authority}
        sasl.mechanism=PLAIN
        sasl.username=alice
        sasl.password={password}
        """);

    /// <returns>The standard output and standard error.</returns>
    private static string RunMilena(int exitCode, params string[] arguments)
    {
        var result = NodeProcess.Run(arguments);
        Assert.True(result.ExitCode == exitCode, $"{result}");
        return result.Text;
    }
}
