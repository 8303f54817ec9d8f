using Milena.Model;
using Milena.Protocol;

namespace Milena.Coordinators.Groups.Streams;

/// <summary>Maps each application instance to the partitions whose state it hosts, for interactive queries.</summary>
/// <param name="Epoch">
/// A hash of the list, or 0 for an empty list. Members echo the epoch, and receive the list only if the epoch has
/// changed. A counter would not work: it would restart on a new coordinator, and could repeat a value that a member
/// received from the previous coordinator.
/// </param>
internal sealed record Endpoints(int Epoch, List<StreamsGroupHeartbeatResponse.EndpointToPartitions> Partitions)
{
    public static Endpoints Of(IEnumerable<StreamsMember> members, Topology topology, TopicPlan plan)
    {
        var threadsByEndpoint = members
            .Where(member => member.Profile.Endpoint is not null)
            .GroupBy(member => member.Profile.Endpoint.GetValueOrDefault());
        var endpoints = new List<StreamsGroupHeartbeatResponse.EndpointToPartitions>();
        foreach (var threads in threadsByEndpoint)
        {
            var activeTasks = threads.SelectMany(member => member.Tasks.Active);
            var standbyTasks = threads.SelectMany(member => member.Tasks.Standby);
            endpoints.Add(new()
            {
                UserEndpoint = new() { Host = threads.Key.Host, Port = threads.Key.Port },
                ActivePartitions = GetInputPartitions(activeTasks, topology, plan),
                StandbyPartitions = GetInputPartitions(standbyTasks, topology, plan),
            });
        }

        var bytes = StreamsRecords.Encode(new StreamsGroupHeartbeatResponse { PartitionsByUserEndpoint = endpoints });
        var hash = (int)(Crc32C.Compute(bytes) & int.MaxValue);
        var epoch = endpoints.Count == 0 ? 0 : Math.Max(1, hash);
        return new Endpoints(epoch, endpoints);
    }

    private static List<StreamsGroupHeartbeatResponse.TopicPartition> GetInputPartitions(
        IEnumerable<TaskId> tasks, Topology topology, TopicPlan plan)
    {
        var inputs = tasks.Order()
            .SelectMany(task => topology.InputsOf(task.Subtopology).Select(topic => (Topic: topic, task.Partition)));

        // The inputs of a subtopology may have fewer partitions than it has tasks.
        var existingInputs = inputs.Where(input => input.Partition < plan.GetExistingPartitionCount(input.Topic));
        return existingInputs
            .GroupBy(input => input.Topic, input => input.Partition, StringComparer.Ordinal)
            .Select(
                topic =>
                    new StreamsGroupHeartbeatResponse.TopicPartition { Topic = topic.Key, Partitions = [.. topic] })
            .ToList();
    }
}
