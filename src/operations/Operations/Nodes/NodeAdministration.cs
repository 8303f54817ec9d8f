using Milena.Client;
using Milena.Model;
using Milena.Operations.Diagnostics;
using Milena.Protocol;
using Milena.Settings;

namespace Milena.Operations.Nodes;

/// <summary>Reads a <see cref="ClusterLayout"/>, and carries out the steps of an <see cref="INodeChange"/>.</summary>
/// <param name="readsMinInSync">Whether the layout needs <see cref="PartitionLayout.MinInSync"/>.</param>
internal sealed class NodeAdministration(AdminClient admin, HealthReader health, bool readsMinInSync)
{
    private const string MinInSyncSetting = "min.insync.replicas";

    /// <returns>Null if the quorum has no leader, or the leader does not report to this client.</returns>
    /// <exception cref="ClientException">The cluster does not respond, or refuses.</exception>
    public async Task<ClusterLayout?> ReadLayoutAsync(CancellationToken cancellation)
    {
        // A moving partition lists its old and new replicas. So its move must be known, whenever it began or ended.
        var movesBefore = await admin.ListReassignmentsAsync(cancellation: cancellation).ConfigureAwait(false);
        var facts = await health.ReadAsync(cancellation).ConfigureAwait(false);
        if (new ClusterMembership(facts).LeaderReport is not { } membership)
        {
            return null;
        }

        var movesAfter = await admin.ListReassignmentsAsync(cancellation: cancellation).ConfigureAwait(false);
        var moves = movesAfter.UnionBy(movesBefore, move => move.Key).ToDictionary();
        if (readsMinInSync)
        {
            facts = await AddMinInSyncAsync(facts, cancellation).ConfigureAwait(false);
        }

        var nodes = facts.Brokers.Join(facts.Cluster.Brokers, broker => broker.Id, broker => broker.Id, DescribeNode);
        var sizes = facts.PartitionSizes();
        var partitions =
            from partition in facts.Partitions()
            orderby partition.Name.Partition
            select DescribePartition(partition.Name, partition.State, moves.GetValueOrDefault(partition.Name)) with
            {
                MinInSync = partition.Topic.Settings.ContainsKey(MinInSyncSetting) ? partition.Topic.MinInSync : null,
                Bytes = sizes.GetValueOrDefault(partition.Name) ?? 0,
            };
        return new ClusterLayout(
            [.. nodes], [.. partitions.OrderBy(partition => partition.Name.Topic, StringComparer.Ordinal)], membership);
    }

    /// <summary>Every step may be repeated.</summary>
    /// <exception cref="ClientException">The cluster does not respond, or refuses.</exception>
    public Task PerformStepAsync(NodeStep step, CancellationToken cancellation) => step switch
    {
        NodeStep.Move move => ReassignAsync(move, cancellation),
        NodeStep.Decommission decommission => DecommissionAsync(decommission.Node, cancellation),
        NodeStep.Forget forget => ForgetAsync(forget.Node, cancellation),
        _ => Task.CompletedTask,
    };

    private static NodeLayout DescribeNode(BrokerFacts broker, BrokerDescription description) =>
        new(broker.Id, description.Rack)
        {
            IsFenced = broker.IsFenced,
            Responds = broker.Responds,
            IsCordoned = broker.IsCordoned,
            CanBecomeVoter = broker.Report?.Membership?.CanBecomeVoter == true,
            Disks = [.. DescribeDisks(broker)],
        };

    private static IEnumerable<DiskLayout> DescribeDisks(BrokerFacts broker) =>
        from directory in broker.Directories
        where directory is { HasFailed: false, IsCordoned: false, FreeBytes: not null }
        let bytes = directory.Replicas.Sum(replica => replica.SizeBytes)
        let usableBytes = directory.FreeBytes.GetValueOrDefault() - directory.ReservedBytes.GetValueOrDefault()
        select new DiskLayout(bytes, Math.Max(0, bytes + usableBytes));

    private static PartitionLayout DescribePartition(
        TopicPartition name, PartitionDescription partition, Reassignment? move)
    {
        var inSync = partition.Leader is null ? [] : partition.InSyncReplicas;
        if (move is null)
        {
            return new PartitionLayout(name, partition.Replicas, inSync);
        }

        return new PartitionLayout(name, [.. move.Replicas.Except(move.Removing)], inSync)
        {
            Adding = move.Adding,
            Removing = move.Removing,
        };
    }

    private async Task<Facts> AddMinInSyncAsync(Facts facts, CancellationToken cancellation)
    {
        var resources = facts.Topics.Select(topic => ConfigResource.Topic(topic.Topic.Name));
        var settings = await admin.DescribeConfigsAsync(resources, [MinInSyncSetting], cancellation: cancellation)
            .ConfigureAwait(false);
        return facts with { Topics = [.. facts.Topics.Select(AddSetting)] };

        TopicFacts AddSetting(TopicFacts topic) => topic with
        {
            Settings = settings[ConfigResource.Topic(topic.Topic.Name)].Values
                .Where(setting => setting.Source != ConfigSource.Default)
                .ToDictionary(setting => setting.Name, setting => setting.Value ?? ""),
        };
    }

    /// <summary>
    /// A partition may have gained replicas since the move was planned. The controller then rejects the move, which
    /// would drop them, and the next step plans it again.
    /// </summary>
    private async Task ReassignAsync(NodeStep.Move step, CancellationToken cancellation)
    {
        // The controller limits the partitions of one request.
        const int maxPartitions = 1000;
        foreach (var moves in step.Replicas.GroupBy(move => step.Shrinking.Contains(move.Key)))
        {
            foreach (var chunk in moves.Chunk(maxPartitions))
            {
                var targets = chunk.ToDictionary(move => move.Key, move => (IReadOnlyList<int>?)move.Value);
                var results = await admin.RequestReassignmentsAsync(targets, mayChangeFactor: moves.Key, cancellation)
                    .ConfigureAwait(false);
                if (results.Errors.Values.Any(error => error.Code != ErrorCode.InvalidReplicationFactor))
                {
                    results.ThrowIfFailed();
                }
            }
        }
    }

    /// <summary>Asks the controller. The client would ask the broker itself, which may be dead.</summary>
    private Task<bool> DecommissionAsync(int node, CancellationToken cancellation) =>
        admin.Calls.ExecuteSingleAsync<bool>(
            $"decommission broker {node}",
            admin.Calls.Routes.Controller,
            async request =>
            {
                var resource = new IncrementalAlterConfigsRequest.AlterConfigsResource
                {
                    ResourceType = (sbyte)ConfigResourceType.Broker,
                    ResourceName = ConfigResource.Broker(node).Name,
                    Configs = [new() { Name = OwnBrokerSettings.Decommission, Value = "true" }],
                };
                var response = await request.RequestAsync(new IncrementalAlterConfigsRequest { Resources = [resource] })
                    .ConfigureAwait(false);
                var result = response.Responses.Single();
                request.SetResult(key: "", result.ErrorCode, result.ErrorMessage, value: true);
            },
            cancellation);

    private async Task ForgetAsync(int node, CancellationToken cancellation)
    {
        try
        {
            await admin.UnregisterBrokerAsync(node, cancellation).ConfigureAwait(false);
        }
        catch (ClientException e) when (e.Code == ErrorCode.BrokerIdNotRegistered)
        {
            // An earlier attempt has succeeded.
        }
    }
}
