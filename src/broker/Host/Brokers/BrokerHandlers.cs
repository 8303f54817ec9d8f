using Microsoft.Extensions.Logging;
using Milena.Broker;
using Milena.Broker.Fetching;
using Milena.Broker.Groups;
using Milena.Broker.Handlers;
using Milena.Broker.Keys;
using Milena.Broker.Mirrors;
using Milena.Broker.Producing;
using Milena.Broker.Sharing;
using Milena.Broker.Telemetry;
using Milena.Broker.Transactions;
using Milena.Coordinators.Runtime;
using Milena.Coordinators.Share;
using Milena.Coordinators.Transactions;
using Milena.Metadata.Quorum;
using Milena.Model;
using Milena.Host.Configuration;
using Milena.Security;
using Milena.Security.Auditing;

namespace Milena.Host;

/// <summary>Creates the handlers of all Kafka APIs. Only APIs with a handler here are advertised to clients.</summary>
internal static class BrokerHandlers
{
    /// <param name="requests">Sends the handlers' requests to other brokers. The caller disposes it.</param>
    /// <param name="schemas">Null for a broker without a schema registry.</param>
    /// <param name="audit">Null if auditing is off.</param>
    public static RequestDispatcher All(
        BrokerContext context,
        CoordinatorDirectory coordinators,
        ReplicatedMetadataLog quorum,
        NodeConfiguration configuration,
        IAuthorizer authorizer,
        BrokerRequests requests,
        IRecordSchemas? schemas = null,
        AuditTrail? audit = null)
    {
        var autoCreation = new TopicAutoCreation(context);
        var groups = new GroupRouting(context, coordinators);
        var transactions = new TransactionRouting(context, coordinators);
        var producerIds = new ProducerIds(context);
        var verification = new TransactionVerification(context, transactions, requests, autoCreation);
        var shareStates =
            new ShareStates(context.BrokerId, context.Metadata, coordinators, requests, CreateShareStateTopicAsync);
        var sharedPartitions = new SharedPartitions(context, shareStates, new DeadLetters(context, requests));
        var shareRequests = new ShareRequests(context, sharedPartitions);
        var shareSessions =
            new ShareSessions(sharedPartitions, context.Settings.GetInt("group.share.max.share.sessions"));
        var telemetry = new TelemetryClients(context);
        var fetches = new FetchHandler(context, FetchSessions.Of(context, configuration.Limits.Gather));
        var commitPause = new CommitPause(context.Time);
        RequestDispatcher? dispatcher = null;
        dispatcher = new RequestDispatcher(
        [
            new ApiVersionsHandler(context, () => dispatcher!.Served),
            new SaslHandshakeHandler(),
            new SaslAuthenticateHandler(),
            new MetadataHandler(context, autoCreation),
            new ProduceHandler(context, schemas, verification),
            fetches,
            new FetchCompressedHandler(fetches),
            new ReadReplicaHandler(context),
            new AppendToKeysHandler(context, schemas),
            new ReadKeyHandler(context),
            new RestoreRecordsHandler(context, schemas),
            new ListOffsetsHandler(context),
            new OffsetForLeaderEpochHandler(context),
            new CreateTopicsHandler(context),
            new DeleteTopicsHandler(context),
            new CreatePartitionsHandler(context),
            new DeleteRecordsHandler(context),
            new InitProducerIdHandler(context, transactions, producerIds),
            new AddPartitionsToTxnHandler(context, transactions),
            new AddOffsetsToTxnHandler(context, transactions),
            new TxnOffsetCommitHandler(context, groups, verification),
            new EndTxnHandler(transactions, producerIds, commitPause),
            new PauseCommitsHandler(commitPause),
            new WriteTxnMarkersHandler(new MarkerWriter(context.Replicas, coordinators)),
            new ListTransactionsHandler(transactions),
            new DescribeTransactionsHandler(transactions),
            new DescribeProducersHandler(context),
            new DescribeConfigsHandler(context),
            new AlterConfigsHandler(context),
            new IncrementalAlterConfigsHandler(context),
            new DescribeUserScramCredentialsHandler(context),
            new AlterUserScramCredentialsHandler(context),
            new DescribeScramKeysHandler(context),
            new SetScramKeysHandler(context),
            .. TokenHandlers.All(context),
            new DescribeAclsHandler(context),
            new CreateAclsHandler(context),
            new DeleteAclsHandler(context),
            new DescribeClientQuotasHandler(context),
            new AlterClientQuotasHandler(context),
            new DescribeClusterHandler(context),
            new DescribeTopicPartitionsHandler(context),
            new DescribeLogDirsHandler(context),
            new AlterReplicaLogDirsHandler(context),
            new ElectLeadersHandler(context),
            new UnregisterBrokerHandler(context),
            new AlterPartitionReassignmentsHandler(context),
            new ListPartitionReassignmentsHandler(context),
            new ListConfigResourcesHandler(context),
            new GetTelemetrySubscriptionsHandler(context, telemetry),
            new PushTelemetryHandler(context, telemetry),
            new UpdateFeaturesHandler(context),
            new DescribeReportHandler(context),
            new DescribeLossesHandler(context),
            new AcknowledgeLossesHandler(context),
            new DescribeLogHistoriesHandler(context),
            new AddForksHandler(context),
            new DescribeMirrorsHandler(context),
            new AlterMirrorHandler(context),
            new DescribeQuorumHandler(context, quorum),
            new AddRaftVoterHandler(quorum),
            new RemoveRaftVoterHandler(quorum),
            new FindCoordinatorHandler(context, groups, transactions, autoCreation, shareStates),
            .. MembershipHandlers.All(groups),
            new OffsetCommitHandler(context, groups),
            new OffsetFetchHandler(context, groups, new EmptyTopics(context, requests)),
            new CopyGroupOffsetsHandler(context, groups),
            new OffsetDeleteHandler(context, groups),
            new ConsumerGroupHeartbeatHandler(groups),
            new ConsumerGroupDescribeHandler(groups),
            new StreamsGroupHeartbeatHandler(context, groups),
            new StreamsGroupDescribeHandler(groups),
            new DescribeGroupsHandler(groups),
            new ListGroupsHandler(groups),
            new DeleteGroupsHandler(groups),
            new ShareGroupHeartbeatHandler(context, groups),
            new ShareGroupDescribeHandler(groups),
            new DescribeShareGroupOffsetsHandler(context, groups, shareStates, requests),
            new AlterShareGroupOffsetsHandler(groups),
            new DeleteShareGroupOffsetsHandler(groups),
            new ShareFetchHandler(context, shareRequests, shareSessions),
            new ShareAcknowledgeHandler(shareRequests, shareSessions),
            .. ShareStateHandlers.All(context, shareStates, coordinators),
        ],
        authorizer,
        new RequestQuotas(context.Quotas),
        audit,
        new ServiceErrors(context.Logs.CreateLogger("Milena.Security")));
        return dispatcher;

        async Task<ErrorCode> CreateShareStateTopicAsync()
        {
            var errorByTopic = await autoCreation.CreateAsync([TopicNames.ShareGroupState]);
            return errorByTopic[TopicNames.ShareGroupState];
        }
    }
}
