using Milena.Client;
using Milena.Model;

namespace Milena.Streams;

/// <summary>An instance that has the entry of a key.</summary>
/// <param name="Address">Its <see cref="StreamsOptions.ApplicationServer"/>; null if it has none.</param>
/// <param name="IsHere">Whether it is this instance.</param>
public sealed record StoreHost(string? Address, bool IsHere);

/// <summary>The instances that have the state of a key.</summary>
/// <param name="Partition">
/// The key's partition; null while no member of the group has a partition of the store's topics.
/// </param>
/// <param name="Active">The instance that runs its task; null while none does.</param>
/// <param name="Copies">The instances that keep standby copies of it. A copy may still be catching up.</param>
public sealed record KeyHosts(int? Partition, StoreHost? Active, IReadOnlyList<StoreHost> Copies);

/// <summary>Finds the instance that has a key.</summary>
public static class StoreHosts
{
    /// <summary>
    /// Asks the cluster which instance has the entry of a key now, so that a query can be sent there.
    /// </summary>
    /// <param name="store">The name of a table's store.</param>
    /// <param name="keys">The key serde; null to use the table's key serde.</param>
    /// <returns>Null while no instance has it.</returns>
    /// <exception cref="StreamsException">There is no such store.</exception>
    /// <exception cref="ClientException">The cluster does not respond.</exception>
    public static async Task<StoreHost?> FindHostAsync<TKey>(
        this StreamsApplication application,
        string store,
        TKey key,
        ISerde<TKey>? keys = null,
        CancellationToken cancellation = default) =>
        (await application.LocateAsync(store, key, keys, withCopies: false, cancellation)).Active;

    /// <summary>
    /// Asks the cluster for the partition of a key, the instance that has it, and those with copies
    /// (<c>queryMetadataForKey</c>).
    /// </summary>
    /// <param name="store">The name of a table's store.</param>
    /// <param name="keys">The key serde; null to use the table's key serde.</param>
    /// <exception cref="StreamsException">There is no such store.</exception>
    /// <exception cref="ClientException">The cluster does not respond.</exception>
    public static Task<KeyHosts> FindHostsAsync<TKey>(
        this StreamsApplication application,
        string store,
        TKey key,
        ISerde<TKey>? keys = null,
        CancellationToken cancellation = default) =>
        application.LocateAsync(store, key, keys, withCopies: true, cancellation);

    /// <param name="withCopies">Whether to find standby copies too. This computes the plan for all tasks.</param>
    internal static async Task<KeyHosts> LocateAsync<TKey>(
        this StreamsApplication application,
        string store,
        TKey key,
        ISerde<TKey>? keys,
        bool withCopies,
        CancellationToken cancellation)
    {
        var setup = application.Setup;
        var subtopology = setup.Subtopologies.FirstOrDefault(subtopology => subtopology.Stores.Contains(store))
            ?? throw new StreamsException($"The application {application.ApplicationId} has no state store '{store}'.");
        var group = await setup.Client.Admin.DescribeGroupAsync(application.ApplicationId, cancellation: cancellation);
        var assignedTopics = group.Members.SelectMany(member => member.Partitions)
            .Select(partition => partition.Topic)
            .Distinct();
        var topics = setup.GetSourceTopics(subtopology, assignedTopics).ToList();
        if (topics.Count == 0)
        {
            return new KeyHosts(Partition: null, Active: null, Copies: []);
        }

        var described = await setup.Client.Admin.DescribeTopicsAsync(topics, cancellation: cancellation);
        var partitionCount = described.Values.Values.Max(topic => topic.Partitions.Count);
        keys ??= setup.Topology.Stores[store].Keys as ISerde<TKey> ?? SerdeSource.Default.For<TKey>();
        var source = await setup.Client.Keys.GetTopicAsync(topics[0], cancellation);
        var usesCrc32 = source.KeyPartitioning == KeyPartitioning.Crc32;
        var partitioner = usesCrc32 ? Partitioners.Consistent : Partitioners.Murmur2Random;
        using var bytes = new SerdeBytes<TKey>(keys, topics[0], isKey: true).Write(key);
        var partition = partitioner(topics[0], bytes.Span, hasKey: true, partitionCount);
        if (!usesCrc32)
        {
            setup.KeyPlacement.CheckLookup(store, topics);
        }

        var owner = group.Members.FirstOrDefault(member =>
            member.Partitions.Any(assigned => assigned.Partition == partition && topics.Contains(assigned.Topic)));
        StoreHost? activeHost = null;
        if (owner is not null)
        {
            activeHost = new StoreHost(
                TaskAssignor.ReadSubscriptionInfo(owner.UserData)?.Address, application.IsMember(owner.Id));
        }

        var needsStandbys = withCopies && setup.Options.StandbyReplicas > 0 && setup.HasState(subtopology);
        var plan = needsStandbys ? StandbyPlan.Compute(setup, group.Members) : [];
        var standbyHosts = group.Members
            .Select(member => TaskAssignor.ReadSubscriptionInfo(member.UserData))
            .OfType<SubscriptionInfo>()
            .DistinctBy(info => info.Instance)
            .Where(HasStandbyOfKey)
            .Select(info => new StoreHost(info.Address, info.Instance == setup.Instance));
        return new KeyHosts(partition, activeHost, [.. standbyHosts]);

        bool HasStandbyOfKey(SubscriptionInfo info) =>
            plan.TryGetValue(info.Instance, out var tasks)
            && tasks.Exists(task => task.Subtopology == subtopology.Id && task.Partition == partition);
    }
}
