using System.Text;
using Milena.Host.Configuration;
using Milena.Node;

namespace Milena.MultiNode.Tests.Startup;

/// <summary>
/// A node accepts a Kafka broker's <c>server.properties</c>, regardless of its encoding and formatting.
/// </summary>
public sealed class ServerPropertiesTests : IDisposable
{
    /// <summary>The settings of the file that Kafka 4 is shipped with.</summary>
    private const string Shipped = """
        #################### A heading ####################

        # A comment with a full stop. The settings follow
        process.roles=broker,controller
        node.id=3
        controller.quorum.bootstrap.servers=localhost:9093

        listeners=PLAINTEXT://localhost:19092,CONTROLLER://:9093
        inter.broker.listener.name=PLAINTEXT
        advertised.listeners=PLAINTEXT://localhost:19092,CONTROLLER://localhost:9093
        controller.listener.names=CONTROLLER
        listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT,SASL_SSL:SASL_SSL
        num.network.threads=3
        num.io.threads=8
        socket.send.buffer.bytes=102400
        socket.receive.buffer.bytes=102400
        socket.request.max.bytes=104857600

        log.dirs=/tmp/kraft-combined-logs
        num.partitions=1
        num.recovery.threads.per.data.dir=1
        offsets.topic.replication.factor=1
        share.coordinator.state.topic.replication.factor=1
        share.coordinator.state.topic.min.isr=1
        transaction.state.log.replication.factor=1
        transaction.state.log.min.isr=1
        #log.flush.interval.messages=10000
        log.retention.hours=168
        log.segment.bytes=1073741824
        log.retention.check.interval.ms=300000

        """;

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("milena-properties-");

    public static TheoryData<string, string> Saved() => new()
    {
        { "with the line ends of Windows", Shipped.ReplaceLineEndings("\r\n") },
        { "with the line ends of an old Mac", Shipped.ReplaceLineEndings("\r") },
        { "with colons", Shipped.Replace('=', ':') },
        { "with blanks around the equals signs", Shipped.Replace("=", " \t= ") },
        { "with blanks only", Shipped.Replace('=', ' ') },
        { "with blanks at the ends of lines", Shipped.Replace("\n", "  \n") },
        { "indented", Shipped.Replace("\n", "\n\t") },
        { "with long values on several lines", Shipped.Replace(",", ",\\\n    ") },
        { "with escapes", Shipped.Replace("://", @"\:\/\/").Replace("log.dirs=/", @"log.\u0064irs=\u002f") },
        { "with exclamation marks before its comments", Shipped.Replace('#', '!') },
        { "with an older value above", $"log.dirs=/tmp/old\n{Shipped}" },
        { "without an end of its last line", Shipped.TrimEnd() },
    };

    [Theory]
    [MemberData(nameof(Saved))]
    public void The_shipped_file_is_understood(string form, string text) =>
        AssertShipped(form, Encoding.UTF8.GetBytes(text));

    [Theory]
    [InlineData("utf-8")]
    [InlineData("utf-16")]
    [InlineData("utf-16BE")]
    [InlineData("utf-32")]
    public void The_shipped_file_is_read_with_any_byte_order_mark(string name)
    {
        var encoding = Encoding.GetEncoding(name);
        AssertShipped(name, [.. encoding.Preamble, .. encoding.GetBytes(Shipped)]);
    }

    [Fact]
    public void A_non_ASCII_value_is_read_in_UTF_8_and_rejected_in_Latin_1()
    {
        const string text = "node.id=1\nbroker.rack=Zürich";
        Assert.Equal("Zürich", Load(Encoding.UTF8.GetBytes(text)).Kafka.Find("broker.rack"));
        Assert.EndsWith(
            ".properties cannot be read: Line 2 is not in UTF-8. Save it as UTF-8.",
            Assert.Throws<StartupException>(() => Load(Encoding.Latin1.GetBytes(text))).Message);
    }

    [Fact]
    public void An_unknown_key_causes_a_warning_and_is_ignored()
    {
        var configuration = Load("zookeeper.connect=localhost:2181\nnum.partitons=7\nnum.partitions=3"u8);
        Assert.Collection(
            configuration.Warnings,
            sentence => Assert.Contains("'zookeeper.connect'", sentence),
            sentence => Assert.Contains("'num.partitons'. The nearest known one is 'num.partitions'", sentence));
        Assert.Equal(3, configuration.Kafka.GetInt("num.partitions"));
    }

