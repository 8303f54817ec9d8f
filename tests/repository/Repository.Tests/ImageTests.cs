using Milena.Compatibility.Tests.Conformance;
using Milena.Support;

namespace Milena.Repository.Tests;

/// <summary>The container image and its start script, run without an engine.</summary>
[Trait("Set", "Full")]
public sealed class ImageTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("milena-image-");

    public void Dispose() => _folder.Delete(recursive: true);

    /// <remarks>
    /// The variables are those that Testcontainers' modules for Kafka set, in .NET and in Java; the ports are free ones
    /// of this machine.
    /// </remarks>
    [SkippableFact]
    public async Task The_image_accepts_Kafka_variables_and_logs_the_line_that_Testcontainers_waits_for()
    {
        Skip.If(OperatingSystem.IsWindows(), "The script is for bash.");
        var port = FreePorts.InARow(3);
        using var node = Start(
            [],
            ("CLUSTER_ID", "4L6g3nShT-eMCtK--X86sw"),
            ("KAFKA_LISTENERS",
                $"PLAINTEXT://127.0.0.1:{port},BROKER://127.0.0.1:{port + 1},CONTROLLER://127.0.0.1:{port + 2}"),
            ("KAFKA_ADVERTISED_LISTENERS", $"PLAINTEXT://localhost:{port},BROKER://127.0.0.1:{port + 1},"),
            ("KAFKA_LISTENER_SECURITY_PROTOCOL_MAP", "BROKER:PLAINTEXT,CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT"),
            ("KAFKA_INTER_BROKER_LISTENER_NAME", "BROKER"),
            ("KAFKA_CONTROLLER_LISTENER_NAMES", "CONTROLLER"),
            ("KAFKA_CONTROLLER_QUORUM_VOTERS", $"1@localhost:{port + 2}"),
            ("KAFKA_PROCESS_ROLES", "broker,controller"),
            ("KAFKA_BROKER_ID", "1"),
            ("KAFKA_NODE_ID", "1"),
            ("KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR", "1"),
            ("KAFKA_OFFSETS_TOPIC_NUM_PARTITIONS", "1"),
            ("KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR", "1"),
            ("KAFKA_TRANSACTION_STATE_LOG_MIN_ISR", "1"),
            ("KAFKA_LOG_FLUSH_INTERVAL_MESSAGES", $"{long.MaxValue}"),
            ("KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS", "0"));
        node.AwaitOutput("Transitioning from RECOVERY to RUNNING");
        await ConfluentClient.AssertServesAsync($"localhost:{port}");
        Assert.Equal(0, node.Stop());
    }

    [SkippableFact]
    public void By_default_the_image_advertises_localhost_9092()
    {
        Skip.If(OperatingSystem.IsWindows(), "The script is for bash.");
        using var node = Start(["--listen", $"127.0.0.1:{FreePorts.One()}"]);
        node.AwaitOutput("kcat -b localhost:9092");
        Assert.Equal(0, node.Stop());
    }

    [SkippableFact]
    public void A_container_takes_its_secrets_from_files_runs_as_the_images_user_and_keeps_its_cluster_in_its_volume()
    {
        Clients.Require("kcat", "apt-get install kcat");
        using var host = new ContainerHost();
        host.Run("""
            mkdir secrets && cd secrets && echo 'sesame, open' >password
            echo 'KafkaServer { org.apache.kafka.common.security.plain.PlainLoginModule required user_alice="a;b}"; };' >jaas.conf
            openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=broker -keyout key.pem -out ca.pem
            openssl pkcs12 -export -inkey key.pem -in ca.pem -passout file:password -out broker.p12 && chmod -R a+rX .
            """);
        var broker = new ContainerSpec("broker")
        {
            Mounts =
            [
                new(Path.Combine(host.Folder, "secrets"), "/etc/kafka/secrets", IsReadOnly: true),
                host.Volume("data", "/var/lib/kafka/data"),
            ],
            Variables =
            {
                ["CLUSTER_ID"] = "MkU3OEVBNTcwNTJENDM2Qk",
                ["KAFKA_ADVERTISED_LISTENERS"] = "SASL_SSL://broker:9093",
                ["KAFKA_LOG_DIRS"] = "/var/lib/kafka/data",
                ["KAFKA_SSL_KEYSTORE_FILENAME"] = "broker.p12",
                ["KAFKA_SSL_KEYSTORE_CREDENTIALS"] = "password",
                ["KAFKA_SASL_ENABLED_MECHANISMS"] = "PLAIN",
                ["KAFKA_OPTS"] = "-Djava.security.auth.login.config=/etc/kafka/secrets/jaas.conf",
                ["KAFKA_LOG4J_ROOT_LOGLEVEL"] = "OFF",
                ["KAFKA_LOG4J_LOGGERS"] = "Milena.Node=INFO",
                ["MILENA_DISK_RESERVE_BYTES"] = "0",
                ["MILENA_ROLES"] = "broker",
            },
        };
        host.Connect("broker");
        host.Connect("client");

        var first = host.Start(broker);
        first.AwaitOutput("Kafka Server started");
        Kcat("echo hello | $kcat -P");
        Assert.Equal(0, host.Stop(first));
        Assert.Equal($"{ContainerImage.AppUser}\n", host.Run("stat -c %u volumes/data/meta.properties"));
        Assert.Contains("of cluster MkU3OEVBNTcwNTJENDM2Qk", first.Text, StringComparison.Ordinal);
        Assert.Contains("Milena.Node: This node has stopped", first.Text, StringComparison.Ordinal);
        Assert.DoesNotMatch(@" Milena\.(?!Node)\w+: ", first.Text);

        // A new container on the same volume keeps the records and the original cluster ID.
        broker.Variables["CLUSTER_ID"] = "another";
        var second = host.Start(broker);
        second.AwaitOutput("was bootstrapped as MkU3OEVBNTcwNTJENDM2Qk");
        second.AwaitOutput("Kafka Server started");
        Assert.Contains("hello\n", Kcat("$kcat -C -c 1 -q"), StringComparison.Ordinal);

        string Kcat(string script)
        {
            const string Client = "kcat -b broker:9093 -t probe -m 120 -X security.protocol=SASL_SSL -X ssl.ca.location=/etc/kafka/secrets/ca.pem "
                + "-X sasl.mechanism=PLAIN -X sasl.username=alice -X sasl.password=a;b}";
            var client = host.Start(
                new ContainerSpec("client")
                {
                    Command = ["sh", "-c", script],
                    Variables = { ["kcat"] = Client },
                    Mounts = [broker.Mounts[0]],
                });
            Assert.True(client.WaitForExit() == 0, host.Logs);
            return client.Text;
        }
    }

    [Theory]
    [InlineData("milena.cluster-id", "a/b")]
    [InlineData("milena.loggers", "Milena.Node=LOUD")]
    public void An_invalid_cluster_id_or_log_level_fails_startup(string setting, string value)
    {
        var (code, error) = NodeProcess.RunToFailure("--set", $"{setting}={value}");
        Assert.Equal(2, code);
        Assert.Contains($"'{value}' is no value for {setting}", error, StringComparison.Ordinal);
    }

    [SkippableFact]
    public void Initial_voters_with_different_cluster_ids_do_not_form_a_cluster()
    {
        Skip.IfNot(TestProfile.IsNightly, "it starts two nodes; PROFILE=nightly has it");
        using var host = new ContainerHost();
        string[] ids = ["1", "2"];
        Array.ForEach(ids, id => host.Connect($"node{id}"));
        var nodes = Array.ConvertAll(ids, id => host.Start(new ContainerSpec($"node{id}")
        {
            Variables =
            {
                ["CLUSTER_ID"] = $"id{id}",
                ["KAFKA_NODE_ID"] = id,
                ["MILENA_ALLOW_OPEN_LISTENERS"] = "true",
                ["KAFKA_CONTROLLER_QUORUM_VOTERS"] = "1@node1:9093,2@node2:9093",
            },
        }));
        Wait.Until(() => host.Logs.Contains("with milena.cluster-id=id2", StringComparison.Ordinal), () => host.Logs);
        Assert.All(nodes, node => Assert.DoesNotContain("Kafka Server started", node.Text, StringComparison.Ordinal));
    }

    /// <summary>
    /// Runs the image's start script. The node replaces the script's process and receives its signals.
    /// </summary>
    private NodeProcess Start(string[] arguments, params (string Name, string Value)[] variables)
    {
        var node = new NodeProcess(_folder.FullName) { WorkingDirectory = _folder.FullName };
        foreach (var (name, value) in variables)
        {
            node.Variables[name] = value;
        }

        return node.StartCommand(
            ["bash", Checkout.PathOf("deploy", "image", "run"), .. arguments, "--cluster-listen", "127.0.0.1:0"]);
    }
}
