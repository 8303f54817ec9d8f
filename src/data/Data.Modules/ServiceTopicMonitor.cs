using Milena.Client;
using Milena.Host.Modules;
using Milena.Host.Services;
using Milena.Model;
using Milena.Platform;
using Milena.Settings;

namespace Milena.Data.Modules;

/// <summary>
/// Watches the topics of a service that the controller may not know: on a node without a broker, or with names of its
/// own. It marks those that lack replicas, so that the controller adds them.
/// </summary>
/// <remarks>A node without a broker has only its services, so it is not ready while a topic is unusable.</remarks>
/// <param name="service">The name of the service, whose rights the requests have.</param>
/// <param name="listTopics">The topics, which need not exist yet.</param>
public sealed class ServiceTopicMonitor(NodeContext node, string service, Func<IEnumerable<string>> listTopics)
    : INodeService
{
    /// <summary>What a service gives a new topic if there are enough brokers.</summary>
    private const int WantedReplicas = 3;

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);

    private readonly CancellationTokenSource _stopping = new();
    private readonly HashSet<Guid> _handledTopics = [];
    private Task _running = Task.CompletedTask;
    private volatile string? _problem;

    public string Name => $"{service}-topics";

    /// <summary>False if the user has chosen the topics' replication factor.</summary>
    public bool AddsReplicas { get; init; } = true;

    public string? Problem => node.OwnBroker is null ? _problem : null;

    public Task StartAsync(CancellationToken stopping)
    {
        _running = SupervisedLoop.Restarts((error, _) => ServiceEvents.TopicsUnknown(node.Log, service, error.Message))
            .WithBackoff(Interval, Interval)
            .Start(WatchTopicsAsync, _stopping.Token);
        return Task.CompletedTask;
    }

    public async Task StopAsync()
    {
        await _stopping.CancelAsync();
        await _running;
    }

    private async Task WatchTopicsAsync()
    {
        await using var client = node.CreateClient(service);
        while (true)
        {
            var topics = await client.Admin.DescribeTopicsAsync(
                listTopics(), includeAuthorizedOperations: true, _stopping.Token);
            _problem = FindProblem(topics);
            await MarkTopicsThatLackReplicasAsync(client.Admin, topics.Values.Values);
            await Task.Delay(Interval, node.Time, _stopping.Token);
        }
    }

    private string? FindProblem(Results<string, TopicDescription> topics)
    {
        var hidden = topics.Errors.Where(error => error.Value.Code == ErrorCode.TopicAuthorizationFailed);
        var unreadable = topics.Values.Where(
            topic => topic.Value.AuthorizedOperations?.Contains(AclOperation.Read) == false);
        if (hidden.Select(error => error.Key).Concat(unreadable.Select(topic => topic.Key)).Min() is { } denied)
        {
            return $"Its service {service} may not read the topic {denied}";
        }

        var offline = topics.Values.Values.FirstOrDefault(
            topic => topic.Partitions.Any(partition => partition.Leader is null));
        return offline is null ? null : $"The topic {offline.Name} of its service {service} lacks a leader";
    }

    private async Task MarkTopicsThatLackReplicasAsync(AdminClient admin, IEnumerable<TopicDescription> topics)
    {
        var small = topics.Where(topic => CountReplicas(topic) < WantedReplicas && !_handledTopics.Contains(topic.Id))
            .ToList();
        if (!AddsReplicas || small.Count == 0)
        {
            return;
        }

        var cluster = await admin.DescribeClusterAsync(cancellation: _stopping.Token);
        foreach (var topic in small.Where(topic => CountReplicas(topic) < cluster.Brokers.Count))
        {
            try
            {
                await admin.AlterConfigAsync(
                    ConfigResource.Topic(topic.Name), TopicSettingRules.ServiceTopic, "true", _stopping.Token);
            }
            catch (ClientException e) when (e.Code is ErrorCode.InvalidConfig or ErrorCode.TopicAuthorizationFailed)
            {
                // Kafka does not know the setting.
                ServiceEvents.TopicNotGrown(node.Log, topic.Name, CountReplicas(topic), e.Message);
            }

            _handledTopics.Add(topic.Id);
        }
    }

    private static int CountReplicas(TopicDescription topic) =>
        topic.Partitions.Min(partition => partition.Replicas.Count);
}
