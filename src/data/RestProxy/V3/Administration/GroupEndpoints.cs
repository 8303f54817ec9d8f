using Milena.Model;
using Milena.RestProxy.V3.Documentation;
using Milena.RestProxy.V3.Resources;

namespace Milena.RestProxy.V3.Administration;

/// <summary>Shows consumer groups and their members.</summary>
internal static class GroupEndpoints
{
    private const string GroupsPath = "/consumer-groups";
    private const string GroupPath = $"{GroupsPath}/{{consumer_group_id}}";
    private const string ConsumerPath = $"{GroupPath}/consumers/{{consumer_id}}";

    public static void Map(ClusterRoutes routes)
    {
        routes.Get(
            GroupsPath,
            ListGroupsAsync,
            new RouteDoc("The consumer groups.") { Response = typeof(Collection<ConsumerGroupData>) });
        routes.Get(
            GroupPath, GetGroupAsync, new RouteDoc("A consumer group.") { Response = typeof(ConsumerGroupData) });
        routes.Get(
            $"{GroupPath}/consumers",
            ListConsumersAsync,
            new RouteDoc("The consumers of a group.") { Response = typeof(Collection<ConsumerData>) });
        routes.Get(ConsumerPath, GetConsumerAsync, new RouteDoc("A consumer.") { Response = typeof(ConsumerData) });
        routes.Get(
            $"{ConsumerPath}/assignments",
            ListAssignmentsAsync,
            new RouteDoc("The partitions that a consumer reads.")
            {
                Response = typeof(Collection<ConsumerAssignmentData>),
            });
        routes.Get(
            $"{ConsumerPath}/assignments/{{topic_name}}/partitions/{{partition_id}}",
            GetAssignmentAsync,
            new RouteDoc("A partition that a consumer reads.") { Response = typeof(ConsumerAssignmentData) });
        LagEndpoints.Map(routes, GroupPath);
    }

    public static async Task<GroupDescription> DescribeGroupAsync(ClusterRequest request)
    {
        var id = request.GetPathValue("consumer_group_id");
        var group = await request.Admin.DescribeGroupAsync(id, cancellation: request.Cancellation);
        // Before Kafka 4.0, brokers describe groups that do not exist as dead ones.
        if (group.State == "Dead")
        {
            throw V3Errors.NotFound($"There is no consumer group '{id}'. The cluster's /consumer-groups lists them.");
        }

        return group;
    }

    private static async Task ListGroupsAsync(ClusterRequest request)
    {
        // List only consumer groups. The coordinators also manage other kinds, such as those of Connect workers.
        var ids = (await request.Admin.ListGroupsAsync(cancellation: request.Cancellation))
            .Where(group => group.ProtocolType is "consumer" or "")
            .Select(group => group.Id);
        var descriptions = await request.Admin.DescribeGroupsAsync(ids, cancellation: request.Cancellation);
        if (descriptions.Errors.Values.FirstOrDefault(error => error.Code != ErrorCode.GroupIdNotFound) is { } error)
        {
            throw error;
        }

        var groups = descriptions.Values.Values.OrderBy(group => group.Id, StringComparer.Ordinal)
            .Select(group => ConsumerGroupData.Of(request.Cluster, request.ClusterId, group));
        await request.RespondAsync(
            Collection<ConsumerGroupData>.Of(
                ConsumerGroupData.Name, request.Cluster.AppendPath("consumer-groups"), groups),
            V3Json.Relaxed.CollectionConsumerGroupData);
    }

    private static async Task GetGroupAsync(ClusterRequest request)
    {
        var group = await DescribeGroupAsync(request);
        var data = ConsumerGroupData.Of(request.Cluster, request.ClusterId, group);
        await request.RespondAsync(data, V3Json.Relaxed.ConsumerGroupData);
    }

    private static async Task ListConsumersAsync(ClusterRequest request)
    {
        var group = await DescribeGroupAsync(request);
        var place = ConsumerGroupData.GetPlace(request.Cluster, group.Id);
        var consumers = group.Members.Select(member => ConsumerData.Of(place, request.ClusterId, group.Id, member));
        var collection = Collection<ConsumerData>.Of(ConsumerData.Name, place.AppendPath("consumers"), consumers);
        await request.RespondAsync(collection, V3Json.Relaxed.CollectionConsumerData);
    }

    private static async Task GetConsumerAsync(ClusterRequest request)
    {
        var (group, member) = await FindMemberAsync(request);
        var place = ConsumerGroupData.GetPlace(request.Cluster, group.Id);
        var consumer = ConsumerData.Of(place, request.ClusterId, group.Id, member);
        await request.RespondAsync(consumer, V3Json.Relaxed.ConsumerData);
    }

    private static async Task ListAssignmentsAsync(ClusterRequest request)
    {
        var (group, member) = await FindMemberAsync(request);
        var place = ConsumerGroupData.GetPlace(request.Cluster, group.Id)
            .AppendItem("consumers", "consumer", member.Id)
            .AppendPath("assignments");
        var assignments = member.Partitions.OrderBy(partition => partition.Topic, StringComparer.Ordinal)
            .ThenBy(partition => partition.Partition);
        await request.RespondAsync(
            Collection<ConsumerAssignmentData>.Of(
                ConsumerAssignmentData.Name,
                place,
                assignments.Select(
                    partition =>
                        ConsumerAssignmentData.Of(request.Cluster, request.ClusterId, group.Id, member, partition))),
            V3Json.Relaxed.CollectionConsumerAssignmentData);
    }

    private static async Task GetAssignmentAsync(ClusterRequest request)
    {
        var (group, member) = await FindMemberAsync(request);
        var partition = new TopicPartition(request.Topic, request.GetPathNumber("partition_id"));
        if (!member.Partitions.Contains(partition))
        {
            throw V3Errors.NotFound($"Consumer {member.Id} does not read {partition}.");
        }

        var assignment = ConsumerAssignmentData.Of(request.Cluster, request.ClusterId, group.Id, member, partition);
        await request.RespondAsync(assignment, V3Json.Relaxed.ConsumerAssignmentData);
    }

    private static async Task<(GroupDescription Group, MemberDescription Member)> FindMemberAsync(
        ClusterRequest request)
    {
        var group = await DescribeGroupAsync(request);
        var id = request.GetPathValue("consumer_id");
        var consumer = group.Members.FirstOrDefault(member => member.Id == id)
            ?? throw V3Errors.NotFound($"The group has no consumer '{id}'. Its /consumers lists them.");
        return (group, consumer);
    }
}
