using System.Text.RegularExpressions;
using Milena.Protocol;
using Milena.Support;

namespace Milena.Compatibility.Tests.Conformance;

/// <summary>
/// Runs Kafka's metadata quorum and feature tools against up to three voters and one observer.
/// </summary>
[Trait("Set", "Full")]
public sealed partial class QuorumToolTests : IDisposable
{
    private const string Quorum = "org.apache.kafka.tools.MetadataQuorumCommand";
    private const string Topics = "org.apache.kafka.tools.TopicCommand";
    private const string Features = "org.apache.kafka.tools.FeatureCommand";

    private readonly NodeProcess[] _nodes = [.. Enumerable.Range(0, 4).Select(_ => new NodeProcess())];
    private readonly int[] _clusterPorts = [.. Enumerable.Range(0, 4).Select(_ => FreePorts.InARow(2))];

    private string Servers => string.Join(',', _nodes.Select(node => node.Address));

    public void Dispose()
    {
        foreach (var node in _nodes)
        {
            node.Dispose();
        }
    }

    [SkippableFact]
    public void The_quorum_is_described_and_an_observer_replaces_a_voter()
    {
        Skip.IfNot(TestProfile.IsNightly, "it starts Java many times; PROFILE=nightly has it");
        var libraries = KafkaTools.Libraries();
        Task.WaitAll([.. Enumerable.Range(0, 3).Select(index => Task.Run(() => Start(index)))]);
        Start(3, more: ["--set", "controller.quorum.auto.join.enable=false"]);
        var status = Run(libraries, Quorum, "describe", "--status");
        Assert.Equal([1, 2, 3], ParseNodeIds(status, "CurrentVoters"));
        Assert.Equal([4], ParseNodeIds(status, "CurrentObservers"));
        var roles = Run(libraries, Quorum, "describe", "--replication")
            .Split('\n', StringSplitOptions.RemoveEmptyEntries)[1..]
            .Select(line => line.TrimEnd().Split('\t'))
            .ToLookup(line => line[^1], line => int.Parse(line[0], System.Globalization.CultureInfo.InvariantCulture));
        Assert.Equal((1, 2, 1), (roles["Leader"].Count(), roles["Follower"].Count(), roles["Observer"].Count()));

        // Remove the leader itself. The tool can fail in two ways, so try three times and also check the voters:
        // - The response is lost in the leader change. The tool retries, and the new leader reports an unknown voter.
        // - A newly elected leader returns a retriable error, which the tool does not retry.
        var leader = roles["Leader"].Single();
        string[] remove =
        [
            "remove-controller", "--controller-id", $"{leader}", "--controller-directory-id",
            ReadDirectoryId(_nodes[leader - 1]),
        ];
        int[] remainingVoters = [.. Enumerable.Range(1, 3).Where(id => id != leader)];
        Assert.True(
            Enumerable.Range(0, 3)
                .Any(_ =>
                    RunForExitCode(libraries, Quorum, remove) == 0 || GetVoterIds().SequenceEqual(remainingVoters)),
            $"The tool refuses {string.Join(' ', remove)}");
        Await(
            "the voter to be gone",
            () => GetVoterIds().SequenceEqual(remainingVoters)
                && ParseNodeIds(Run(libraries, Quorum, "describe", "--status"), "CurrentVoters")
                    .SequenceEqual(remainingVoters));
        Assert.NotEqual(0, RunForExitCode(libraries, Quorum, remove));

        // Promote the observer, node 4, to a voter.
        var properties = Path.Combine(_nodes[3].Data, "controller.properties");
        File.WriteAllLines(
            properties,
            [
                "process.roles=controller", "node.id=4", "controller.listener.names=CONTROLLER",
                $"controller.quorum.bootstrap.servers=127.0.0.1:{_clusterPorts[0] + 1}",
                $"listeners=CONTROLLER://127.0.0.1:{_clusterPorts[3] + 1}", $"log.dirs={_nodes[3].Data}",
            ]);
        Assert.Equal(0, RunForExitCode(libraries, Quorum, "--command-config", properties, "add-controller"));
        Await(
            "the follower to vote",
            () =>
                GetVoterIds().SequenceEqual([.. remainingVoters, 4])
                    && ParseNodeIds(Run(libraries, Quorum, "describe", "--status"), "CurrentVoters")
                        .SequenceEqual([.. remainingVoters, 4]));
        Assert.NotEqual(0, RunForExitCode(libraries, Quorum, "--command-config", properties, "add-controller"));
    }

