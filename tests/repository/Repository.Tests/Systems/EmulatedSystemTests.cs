using System.Text;
using Milena.Compatibility.Tests.Conformance;
using Milena.Protocol;
using Milena.Support;

namespace Milena.Repository.Tests.Systems;

/// <summary>The real program for Windows under Wine, and for ARM64 under qemu-user. kcat runs on this machine.</summary>
[Trait("Set", "Full")]
[Collection(BuildScript.Collection)]
public sealed class EmulatedSystemTests(EmulatedPrograms programs) : IClassFixture<EmulatedPrograms>
{
    private const int RecordsPerWrite = 20_000;

    /// <summary>An emulated node pauses for many seconds while it compiles code, and must not be taken for failed.</summary>
    private static readonly string[] LongTimeouts =
    [
        "--set", "controller.quorum.fetch.timeout.ms=15000", "--set", "controller.quorum.election.timeout.ms=5000",
        "--set", "controller.quorum.request.timeout.ms=15000",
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
    public void Topics_with_names_that_Windows_confuses_keep_their_records_through_a_kill(string system)
    {
        var program = programs.Prepare(system);
        string[] topics = ["orders", "ORDERS", "orders.", "con", "nul.x", new('x', 249)];
        using var node = new NodeProcess { Executable = program };
        node.Start();
        foreach (var topic in topics)
        {
            CreateTopic(node, topic, replicas: 1);
        }

        var written = topics.ToDictionary(topic => topic, topic => Produce(node, topic));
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
        using var first = new NodeProcess { Executable = program };
        using var second = new NodeProcess { Executable = program };
        using var third = new NodeProcess { Executable = program };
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

    private static async Task StartClusterAsync(NodeProcess[] nodes)
    {
        var addresses = nodes.Select(node => $"{node.Host}:{FreePorts.One()}").ToList();
        string[] shared = ["--join", string.Join(',', addresses), "--set", "min.insync.replicas=2", .. LongTimeouts];
        await Task.WhenAll(nodes.Select((node, index) =>
            Task.Run(() => node.Start(["--node-id", $"{index + 1}", "--cluster-listen", addresses[index], .. shared]))));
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

    /// <returns>The acknowledged lines. No other call writes the same.</returns>
    private static string Produce(NodeProcess node, string topic)
    {
        var mark = Guid.NewGuid();
        var lines = string.Concat(Enumerable.Range(0, RecordsPerWrite).Select(number => $"{mark} {number}\n"));
        Clients.Kcat(Encoding.UTF8.GetBytes(lines), "-b", node.Address, "-t", topic, "-P", "-X", "enable.idempotence=true");
        return lines;
    }

    private static string Consume(NodeProcess node, string topic) => Clients.Kcat(null, "-b", node.Address, "-t", topic, "-C", "-e", "-q");
}
