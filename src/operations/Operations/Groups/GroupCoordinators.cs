using Milena.Client;
using Milena.Model;
using Milena.Operations.Diagnostics;

namespace Milena.Operations.Groups;

/// <summary>
/// Detects groups without a coordinator. No broker lists such a group, and requests for it hang until they time out.
/// </summary>
/// <param name="partitions">The partitions of the offsets topic; empty if the client may not see that topic.</param>
internal sealed class GroupCoordinators(IReadOnlyList<PartitionDescription> partitions, bool lacksQuorum)
{
    private const string NoLeader = $"a partition of {TopicNames.ConsumerOffsets} has no leader.";
    private const string NoQuorum = "the metadata quorum has no leader.";

    /// <summary>The timeout for requests that may be routed to a failed broker.</summary>
    public TimeSpan Timeout { get; init; } = TimeSpan.FromSeconds(5);

    /// <inheritdoc cref="GroupPage.Problem"/>
    public string? Problem
    {
        get
        {
            if (partitions.Any(partition => partition.Leader is null))
            {
                return $"Groups without a coordinator are not listed, and their state is unknown: {NoLeader}";
            }

            return lacksQuorum ? $"The state of consumer groups is unknown: {NoQuorum}" : null;
        }
    }

    /// <exception cref="ClientException">The cluster does not respond.</exception>
    public static async Task<GroupCoordinators> ReadAsync(AdminClient admin, CancellationToken cancellation)
    {
        var isCutOff = await new HealthReader(admin).LacksQuorumAsync(cancellation).ConfigureAwait(false);
        // Check that the topic is listed before describing it, because brokers log a denied request by name.
        var visible = (await admin.ListTopicsAsync(includeInternal: true, cancellation).ConfigureAwait(false))
            .Select(topic => topic.Name)
            .Where(name => name == TopicNames.ConsumerOffsets);
        var described = await admin.DescribeTopicsAsync(visible, cancellation: cancellation).ConfigureAwait(false);
        return new([.. described.Values.Values.SelectMany(topic => topic.Partitions)], isCutOff);
    }

    /// <summary>
    /// Returns "Unknown" without a quorum, since the reporting broker may no longer be the coordinator.
    /// </summary>
    public string StateOf(string reported) => lacksQuorum ? "Unknown" : reported;

    /// <summary>
    /// Sends a request. If the quorum or coordinator is missing, it still tries with a short timeout, because the
    /// brokers may be alive or an election may finish.
    /// </summary>
    /// <param name="group">Null for a list of groups.</param>
    /// <exception cref="ClientException">
    /// The quorum or coordinator is missing, and no response arrived within <see cref="Timeout"/>.
    /// </exception>
    public async Task<T> RequestAsync<T>(
        string? group, Func<CancellationToken, Task<T>> request, CancellationToken cancellation)
        where T : class
    {
        if (!lacksQuorum && (group is null || HasCoordinator(group)))
        {
            return await request(cancellation).ConfigureAwait(false);
        }

        var response = await ResponseTimeout.OrNullAsync<T>(
            async deadline => await request(deadline).ConfigureAwait(false), Timeout, cancellation)
            .ConfigureAwait(false);
        var subject = group is null ? "consumer groups" : $"the group '{group}'";
        var cause = lacksQuorum ? NoQuorum : NoLeader;
        return response
            ?? throw new ClientException(
                ErrorCode.CoordinatorNotAvailable, $"The state of {subject} is unknown: {cause}");
    }

    private bool HasCoordinator(string group)
    {
        // Brokers choose the partition by Java's hash code of the name.
        var hash = group.Aggregate(0, (sum, unit) => unchecked((31 * sum) + unit));
        var positive = hash == int.MinValue ? 0 : Math.Abs(hash);
        return !partitions.Any(
            partition => partition.Leader is null && partition.Partition == positive % partitions.Count);
    }
}
