using Milena.Metadata.Image;
using Milena.Model;
using Milena.Network;
using Milena.Protocol;
using Milena.Wire;

namespace Milena.Testing;

/// <summary>The startup steps of a test broker: waiting for its nodes, and creating its topics.</summary>
internal static class ClusterSetup
{
    private const int MaxReplicas = 3;

    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(20);

    /// <summary>Completes when every node sees all nodes as registered and unfenced.</summary>
    public static async Task WaitForAllAsync(IReadOnlyList<TestNode> nodes, CancellationToken cancellation)
    {
        foreach (var node in nodes)
        {
            await WaitForMetadataAsync(node, image => nodes.All(other => IsUnfenced(image, other.Id)), cancellation)
                .ConfigureAwait(false);
        }
    }

    public static bool IsUnfenced(MetadataImage image, int node) =>
        image.Brokers.TryGetValue(node, out var broker) && !broker.Fenced;

    /// <summary>
    /// Completes when a node is in the ISR of all its partitions. Partitions without a leader are ignored.
    /// </summary>
    public static Task WaitUntilInSyncAsync(TestNode node, CancellationToken cancellation) => WaitForMetadataAsync(
        node,
        image => image.TopicsById.Values.SelectMany(topic => topic.Partitions)
            .All(partition =>
                partition.Leader < 0 || !partition.Replicas.Contains(node.Id) || partition.Isr.Contains(node.Id)),
        cancellation);

    /// <summary>
    /// Completes when a node's metadata meets a condition. The node may restart by itself meanwhile.
    /// </summary>
    private static async Task WaitForMetadataAsync(
        TestNode node, Predicate<MetadataImage> condition, CancellationToken cancellation)
    {
        while (true)
        {
            var change = node.NextChange();
            if (node.EndReason is { } reason)
            {
                throw new InvalidOperationException($"Node {node.Id} has ended by itself: {reason}");
            }

            if (node.Running is { } running && condition(running.Metadata.Current))
            {
                return;
            }

            await change.WaitAsync(cancellation).ConfigureAwait(false);
        }
    }

    /// <exception cref="ArgumentException">A topic cannot be created.</exception>
    public static async Task CreateTopicsAsync(
        IReadOnlyList<TestNode> nodes, IReadOnlyList<TestTopic> topics, CancellationToken cancellation)
    {
        if (topics.Count == 0)
        {
            return;
        }

        await using ITransport transport = new InProcessTransport(nodes[0].InProcess!);
        await using var connection = await transport.ConnectAsync(
            nodes[0].InProcess!.Host,
            nodes[0].Port,
            "milena-testing",
            RequestTimeout,
            cancellation).ConfigureAwait(false);
        var missing = topics;
        while (missing.Count > 0)
        {
            var request = new CreateTopicsRequest
            {
                TimeoutMs = (int)RequestTimeout.TotalMilliseconds,
                Topics = [.. missing.Select(topic => ToCreatableTopic(topic, nodes.Count))]
            };
            using var response = await connection.AskAsync<CreateTopicsResponse>(
                ApiKey.CreateTopics, request, RequestTimeout, cancellation).ConfigureAwait(false);
            var results = response.Message.Topics;
            // Tolerate TopicAlreadyExists. The cluster is new, so such a topic was created either by a node (such as
            // the audit topic) or by the previous attempt.
            var rejected = results.Find(topic =>
                topic.ErrorCode is not (ErrorCode.None or ErrorCode.NotController or ErrorCode.TopicAlreadyExists));
            if (rejected is not null)
            {
                throw new ArgumentException(
                    $"The topic '{rejected.Name}' cannot be created: {rejected.ErrorMessage ?? rejected.ErrorCode.ToString()}",
                    nameof(topics));
            }

            // Retry after NOT_CONTROLLER: the controller may change while the nodes of a new cluster find each other.
            var retriable = results.FindAll(result => result.ErrorCode == ErrorCode.NotController);
            missing = [.. missing.Where(topic => retriable.Exists(result => result.Name == topic.Name))];
            if (missing.Count > 0)
            {
                await Task.Delay(RetryDelay, cancellation).ConfigureAwait(false);
            }
        }
    }

    private static CreateTopicsRequest.CreatableTopic ToCreatableTopic(TestTopic topic, int nodes) => new()
    {
        Name = topic.Name,
        NumPartitions = topic.Partitions,
        ReplicationFactor = short.CreateChecked(topic.ReplicationFactor ?? Math.Min(nodes, MaxReplicas)),
        Configs =
        [
            .. topic.Settings.Select(
                setting => new CreateTopicsRequest.CreatableTopicConfig { Name = setting.Key, Value = setting.Value }),
        ],
    };
}
