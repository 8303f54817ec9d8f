using Milena.Client;

namespace Milena.Operations.Mirrors.Groups;

/// <summary>
/// Finds the source's groups that cannot move without a restart: librdkafka keeps its connection to the old coordinator
/// if the new one has the same node id.
/// </summary>
/// <remarks>Only the default client id shows a member's library. Each run of a group is described once.</remarks>
internal sealed class SharedNodeIds
{
    private const string LibrdkafkaClientId = "rdkafka";

    private Dictionary<string, bool> _usesLibrdkafkaByGroup = [];

    /// <param name="groups">The source's groups whose offsets are copied.</param>
    public async Task<MirrorNote[]> DescribeAsync(
        MirrorContext context, IReadOnlyList<GroupListing> groups, CancellationToken cancellation)
    {
        var shared = ListNodeIds(context.Source).Intersect(ListNodeIds(context.Own)).Order().ToList();
        if (shared.Count == 0)
        {
            return [];
        }

        await UpdateLibrariesAsync(context.Source.Admin, groups, cancellation);
        var affected = _usesLibrdkafkaByGroup.Where(group => group.Value)
            .Select(group => group.Key)
            .Order(StringComparer.Ordinal)
            .ToList();
        if (affected.Count == 0)
        {
            return [];
        }

        var text = $"Both clusters have a node {shared[0]}, so librdkafka may keep its old coordinator. "
            + $"Restart the consumers of these groups when they move: {Diagnostics.Checks.Names(affected)}.";
        return [new(NoteSubjects.NodeIds, text)];
    }

    private static IEnumerable<int> ListNodeIds(MilenaClient client) => client.Cluster.View.Brokers.Keys;

    private async Task UpdateLibrariesAsync(
        AdminClient source, IReadOnlyList<GroupListing> groups, CancellationToken cancellation)
    {
        var running = groups.Where(group => group.State != "Empty").Select(group => group.Id).ToHashSet();
        _usesLibrdkafkaByGroup = _usesLibrdkafkaByGroup.Where(group => running.Contains(group.Key)).ToDictionary();
        var unknown = groups.Where(group => group.State == "Stable" && !_usesLibrdkafkaByGroup.ContainsKey(group.Id))
            .Select(group => group.Id)
            .ToList();
        var described = await source.DescribeGroupsAsync(unknown, cancellation: cancellation);
        foreach (var group in described.Values.Values)
        {
            _usesLibrdkafkaByGroup[group.Id] = group.Members.Any(member => member.ClientId == LibrdkafkaClientId);
        }
    }
}
