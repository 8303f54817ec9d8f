using Milena.Model;
using Milena.Protocol;

namespace Milena.Client;

/// <summary>Describes the cluster, its features and its metadata quorum, and changes them.</summary>
public static class ClusterAdministration
{
    extension(AdminClient admin)
    {
        /// <summary>The brokers of the cluster.</summary>
        /// <param name="includeFenced">
        /// Whether to include fenced brokers, which do not respond to the controller (Kafka 4.0).
        /// </param>
        /// <param name="includeAuthorizedOperations">Whether to ask what this client may do with the cluster.</param>
        public Task<ClusterDescription> DescribeClusterAsync(
            bool includeFenced = false,
            bool includeAuthorizedOperations = false,
            CancellationToken cancellation = default) =>
            admin.Calls.ExecuteSingleAsync<ClusterDescription>(
                "describe the cluster",
                admin.Calls.Routes.Any,
                async request =>
                {
                    if (request.VersionOf(ApiKey.DescribeCluster) < 0)
                    {
                        await DescribeByMetadataAsync(request, includeAuthorizedOperations).ConfigureAwait(false);
                        return;
                    }

                    var response = await request.RequestAsync(new DescribeClusterRequest
                    {
                        IncludeFencedBrokers = includeFenced,
                        IncludeClusterAuthorizedOperations = includeAuthorizedOperations
                    }).ConfigureAwait(false);
                    request.SetResult(
                        key: "", response.ErrorCode, response.ErrorMessage, ToClusterDescription(response));
                },
                cancellation);

        /// <summary>Removes the registration of a broker that will not return.</summary>
        /// <exception cref="ClientException">The broker is still running, or was not registered.</exception>
        public Task UnregisterBrokerAsync(int broker, CancellationToken cancellation = default) =>
            admin.Calls.ExecuteSingleAsync<bool>(
                $"unregister broker {broker}",
                admin.Calls.Routes.Controller,
                async request =>
                {
                    var response = await request.RequestAsync(new UnregisterBrokerRequest { BrokerId = broker })
                        .ConfigureAwait(false);
                    request.SetResult(key: "", response.ErrorCode, response.ErrorMessage, value: true);
                },
                cancellation,
                changes: true);

        /// <summary>
        /// The levels of the features, such as <c>metadata.version</c>, by which the nodes agree on formats.
        /// </summary>
        public Task<FeatureDescription> DescribeFeaturesAsync(CancellationToken cancellation = default) =>
            admin.Calls.ExecuteSingleAsync<FeatureDescription>(
                "describe the features",
                admin.Calls.Routes.Any,
                async request =>
                {
                    var response = await request.RequestAsync(new ApiVersionsRequest
                    {
                        ClientSoftwareName = "milena",
                        ClientSoftwareVersion = typeof(AdminClient).Assembly.GetName().Version!.ToString(3)
                    }).ConfigureAwait(false);
                    request.SetResult(key: "", response.ErrorCode, message: null, ToFeatureDescription(response));
                },
                cancellation);

        /// <summary>Changes the finalized levels of features. Either all changes are applied, or none.</summary>
        /// <param name="levels">The new level of each feature; 0 disables it.</param>
        /// <param name="validateOnly">Checks everything and changes nothing.</param>
        /// <exception cref="ClientException">
        /// Some broker does not know the level, or the change is not allowed.
        /// </exception>
        public Task UpdateFeaturesAsync(
            IReadOnlyDictionary<string, short> levels,
            FeatureChange change = FeatureChange.UpgradeOnly,
            bool validateOnly = false,
            CancellationToken cancellation = default) =>
            admin.Calls.ExecuteSingleAsync<bool>(
                "update the features",
                admin.Calls.Routes.Controller,
                async request =>
                {
                    var response = await request.RequestAsync(new UpdateFeaturesRequest
                    {
                        TimeoutMs = request.TimeoutMs,
                        ValidateOnly = validateOnly,
                        FeatureUpdates = [.. levels.Select(level => new UpdateFeaturesRequest.FeatureUpdateKey
                        {
                            Feature = level.Key,
                            MaxVersionLevel = level.Value,
                            UpgradeType = (sbyte)change
                        })],
                    }).ConfigureAwait(false);
                    // Older versions report a result for each feature, but they too apply all changes or none.
                    var rejected = response.Results.Find(result => result.ErrorCode != ErrorCode.None);
                    var code = rejected?.ErrorCode ?? response.ErrorCode;
                    var message = rejected?.ErrorMessage ?? response.ErrorMessage;
                    request.SetResult(key: "", code, message, value: true);
                },
                cancellation,
                changes: !validateOnly);

        /// <summary>The nodes of the metadata quorum and their replication progress.</summary>
        public Task<QuorumDescription> DescribeQuorumAsync(CancellationToken cancellation = default) =>
            admin.Calls.ExecuteSingleAsync<QuorumDescription>(
                "describe the metadata quorum",
                admin.Calls.Routes.Controller,
                async request =>
                {
                    var response = await request.RequestAsync(new DescribeQuorumRequest
                    {
                        Topics =
                        [
                            new()
                            {
                                TopicName = TopicNames.ClusterMetadata,
                                Partitions = [new() { PartitionIndex = 0 }],
                            },
                        ],
                    }).ConfigureAwait(false);
                    if (!request.CheckTopLevelSuccess(response.ErrorCode, response.ErrorMessage))
                    {
                        return;
                    }

                    var partition = response.Topics.Single().Partitions.Single();
                    var quorum = new QuorumDescription(
                        partition.LeaderId,
                        partition.LeaderEpoch,
                        partition.HighWatermark,
                        partition.CurrentVoters.ConvertAll(ToQuorumReplica),
                        partition.Observers.ConvertAll(ToQuorumReplica));
                    request.SetResult(key: "", partition.ErrorCode, partition.ErrorMessage, quorum);
                },
                cancellation);