    [SkippableFact]
    public void Two_nodes_that_join_a_single_node_become_voters_and_survive_its_failure()
    {
        Skip.IfNot(TestProfile.IsNightly, "it runs Kafka's tools for a minute; PROFILE=nightly has it");
        var libraries = KafkaTools.Libraries();
        Start(0, alone: true);
        Run(libraries, Topics, "--create", "--topic", "early", "--partitions", "1", "--replication-factor", "1");
        Start(1, alone: true);
        Start(2, alone: true);
        Await(
            "all three to vote",
            () =>
                GetVoterIds().SequenceEqual([1, 2, 3])
                    && ParseNodeIds(Run(libraries, Quorum, "describe", "--status"), "CurrentVoters")
                        .SequenceEqual([1, 2, 3]));
        _nodes[0].Kill();
        Await(
            "a topic to be made without the first",
            () => RunForExitCode(
                libraries, Topics, "--create", "--topic", "late", "--replica-assignment", "2:3", "--if-not-exists")
                == 0);
        Assert.Contains("early", Run(libraries, Topics, "--list"));
        Assert.Equal([1, 2, 3], ParseNodeIds(Run(libraries, Quorum, "describe", "--status"), "CurrentVoters"));
    }

    [SkippableFact]
    public void Eligible_leader_replicas_are_described()
    {
        Skip.IfNot(TestProfile.IsNightly, "it runs Kafka's tools for a minute; PROFILE=nightly has it");
        var libraries = KafkaTools.Libraries();
        string[] minIsrSetting = ["--set", "min.insync.replicas=2"];
        Task.WaitAll([.. Enumerable.Range(0, 3).Select(index => Task.Run(() => Start(index, more: minIsrSetting)))]);
        Start(3, more: minIsrSetting);
        Run(libraries, Topics, "--create", "--topic", "kept", "--replica-assignment", "3:4");
        _nodes[3].Kill();
        Await(
            "4 to be eligible",
            () =>
                GetIsrAndEligibleReplicas() == ("3", "4")
                    && Regex.IsMatch(
                        DescribeKeptTopic(libraries),
                        @"Leader: 3\s+Replicas: 3,4\s+Isr: 3\s+Elr: 4\s+LastKnownElr:\s*$",
                        RegexOptions.Multiline));
        Assert.Equal(0, _nodes[2].Stop());
        Await(
            "both to be eligible",
            () =>
                GetIsrAndEligibleReplicas() == ("", "3,4")
                    && Regex.IsMatch(
                        DescribeKeptTopic(libraries),
                        @"Leader: none\s+Replicas: 3,4\s+Isr:\s+Elr: 4,3\s+LastKnownElr: 3\s*$",
                        RegexOptions.Multiline));
        // Node 4 was killed and may have lost records, so it loses its eligibility on restart. Node 3 stopped cleanly.
        Start(3, more: minIsrSetting);
        Await(
            "4 not to be eligible",
            () =>
                GetIsrAndEligibleReplicas() == ("", "3")
                    && Regex.IsMatch(
                        DescribeKeptTopic(libraries),
                        @"Leader: none\s+Replicas: 3,4\s+Isr:\s+Elr: 3\s+LastKnownElr: 3\s*$",
                        RegexOptions.Multiline));
        Start(2, more: minIsrSetting);
        Await(
            "both to be in sync",
            () =>
                GetIsrAndEligibleReplicas() == ("3,4", "")
                    && Regex.IsMatch(
                        DescribeKeptTopic(libraries),
                        @"Leader: 3\s+Replicas: 3,4\s+Isr: 3,4\s+Elr:\s+LastKnownElr:\s*$",
                        RegexOptions.Multiline));
    }

