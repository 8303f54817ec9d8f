using System.Collections.ObjectModel;
using Milena.Client;
using Milena.Model;

namespace Milena.Operations.Diagnostics;

/// <summary>
/// Reads the facts for <see cref="ClusterHealth"/>. Takes the metadata from one broker, then verifies it by querying
/// the brokers and the quorum.
/// </summary>
/// <param name="whenUnreachable">
/// Returns a task that completes when a connection to the broker fails; null if the transport does not report this.
/// </param>
internal sealed class HealthReader(
    AdminClient admin, Func<BrokerDescription, Task>? whenUnreachable = null, TimeSpan? timeout = null)
{
    /// <summary>The time allowed for reconnecting after a failure, in case only one connection was lost.</summary>
    private static readonly TimeSpan ReconnectTimeout = TimeSpan.FromSeconds(2);

    /// <summary>
    /// Long by default, because a slow broker has not necessarily failed. A detected failure shortens the wait.
    /// </summary>
    private readonly TimeSpan _timeout = timeout ?? ResponseTimeout.FromSeconds(20);

    private readonly BrokerReader _brokers = new(admin);

    private delegate Task<BrokerFacts> BrokerRequest(int id, CancellationToken deadline);

    public HealthReader WithTimeout(TimeSpan limit) => new(admin, whenUnreachable, limit);

    /// <summary>Reads all topics that the client may see.</summary>
    /// <exception cref="ClientException">The cluster does not respond, or refuses.</exception>
    public async Task<Facts> ReadAsync(CancellationToken cancellation = default)
    {
        var listed = await admin.ListTopicsAsync(includeInternal: true, cancellation).ConfigureAwait(false);
        // A topic that is deleted meanwhile is missing in the response.
        var described = await admin.DescribeTopicsAsync(listed.Select(topic => topic.Name), cancellation: cancellation)
            .ConfigureAwait(false);
        var cluster = await DescribeClusterAsync(includeRights: false, cancellation).ConfigureAwait(false);
        var facts = await AddBrokerFactsAsync(
            CreateTopicFacts(described.Values.Values),
            cluster,
            ReadBrokerWithAllReplicasAsync,
            cancellation).ConfigureAwait(false);
        var quorumLeader = facts.QuorumLeader ?? await FindQuorumLeaderAsync(cancellation).ConfigureAwait(false);
        var losses = await ReadLossesAsync(facts, cancellation).ConfigureAwait(false);
        return facts with { QuorumLeader = quorumLeader, Losses = losses };
    }

    /// <summary>
    /// Reads the facts for the given topics from the brokers that host them. Sends only authorized requests, because
    /// brokers log each denial.
    /// </summary>
    /// <exception cref="ClientException">The cluster does not respond, or refuses.</exception>
    public async Task<Facts> ReadAsync(IEnumerable<TopicDescription> topics, CancellationToken cancellation = default)
    {
        var facts = CreateTopicFacts(topics);
        if (facts.Topics.Count == 0)
        {
            return facts;
        }

        var cluster = await DescribeClusterAsync(includeRights: true, cancellation).ConfigureAwait(false);
        var mayDescribe = cluster.AuthorizedOperations?.Contains(AclOperation.Describe) ?? true;
        var reader = new BrokerReader(admin)
        {
            ReadsSettings = cluster.AuthorizedOperations?.Contains(AclOperation.DescribeConfigs) ?? true,
        };
        var partitionsByLeader = facts.Partitions()
            .ToLookup(partition => partition.State.Leader, partition => partition.Name);
        var partitionsByBroker = facts.Partitions()
            .SelectMany(partition => partition.State.Replicas, (partition, broker) => (Broker: broker, partition.Name))
            .ToLookup(replica => replica.Broker, replica => replica.Name);
        // Query only the hosting brokers. If all of those are fenced, query the others too, to confirm the metadata.
        if (cluster.Brokers.Any(broker => partitionsByBroker.Contains(broker.Id) && !broker.IsFenced))
        {
            cluster = cluster with
            {
                Brokers = [.. cluster.Brokers.Where(broker => partitionsByBroker.Contains(broker.Id))],
            };
        }

        facts = await AddBrokerFactsAsync(facts, cluster, ReadOrProbeBrokerAsync, cancellation).ConfigureAwait(false);
        if (mayDescribe)
        {
            var names = facts.Topics.Select(topic => topic.Topic.Name).ToHashSet();
            var losses = await ReadLossesAsync(facts, cancellation).ConfigureAwait(false);
            var ofTopics = losses.Items.Where(loss => names.Contains(loss.Partition.Topic));
            facts = facts with { Losses = losses with { Items = [.. ofTopics] } };
        }

        if (facts.QuorumLeader is null && mayDescribe && facts.Brokers.Any(broker => broker.Responds))
        {
            return facts with { QuorumLeader = await FindQuorumLeaderAsync(cancellation).ConfigureAwait(false) };
        }

        return facts;

        Task<BrokerFacts> ReadOrProbeBrokerAsync(int id, CancellationToken deadline) =>
            mayDescribe
                ? reader.ReadAsync(id, [.. partitionsByBroker[id]], deadline)
                : reader.ProbeAsync(id, partitionsByLeader[id], deadline);
    }

    /// <summary>Reads the brokers' log directories, without querying topics or the quorum.</summary>
    /// <param name="ids">Empty for all brokers.</param>
    /// <exception cref="ClientException">The cluster does not respond, or refuses.</exception>
    public async Task<Facts> ReadDirectoriesAsync(
        IReadOnlyCollection<int> ids, CancellationToken cancellation = default)
    {
        var cluster = await DescribeClusterAsync(includeRights: false, cancellation).ConfigureAwait(false);
        var wanted =
            cluster with { Brokers = [.. cluster.Brokers.Where(broker => ids.Count == 0 || ids.Contains(broker.Id))] };
        return await AddBrokerFactsAsync(CreateTopicFacts([]), wanted, ReadBrokerWithAllReplicasAsync, cancellation)
            .ConfigureAwait(false);
    }

    /// <summary>
    /// Whether the first responding broker reports no quorum leader. Always false for an unauthorized client, and for
    /// Apache Kafka.
    /// </summary>
    /// <exception cref="ClientException">The cluster does not respond, or refuses.</exception>
    public async Task<bool> LacksQuorumAsync(CancellationToken cancellation)
    {
        var cluster = await DescribeClusterAsync(includeRights: true, cancellation).ConfigureAwait(false);
        if (cluster.AuthorizedOperations is not { } rights || !rights.Contains(AclOperation.Describe)
            || !rights.Contains(AclOperation.DescribeConfigs))
        {
            return false;
        }

        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        deadline.CancelAfter(_timeout);
        var brokers = await Task.WhenAll(cluster.Brokers.Where(broker => !broker.IsFenced).Select(async description =>
        {
            var broker = await _brokers.ReadAsync(description.Id, sized: [], deadline.Token).ConfigureAwait(false);
            if (broker.Responds)
            {
                await deadline.CancelAsync().ConfigureAwait(false);
            }

            return broker;
        })).ConfigureAwait(false);
        cancellation.ThrowIfCancellationRequested();
        return brokers.Any(broker => broker.IsCutOff) && brokers.All(broker => broker.IsCutOff || !broker.Responds);
    }

    /// <summary>
    /// Throws if the quorum has no leader. Call it before querying groups: without a quorum, failed coordinators are
    /// not replaced, and requests to them hang until they time out.
    /// </summary>
    /// <exception cref="ClientException">The quorum has no leader, or the cluster does not respond.</exception>
    public async Task RequireQuorumAsync(string subject, CancellationToken cancellation)
    {
        if (await LacksQuorumAsync(cancellation).ConfigureAwait(false))
        {
            throw new ClientException(
                ErrorCode.CoordinatorNotAvailable,
                $"The state of {subject} is unknown: the metadata quorum has no leader.");
        }
    }

    private static Facts CreateTopicFacts(IEnumerable<TopicDescription> topics) =>
        new()
        {
            At = DateTimeOffset.UtcNow,
            Topics = [.. topics.Select(topic => new TopicFacts(topic, ReadOnlyDictionary<string, string>.Empty))],
        };

    private Task<BrokerFacts> ReadBrokerWithAllReplicasAsync(int id, CancellationToken deadline) =>
        _brokers.ReadAsync(id, sized: null, deadline);

    private async Task<Facts> AddBrokerFactsAsync(
        Facts facts, ClusterDescription cluster, BrokerRequest request, CancellationToken cancellation)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        deadline.CancelAfter(_timeout);
        var brokers = await Task.WhenAll(cluster.Brokers.Select(async description =>
        {
            var broker = await ReadBrokerAsync(description, request, deadline.Token).ConfigureAwait(false);
            if (broker.IsCutOff)
            {
                // Shorten the deadline. Without a quorum, failed brokers are not fenced, and requests to them hang.
                deadline.CancelAfter(ReconnectTimeout);
            }

            return broker;
        })).ConfigureAwait(false);
        cancellation.ThrowIfCancellationRequested();
        return facts with
        {
            Cluster = cluster,
            Brokers = [.. brokers.OrderBy(broker => broker.Id)],
            QuorumLeader = brokers.Max(broker => broker.Report?.QuorumLeader),
        };
    }

    private async Task<ClusterDescription> DescribeClusterAsync(bool includeRights, CancellationToken cancellation)
    {
        try
        {
            return await admin.DescribeClusterAsync(includeFenced: true, includeRights, cancellation)
                .ConfigureAwait(false);
        }
        catch (ClientException e) when (e.Code == ErrorCode.UnsupportedVersion)
        {
            // Kafka lists fenced brokers from version 4 on.
            return await admin.DescribeClusterAsync(includeFenced: false, includeRights, cancellation)
                .ConfigureAwait(false);
        }
    }

    private async Task<BrokerFacts> ReadBrokerAsync(
        BrokerDescription broker, BrokerRequest request, CancellationToken deadline)
    {
        if (broker.IsFenced)
        {
            return new BrokerFacts(broker.Id, IsFenced: true);
        }

        using var requestDeadline = CancellationTokenSource.CreateLinkedTokenSource(deadline);
        var reading = request(broker.Id, requestDeadline.Token);
        if (whenUnreachable is not null)
        {
            var firstCompleted = await Task.WhenAny(reading, whenUnreachable(broker)).ConfigureAwait(false);
            if (firstCompleted != reading)
            {
                requestDeadline.CancelAfter(ReconnectTimeout);
            }
        }

        return await reading.ConfigureAwait(false);
    }

    /// <summary>Asks a broker that has just responded. A client that may not see the disks sees no losses.</summary>
    private async Task<Listing<LossDescription>> ReadLossesAsync(Facts facts, CancellationToken cancellation)
    {
        var brokers = facts.Brokers.Where(candidate => candidate is { Responds: true, AreDisksHidden: false });
        if (brokers.MinBy(candidate => candidate.IsCutOff) is not { } broker)
        {
            return new([], "no broker shows them.");
        }

        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        deadline.CancelAfter(_timeout);
        try
        {
            return new(await admin.DescribeLossesAsync(broker.Id, deadline.Token).ConfigureAwait(false) ?? []);
        }
        catch (Exception e)
            when (e is ClientException or OperationCanceledException && !cancellation.IsCancellationRequested)
        {
            return new([], e is ClientException ? e.Message : $"broker {broker.Id} does not respond.");
        }
    }

    /// <summary>Queries the quorum for its leader. Needed for brokers without a node report, such as Kafka's.</summary>
    /// <returns>
    /// -1 if no leader is found within <see cref="_timeout"/>; null if the cluster does not report it to this client.
    /// </returns>
    private async Task<int?> FindQuorumLeaderAsync(CancellationToken cancellation)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        deadline.CancelAfter(_timeout);
        try
        {
            return (await admin.DescribeQuorumAsync(deadline.Token).ConfigureAwait(false)).Leader;
        }
        catch (ClientException e)
        {
            return e.IsRetriable || e.Code == ErrorCode.NotController ? -1 : null;
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            return -1;
        }
    }
}