        /// <summary>Adds a node to the voters of the metadata quorum.</summary>
        /// <param name="directoryId">
        /// The node's directory id, from the observers in <see cref="DescribeQuorumAsync"/>.
        /// </param>
        /// <param name="endpoints">Where the node listens for the other voters.</param>
        /// <exception cref="ClientException">The node is already a voter, or does not respond.</exception>
        public Task AddVoterAsync(
            int node,
            Guid directoryId,
            IReadOnlyCollection<VoterEndpoint> endpoints,
            CancellationToken cancellation = default) =>
            admin.Calls.ExecuteSingleAsync<bool>(
                $"add node {node} to the voters",
                admin.Calls.Routes.Controller,
                async request =>
                {
                    var response = await request.RequestAsync(new AddRaftVoterRequest
                    {
                        ClusterId = null,
                        TimeoutMs = request.TimeoutMs,
                        VoterId = node,
                        VoterDirectoryId = directoryId,
                        Listeners = [.. endpoints.Select(endpoint => new AddRaftVoterRequest.Listener
                        {
                            Name = endpoint.Listener,
                            Host = endpoint.Host,
                            Port = checked((ushort)endpoint.Port)
                        })],
                    }).ConfigureAwait(false);
                    request.SetResult(key: "", response.ErrorCode, response.ErrorMessage, value: true);
                },
                cancellation,
                changes: true);

        /// <summary>Removes a node from the voters of the metadata quorum. It remains an observer.</summary>
        /// <param name="directoryId">The voter's directory id, from <see cref="DescribeQuorumAsync"/>.</param>
        /// <exception cref="ClientException">There is no such voter.</exception>
        public Task RemoveVoterAsync(int node, Guid directoryId, CancellationToken cancellation = default) =>
            admin.Calls.ExecuteSingleAsync<bool>(
                $"remove node {node} from the voters",
                admin.Calls.Routes.Controller,
                async request =>
                {
                    var response = await request.RequestAsync(
                        new RemoveRaftVoterRequest
                        {
                            ClusterId = null,
                            VoterId = node,
                            VoterDirectoryId = directoryId,
                        }).ConfigureAwait(false);
                    request.SetResult(key: "", response.ErrorCode, response.ErrorMessage, value: true);
                },
                cancellation,
                changes: true);
    }

    /// <summary>For brokers before Kafka 2.8.</summary>
    private static async Task DescribeByMetadataAsync(
        AdminRequest<string, ClusterDescription> request, bool includeAuthorizedOperations)
    {
        var response = await request.RequestAsync(new MetadataRequest
        {
            Topics = [],
            AllowAutoTopicCreation = false,
            IncludeClusterAuthorizedOperations = includeAuthorizedOperations
        }).ConfigureAwait(false);
        request.SetResult(key: "", response.ErrorCode, message: null, ToClusterDescription(response));
    }

    private static ClusterDescription ToClusterDescription(DescribeClusterResponse response)
    {
        int? controller = response.ControllerId < 0 ? null : response.ControllerId;
        var brokers = response.Brokers
            .OrderBy(broker => broker.BrokerId)
            .Select(broker =>
                new BrokerDescription(broker.BrokerId, broker.Host, broker.Port, broker.Rack, broker.IsFenced));
        var operations = AuthorizedOperations.FromBitMask(response.ClusterAuthorizedOperations);
        return new ClusterDescription(response.ClusterId, controller, [.. brokers], operations);
    }

    private static ClusterDescription ToClusterDescription(MetadataResponse response)
    {
        int? controller = response.ControllerId < 0 ? null : response.ControllerId;
        var brokers = response.Brokers
            .OrderBy(broker => broker.NodeId)
            .Select(broker =>
                new BrokerDescription(broker.NodeId, broker.Host, broker.Port, broker.Rack, IsFenced: false));
        var operations = AuthorizedOperations.FromBitMask(response.ClusterAuthorizedOperations);
        return new ClusterDescription(response.ClusterId, controller, [.. brokers], operations);
    }

    private static FeatureDescription ToFeatureDescription(ApiVersionsResponse response)
    {
        var supported = response.SupportedFeatures.ToDictionary(
            feature => feature.Name, feature => new FeatureLevels(feature.MinVersion, feature.MaxVersion));
        var finalized = response.FinalizedFeatures.ToDictionary(
            feature => feature.Name, feature => new FeatureLevels(feature.MinVersionLevel, feature.MaxVersionLevel));
        long? epoch = response.FinalizedFeaturesEpoch < 0 ? null : response.FinalizedFeaturesEpoch;
        return new FeatureDescription(supported, finalized, epoch);
    }

    private static QuorumReplica ToQuorumReplica(DescribeQuorumResponse.ReplicaState replica)
    {
        long? logEndOffset = replica.LogEndOffset < 0 ? null : replica.LogEndOffset;
        return new QuorumReplica(
            replica.ReplicaId,
            replica.ReplicaDirectoryId,
            logEndOffset,
            ToTimestampOrNull(replica.LastFetchTimestamp),
            ToTimestampOrNull(replica.LastCaughtUpTimestamp));
    }

    private static DateTimeOffset? ToTimestampOrNull(long milliseconds) =>
        milliseconds < 0 ? null : DateTimeOffset.FromUnixTimeMilliseconds(milliseconds);
}