    [Fact]
    public void Milena_and_Akka_settings_are_allowed_in_the_file()
    {
        var configuration = Load("milena.cluster-listen=127.0.0.1:4444\nakka.loglevel=DEBUG"u8);
        Assert.Equal(new HostPort("127.0.0.1", 4444), configuration.ClusterListen);
        Assert.Equal("DEBUG", configuration.Akka.GetString("akka.loglevel"));
        Assert.Contains(
            "'milena.cluster-lisen'",
            Assert.Throws<StartupException>(() => Load("milena.cluster-lisen=127.0.0.1:4444"u8)).Message);
    }

    [Theory]
    [InlineData("num.partitions=many", "num.partitions")]
    [InlineData("log.dirs=", "No data directory is named")]
    [InlineData(@"log.dirs=C:\users\kafka", "A backslash is written as two")]
    [InlineData(
        "process.roles=controller\ncontroller.listener.names=CONTROLLER\nlisteners=CONTROLLER://:9093",
        "listeners has none for clients")]
    [InlineData("listeners=PLAINTEXT://a:1,PLAINTEXT://b:2", "twice")]
    [InlineData("advertised.listeners=PLAINTEXT://a:1,PLAINTEXT://b:2", "twice")]
    public void An_invalid_setting_is_rejected_with_a_one_line_message(string text, string reason)
    {
        var rejected = Assert.Throws<StartupException>(() => Load(Encoding.UTF8.GetBytes(text)));
        Assert.Contains(reason, rejected.Message);
        Assert.DoesNotContain('\n', rejected.Message);
    }

    [Theory]
    [InlineData("controller.quorum.voters=1@one:9093,2@two:9093,3@three:9093")]
    [InlineData("controller.quorum.bootstrap.servers=one:9093,two:9093,three:9093")]
    public void A_multi_node_quorum_in_the_file_requires_the_join_setting(string text)
    {
        Assert.Contains("--join", Assert.Throws<StartupException>(() => Load(Encoding.UTF8.GetBytes(text))).Message);
        Assert.Equal(3, Load(Encoding.UTF8.GetBytes($"{text}\nmilena.join=one:4053,two:4053,three:4053")).Join.Count);
    }

    /// <remarks>As in a compose file that was written for three Kafka containers.</remarks>
    [Fact]
    public void A_multi_node_quorum_in_the_environment_requires_the_join_setting() =>
        Assert.Contains("--join", Assert.Throws<StartupException>(() => NodeConfiguration.Load(
            CommandLine.Parse(NodeModules.All, ["start"]),
            [new("KAFKA_CONTROLLER_QUORUM_VOTERS", "1@one:9093,2@two:9093,3@three:9093")])).Message);

    [Fact]
    public void Listeners_overridden_by_the_listen_option_cause_a_warning() =>
        Assert.Contains("SASL_SSL://localhost:9092", Assert.Single(NodeConfiguration.Load(
            CommandLine.Parse(
                NodeModules.All,
                ["start", "--listen", "127.0.0.1:9092", "--set", "listeners=SASL_SSL://localhost:9092"]),
            []).Warnings));

    [Fact]
    public void HOCON_content_in_server_properties_is_parsed_as_HOCON() =>
        Assert.Equal(7, Load("# a node\nmilena {\n  node-id = 7\n}"u8).NodeId);

    public void Dispose() => _folder.Delete(recursive: true);

    private void AssertShipped(string form, byte[] bytes)
    {
        var configuration = Load(bytes);
        Assert.Equal((form, 3, "/tmp/kraft-combined-logs"), (form, configuration.NodeId, configuration.DataDirectory));
        var address = new HostPort("localhost", 19092);
        Assert.Equal([new Listener("PLAINTEXT", address, address, 0)], configuration.Listeners);
        Assert.Equal(1 << 30, configuration.Kafka.GetInt("log.segment.bytes"));
        Assert.Empty(configuration.Warnings);
    }

    private NodeConfiguration Load(ReadOnlySpan<byte> text)
    {
        var file = Path.Combine(_folder.FullName, "server.properties");
        File.WriteAllBytes(file, text);
        return NodeConfiguration.Load(CommandLine.Parse(NodeModules.All, ["start", "--config", file]), []);
    }
}
