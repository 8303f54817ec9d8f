using Milena.Client;
using Milena.Host.Modules;
using Milena.Model;

namespace Milena.Data.Modules;

/// <summary>
/// Finds another product's registry, Connect worker or ksqlDB server that works on the same topics as this node's. Each
/// shows by the group that it joins.
/// </summary>
public static class ForeignServices
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2);

    /// <summary>The states of a classic group that has members.</summary>
    private static readonly string[] ActiveStates = ["Stable", "PreparingRebalance", "CompletingRebalance"];

    /// <param name="service">The name of this node's service, whose rights the requests have.</param>
    /// <param name="known">The result if the cluster does not list its groups in time.</param>
    /// <returns>A sentence that names the other service and what to do; null if there is none.</returns>
    public static Task<string?> FindForeignRegistryAsync(this NodeContext node, string service, string? known) =>
        FindAsync(
            node, service, known, "schema registry",
            isCandidate: group => group is { Id: "schema-registry", ProtocolType: "sr" },
            isForeign: null);

    /// <inheritdoc cref="FindForeignRegistryAsync"/>
    public static Task<string?> FindForeignWorkerAsync(
        this NodeContext node, string service, string workerGroup, string? known) =>
        FindAsync(
            node, service, known, "Connect worker",
            isCandidate: group => group.Id == workerGroup && group.ProtocolType == "connect",
            isForeign: null);

    /// <summary>Its queries have the same groups as Milena's, but their members are Kafka Streams' threads.</summary>
    /// <inheritdoc cref="FindForeignRegistryAsync"/>
    public static Task<string?> FindForeignSqlServerAsync(
        this NodeContext node, string service, string groupPrefix, string? known) =>
        FindAsync(
            node, service, known, "SQL server",
            isCandidate: group => group.Id.StartsWith(groupPrefix, StringComparison.Ordinal),
            isForeign: member => member.ClientId.Contains("-StreamThread-", StringComparison.Ordinal));

    /// <remarks>
    /// Without a test for members, the listing decides: the registry may list all groups, but describe none.
    /// </remarks>
    private static async Task<string?> FindAsync(
        NodeContext node,
        string service,
        string? known,
        string noun,
        Func<GroupListing, bool> isCandidate,
        Func<MemberDescription, bool>? isForeign)
    {
        if (!node.Cluster.MayHaveTopic(TopicNames.ConsumerOffsets))
        {
            return null;
        }

        await using var client = node.CreateClient(service);
        using var deadline = new CancellationTokenSource(Timeout);
        try
        {
            var groups = await client.Admin.ListGroupsAsync(ActiveStates, cancellation: deadline.Token);
            var ids = groups.Where(group => isCandidate(group) && ActiveStates.Contains(group.State))
                .Select(group => group.Id);
            if (isForeign is not null)
            {
                var described = await client.Admin.DescribeGroupsAsync(ids, cancellation: deadline.Token);
                ids = described.Values.Values.Where(group => group.Members.Any(isForeign)).Select(group => group.Id);
            }

            if (ids.FirstOrDefault() is not { } foreignId)
            {
                return null;
            }

            return $"Another product's {noun} is active in the group {foreignId}, and uses the same topics. "
                + "Stop it, or start this node without that role.";
        }
        catch (Exception e) when (e is ClientException or OperationCanceledException)
        {
            ServiceEvents.GroupsUnknown(node.Log, noun, e.Message);
            return known;
        }
    }
}
