using Milena.Client;
using Milena.Model;
using Milena.Operations.Diagnostics;

namespace Milena.Operations.Groups;

/// <summary>
/// Which groups have no coordinator. No broker lists such a group, and a request for it lasts until its timeout.
/// </summary>
/// <param name="partitions">Those of the offsets topic; empty if the client may not see it.</param>
internal sealed class GroupCoordinators(IReadOnlyList<PartitionDescription> partitions, bool lacksQuorum)
{
    private const string NoLeader = $"a partition of {TopicNames.ConsumerOffsets} has no leader.";
    private const string NoQuorum = "the metadata quorum has no leader.";

    /// <summary>For requests that may go to a dead broker.</summary>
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
        // Listed first, because brokers record a denial for a topic that is asked for by its name.
        var visible = (await admin.ListTopicsAsync(includeInternal: true, cancellation).ConfigureAwait(false))
            .Select(topic => topic.Name)
            .Where(name => name == TopicNames.ConsumerOffsets);
        var described = await admin.DescribeTopicsAsync(visible, cancellation: cancellation).ConfigureAwait(false);
        return new([.. described.Values.Values.SelectMany(topic => topic.Partitions)], isCutOff);
    }

    /// <summary>A broker without a quorum may report on groups that it no longer coordinates.</summary>
    public string StateOf(string reported) => lacksQuorum ? "Unknown" : reported;

    /// <summary>
    /// Sends requests even without a quorum or coordinator, because the brokers may be alive, or an election may end.
    /// </summary>
    /// <param name="group">Null for a list of groups.</param>
    /// <exception cref="ClientException">
    /// One of them is missing, and no response has come within <see cref="Timeout"/>.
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
            async within => await request(within).ConfigureAwait(false), Timeout, cancellation)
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
