using System.Text;
using Milena.Compatibility.Tests.Conformance;
using Milena.Protocol;
using Milena.Support;
using Xunit.Abstractions;

namespace Milena.Repository.Tests.Systems;

/// <summary>
/// The real program for Windows under Wine, and for ARM64 under qemu-user. kcat runs on this machine.
/// </summary>
[Trait("Set", "Full")]
[Collection(BuildScript.Collection)]
public sealed class EmulatedSystemTests(EmulatedPrograms programs, ITestOutputHelper output)
    : IClassFixture<EmulatedPrograms>
{
    private const int RecordsPerWrite = 20_000;

    /// <summary>
    /// An emulated node pauses for many seconds during JIT compilation. These timeouts keep it from being declared
    /// dead.
    /// </summary>
    private static readonly string[] LongTimeouts =
    [
        "--set", "controller.quorum.fetch.timeout.ms=60000", "--set", "controller.quorum.election.timeout.ms=10000",
        "--set", "controller.quorum.request.timeout.ms=90000", "--set", "replica.lag.time.max.ms=300000",
        "--set", "broker.session.timeout.ms=240000", "--set", "broker.heartbeat.interval.ms=2000",
        "--set", "akka.actor.creation-timeout=10m",
    ];

    public static TheoryData<string> Systems => [EmulatedPrograms.Windows, EmulatedPrograms.Arm];

    [SkippableTheory]
    [MemberData(nameof(Systems))]
    public void The_first_guide_works(string system)
    {
        using var reader = new ReaderOfGuide(programs.Prepare(system), start: null, ["registry", "connect", "sql"]);
        GuideTests.FindLargerOrder(reader);
        GuideTests.LoadAndQueryCrates(reader);
        GuideTests.RunTour(reader.Node);
    }

    [SkippableTheory]
    [MemberData(nameof(Systems))]
    public void Topics_whose_names_are_problematic_on_Windows_keep_their_records_after_a_kill(string system)
    {
        var program = programs.Prepare(system);
        string[] topics = ["orders", "ORDERS", "orders.", "con", "nul.x", new('x', 249)];
        using var node = CreateNode(program, id: 1);
        node.Start();
        foreach (var topic in topics)
        {
            CreateTopic(node, topic, replicas: 1);
        }

        var written = topics.ToDictionary(topic => topic, topic => Produce(node, topic));
        written["orders"] += Produce(node, "orders", records: 1_000_000);
        node.Kill();
        node.Start();

        foreach (var topic in topics)
        {
            written[topic] += Produce(node, topic);
        }

        Assert.All(topics, topic => Assert.Equal(written[topic], Consume(node, topic)));
    }

    [SkippableTheory]
    [MemberData(nameof(Systems))]
    public async Task Three_nodes_keep_their_records_when_the_leader_is_killed(string system)
    {
        var program = programs.Prepare(system);
        using var first = CreateNode(program, id: 1);
        using var second = CreateNode(program, id: 2);
        using var third = CreateNode(program, id: 3);
        NodeProcess[] nodes = [first, second, third];
        await StartClusterAsync(nodes);
        CreateTopic(first, "orders", replicas: 3);
        var written = Produce(first, "orders");

        var leaderId = WaitForPartition(first, "orders", partition => partition.IsrNodes.Count == 3).LeaderId;
        nodes[leaderId - 1].Kill();
        var survivor = nodes[leaderId % nodes.Length];
        WaitForPartition(survivor, "orders", partition => partition.LeaderId != leaderId);

        written += Produce(survivor, "orders");
        Assert.Equal(written, Consume(survivor, "orders"));
    }

    [SkippableFact]
    public void Pipes_carry_UTF8_whatever_code_page_the_Windows_console_has()
    {
        const string Line = "Köln 東京";
        var program = programs.Prepare(EmulatedPrograms.Windows);
        Clients.Require("script", "apt-get install bsdutils");
        using var reader = new ReaderOfGuide();
        CreateTopic(reader.Node, "cities", replicas: 1);

        // Wine gives a program a console, with code page 437, only if it runs in a terminal.
        reader.Run($"""script --quiet --return --command "echo {Line} | '{program}' produce cities" /dev/null""");
        Assert.Equal($"{Line}\n", Consume(reader.Node, "cities"));

        reader.Run(
            $"""script --quiet --return --command "'{program}' consume cities --from earliest --values-only >read" /dev/null""");
        Assert.Equal($"{Line}\n", reader.Run("cat read"));
    }

    private NodeProcess CreateNode(string program, int id) =>
        new()
        {
            Executable = program,
            Timeout = 2 * Wait.Timeout,
            OnLine = line => output.WriteLine($"node {id}: {line}"),
        };

    private static async Task StartClusterAsync(NodeProcess[] nodes)
    {
        var addresses = nodes.Select(node => $"{node.Host}:{FreePorts.One()}").ToList();
        string[] shared = ["--join", string.Join(',', addresses), "--set", "min.insync.replicas=2", .. LongTimeouts];
        await Task.WhenAll(nodes.Select((node, index) =>
            Task.Run(
                () => node.Start(["--node-id", $"{index + 1}", "--cluster-listen", addresses[index], .. shared]))));
    }

    private static void CreateTopic(NodeProcess node, string topic, short replicas)
    {
        using var client = new WireClient(node.Host, node.Port);
        var request = new CreateTopicsRequest
        {
            TimeoutMs = (int)Wait.Timeout.TotalMilliseconds,
            Topics = [new() { Name = topic, NumPartitions = 1, ReplicationFactor = replicas }],
        };
        var response = (CreateTopicsResponse)client.Ask(ApiKey.CreateTopics, 7, request)!;
        Assert.Null(response.Topics[0].ErrorMessage);
        WaitForPartition(node, topic, partition => partition.IsrNodes.Count == replicas);
    }

    /// <summary>Waits until the topic's only partition has a leader and meets the condition.</summary>
    private static MetadataResponse.MetadataResponsePartition WaitForPartition(
        NodeProcess node, string topic, Func<MetadataResponse.MetadataResponsePartition, bool> isExpected)
    {
        using var client = new WireClient(node.Host, node.Port);
        var request = new MetadataRequest { Topics = [new() { Name = topic }], AllowAutoTopicCreation = false };
        MetadataResponse.MetadataResponsePartition? partition = null;
        Wait.Until(
            () =>
            {
                var response = (MetadataResponse)client.Ask(ApiKey.Metadata, 12, request)!;
                partition = response.Topics[0].Partitions.FirstOrDefault();
                return partition is { LeaderId: > 0 } && isExpected(partition);
            },
            () => node.Output);
        return partition!;
    }

    /// <returns>The acknowledged lines, which are unique to this call.</returns>
    private static string Produce(NodeProcess node, string topic, int records = RecordsPerWrite)
    {
        var mark = Guid.NewGuid();
        var lines = string.Concat(Enumerable.Range(0, records).Select(number => $"{mark} {number}\n"));
        Clients.Kcat(
            Encoding.UTF8.GetBytes(lines), "-b", node.Address, "-t", topic, "-P", "-X", "enable.idempotence=true");
        return lines;
    }

    private static string Consume(NodeProcess node, string topic) =>
        Clients.Kcat(null, "-b", node.Address, "-t", topic, "-C", "-e", "-q");
}
