using Milena.Model;
using Milena.Protocol;
using Milena.Support;

namespace Milena.Compatibility.Tests.Conformance;

/// <summary>
/// Cordoned log directories (KIP-1066), which accept no new replicas, tested through client requests.
/// </summary>
[Trait("Set", "Full")]
public sealed class CordoningTests : IDisposable
{
    private const string Setting = "cordoned.log.dirs";

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("milena-cordoning-");

    private string First => Path.Combine(_folder.FullName, "first");

    private string Second => Path.Combine(_folder.FullName, "second");

    private string Both => $"{First},{Second}";

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact]
    public void A_cordoned_directory_takes_no_new_replica_until_it_is_uncordoned()
    {
        using var node = new NodeProcess(Both).Start();
        using var client = new WireClient("127.0.0.1", node.Port);

        // With the first directory cordoned, new replicas go to the second.
        Assert.Equal(ErrorCode.None, SetCordonedDirectories(client, First));
        AwaitCordoned(client, First);
        Assert.Equal(ErrorCode.None, CreateTopic(client, "one", 4));
        client.AwaitLeaders("one", partitions: 4);
        Assert.Equal([Second], GetDirectoriesOfTopic(client, "one"));
        Assert.Equal(ErrorCode.InvalidReplicaAssignment, MoveReplica(client, "one", First));

        // With both directories cordoned, no topic can be created.
        Assert.Equal(ErrorCode.None, AppendCordonedDirectory(client, Second));
        AwaitCordoned(client, First, Second);
        AwaitTopicCreationRejected(client);
        Assert.Equal(ErrorCode.InvalidReplicaAssignment, CreateTopic(client, "named", 1, [1]));

        // Uncordon the first directory.
        Assert.Equal(ErrorCode.None, SetCordonedDirectories(client, Second));
        AwaitCordoned(client, Second);
        AwaitCreated(client, "two");
        Assert.Equal([First], GetDirectoriesOfTopic(client, "two"));
        Assert.Equal(ErrorCode.None, MoveReplica(client, "one", First));
    }

    [Fact]
    public void Cordoning_a_path_that_is_not_a_log_directory_is_rejected()
    {
        using var node = new NodeProcess(Both).Start();
        using var client = new WireClient("127.0.0.1", node.Port);
        var (error, message) = AlterCordonedDirectories(client, "1", $"{First},/nowhere", operation: 0);
        Assert.Equal(ErrorCode.InvalidRequest, error);
        Assert.Equal(
            $"Invalid value {First},/nowhere for configuration {Setting}: not among the log directories of this broker: /nowhere.",
            message);
        Assert.Equal(ErrorCode.InvalidRequest, SetCordonedDirectories(client, $"*,{First}"));
        Assert.Equal(ErrorCode.InvalidRequest, SetWithAlterConfigs(client, "/nowhere"));
        Assert.Equal(ErrorCode.InvalidRequest, AlterCordonedDirectories(client, "2", First, operation: 0).Error);
        Assert.Equal(ErrorCode.InvalidRequest, AlterCordonedDirectories(client, "", "*", operation: 0).Error);
        AwaitCordoned(client);
        var (exitCode, reported) = NodeProcess.RunToFailure(
            "start", "--data", Path.Combine(_folder.FullName, "other"), "--listen", "127.0.0.1:0", "--cluster-listen",
            "127.0.0.1:0", "--set",
            $"{Setting}=/nowhere");
        Assert.Equal(2, exitCode);
        Assert.Contains("not among the log directories of this broker: /nowhere.", reported);
    }

    [Fact]
    public void The_dynamic_setting_survives_a_restart_and_overrides_the_static_one()
    {
        using (var node = new NodeProcess(Both).Start())
        {
            using var client = new WireClient("127.0.0.1", node.Port);
            Assert.Equal(ErrorCode.None, SetCordonedDirectories(client, "*"));
            AwaitTopicCreationRejected(client);
            node.Stop();
        }

        using var restarted = new NodeProcess(Both).Start("--set", $"{Setting}={First}");
        using var newClient = new WireClient("127.0.0.1", restarted.Port);
        AwaitCordoned(newClient, First, Second);
        Assert.Equal(ErrorCode.InvalidReplicationFactor, CreateTopic(newClient, "refused", 1));
        Assert.Equal(ErrorCode.None, AlterCordonedDirectories(newClient, "1", null, operation: 1).Error);
        AwaitCordoned(newClient, First);
        AwaitCreated(newClient, "taken");
        Assert.Equal([Second], GetDirectoriesOfTopic(newClient, "taken"));
    }

    private static ErrorCode SetCordonedDirectories(WireClient client, string value) =>
        AlterCordonedDirectories(client, "1", value, operation: 0).Error;

    private static ErrorCode AppendCordonedDirectory(WireClient client, string value) =>
        AlterCordonedDirectories(client, "1", value, operation: 2).Error;

    /// <param name="operation">0 sets the value, 1 deletes it, and 2 appends to it.</param>
    private static (ErrorCode Error, string? Message) AlterCordonedDirectories(
        WireClient client, string broker, string? value, sbyte operation)
    {
        var response = ((IncrementalAlterConfigsResponse)client.Ask(
            ApiKey.IncrementalAlterConfigs, 1, new IncrementalAlterConfigsRequest
            {
                Resources =
                [
                    new()
                    {
                        ResourceType = 4,
                        ResourceName = broker,
                        Configs = [new() { Name = Setting, Value = value, ConfigOperation = operation }],
                    }
                ],
            })!).Responses.Single();
        return (response.ErrorCode, response.ErrorMessage);
    }

    private static ErrorCode SetWithAlterConfigs(WireClient client, string value) =>
        ((AlterConfigsResponse)client.Ask(ApiKey.AlterConfigs, 2, new AlterConfigsRequest
        {
            Resources =
            [
                new() { ResourceType = 4, ResourceName = "1", Configs = [new() { Name = Setting, Value = value }] },
            ],
        })!).Responses.Single().ErrorCode;

    private static ErrorCode CreateTopic(WireClient client, string topic, int partitions, int[]? replicas = null) =>
        ((CreateTopicsResponse)client.Ask(ApiKey.CreateTopics, 7, new CreateTopicsRequest
        {
            TimeoutMs = 60_000,
            Topics =
            [
                replicas is null
                    ? new() { Name = topic, NumPartitions = partitions, ReplicationFactor = 1 }
                    : new()
                    {
                        Name = topic,
                        NumPartitions = -1,
                        ReplicationFactor = -1,
                        Assignments = [new() { BrokerIds = [.. replicas] }],
                    },
            ],
        })!).Topics.Single().ErrorCode;

    private static ErrorCode MoveReplica(WireClient client, string topic, string path) =>
        ((AlterReplicaLogDirsResponse)client.Ask(ApiKey.AlterReplicaLogDirs, 2, new AlterReplicaLogDirsRequest
        {
            Dirs = [new() { Path = path, Topics = [new() { Name = topic, Partitions = [0] }] }],
        })!).Results.Single().Partitions.Single().ErrorCode;

    private static DescribeLogDirsResponse DescribeLogDirs(WireClient client, short version = 5) =>
        (DescribeLogDirsResponse)client.Ask(
            ApiKey.DescribeLogDirs, version, new DescribeLogDirsRequest { Topics = null })!;

    private static IEnumerable<string> GetDirectoriesOfTopic(WireClient client, string topic) =>
        DescribeLogDirs(client).Results.Where(result => result.Topics.Exists(dirsTopic => dirsTopic.Name == topic))
            .Select(result => result.LogDir)
            .Order();

    private static void AwaitCordoned(WireClient client, params string[] paths)
    {
        Await(
            () => DescribeLogDirs(client).Results.Where(result => result.IsCordoned)
                .Select(result => result.LogDir)
                .Order()
                .SequenceEqual(paths),
            $"[{string.Join(", ", paths)}] to be cordoned");
        Assert.DoesNotContain(DescribeLogDirs(client, version: 4).Results, result => result.IsCordoned);
    }

    /// <summary>Retries, because the controller learns of the cordoning slightly later than the broker.</summary>
    private static void AwaitTopicCreationRejected(WireClient client)
    {
        var count = 0;
        Await(
            () => CreateTopic(client, $"attempt-{count++}", 1) == ErrorCode.InvalidReplicationFactor,
            "a new topic to be refused");
    }

    private static void AwaitCreated(WireClient client, string topic)
    {
        Await(() => CreateTopic(client, topic, 1) == ErrorCode.None, "a new topic to be made");
        client.AwaitLeaders(topic);
    }

    private static void Await(Func<bool> condition, string description) => Wait.Until(condition, expected: description);
}