    [SkippableFact]
    public void Features_are_described_and_unsupported_level_changes_are_rejected()
    {
        Skip.IfNot(TestProfile.IsNightly, "it runs Kafka's tool six times; PROFILE=nightly has it");
        var libraries = KafkaTools.Libraries();
        Start(0, alone: true);
        var described = Run(libraries, Features, "describe");
        Assert.Matches(
            @"Feature: metadata\.version\s+SupportedMinVersion: 3\.3-IV3\s+SupportedMaxVersion: 4\.3-IV0\s+FinalizedVersionLevel: 4\.3-IV0",
            described);
        Assert.Matches(
            @"Feature: eligible\.leader\.replicas\.version\s+SupportedMinVersion: 0\s+SupportedMaxVersion: 1\s+FinalizedVersionLevel: 1",
            described);
        Assert.Matches(
            @"Feature: kraft\.version\s+SupportedMinVersion: 0\s+SupportedMaxVersion: 1\s+FinalizedVersionLevel: 1",
            described);
        Assert.Equal(0, RunForExitCode(libraries, Features, "upgrade", "--feature", "kraft.version=1", "--dry-run"));
        Assert.Equal(0, RunForExitCode(libraries, Features, "upgrade", "--feature", "metadata.version=30"));
        Assert.NotEqual(0, RunForExitCode(libraries, Features, "upgrade", "--feature", "metadata.version=31"));
        Assert.NotEqual(0, RunForExitCode(libraries, Features, "downgrade", "--feature", "metadata.version=29"));
        Assert.NotEqual(0, RunForExitCode(libraries, Features, "disable", "--feature", "kraft.version"));
    }

    private string DescribeKeptTopic(string libraries) => Run(libraries, Topics, "--describe", "--topic", "kept");

    /// <param name="alone">Whether the first node is the only seed, instead of the first three.</param>
    private void Start(int index, bool alone = false, params string[] more) => _nodes[index].Start(
    [
        "--node-id", $"{index + 1}",
        "--cluster-listen", $"127.0.0.1:{_clusterPorts[index]}",
        "--join", string.Join(',', _clusterPorts[..(alone ? 1 : 3)].Select(port => $"127.0.0.1:{port}")), .. more,
    ]);

    private string Run(string libraries, string tool, params string[] arguments) =>
        KafkaTools.Run(libraries, tool, Servers, arguments);

    private int RunForExitCode(string libraries, string tool, params string[] arguments) =>
        KafkaTools.RunForExitCode(libraries, tool, Servers, arguments);

    private static void Await(string what, Func<bool> condition) => Wait.Until(condition, () => what);

    /// <summary>
    /// Queries a node directly. The tool takes seconds, so it runs only once the voters are as expected.
    /// </summary>
    private IEnumerable<int> GetVoterIds() => Ask<DescribeQuorumResponse>(
        ApiKey.DescribeQuorum,
        2,
        new DescribeQuorumRequest { Topics = [new() { TopicName = "__cluster_metadata", Partitions = [new()] }] })
        .Topics.SelectMany(topic => topic.Partitions)
        .SelectMany(partition => partition.CurrentVoters)
        .Select(voter => voter.ReplicaId)
        .Order();

    /// <summary>
    /// Queries a node directly for the ISR and the eligible leader replicas of the topic "kept".
    /// </summary>
    private (string InSync, string Eligible) GetIsrAndEligibleReplicas()
    {
        var kept = Ask<DescribeTopicPartitionsResponse>(
            ApiKey.DescribeTopicPartitions,
            0,
            new DescribeTopicPartitionsRequest { Topics = [new() { Name = "kept" }] })
            .Topics.SelectMany(topic => topic.Partitions).ToList();
        return (
            string.Join(',', kept.SelectMany(partition => partition.IsrNodes).Order()),
            string.Join(',', kept.SelectMany(partition => partition.EligibleLeaderReplicas ?? []).Order()));
    }

    private T Ask<T>(ApiKey key, short version, IRequestMessage request)
        where T : class, IResponseMessage
    {
        using var client = new WireClient("127.0.0.1", _nodes.First(node => node.IsRunning).Port);
        return (T)client.Ask(key, version, request)!;
    }

    /// <summary>From a line such as <c>CurrentVoters: [{"id": 1, "directoryId": …}, …]</c>.</summary>
    private static int[] ParseNodeIds(string status, string label)
    {
        var line = status.Split('\n').Single(line => line.StartsWith($"{label}:", StringComparison.Ordinal));
        return
        [
            .. Id()
                .Matches(line)
                .Select(match => int.Parse(match.Groups[1].Value, System.Globalization.CultureInfo.InvariantCulture)),
        ];
    }

    private static string ReadDirectoryId(NodeProcess node) =>
        File.ReadLines(Path.Combine(node.Data, "meta.properties"))
            .Single(line => line.StartsWith("directory.id=", StringComparison.Ordinal))["directory.id=".Length..];

    [GeneratedRegex("\"id\": (\\d+)")]
    private static partial Regex Id();
}
