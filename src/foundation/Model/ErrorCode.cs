namespace Milena.Model;

/// <summary>Kafka's error codes, as they stand on the wire.</summary>
public enum ErrorCode : short
{
    /// <summary>The broker failed in a way that has no code. Its log has the reason.</summary>
    UnknownServerError = -1,

    /// <summary>No error.</summary>
    None = 0,

    /// <summary>The offset lies before the partition's log start offset or after its end.</summary>
    OffsetOutOfRange = 1,

    /// <summary>A batch has a wrong checksum or a damaged structure.</summary>
    CorruptMessage = 2,

    /// <summary>This broker does not know the topic or partition. It may be new, or deleted.</summary>
    UnknownTopicOrPartition = 3,

    /// <summary>A fetch asks for an impossible number of bytes.</summary>
    InvalidFetchSize = 4,

    /// <summary>The partition has no leader at the moment.</summary>
    LeaderNotAvailable = 5,

    /// <summary>This broker does not serve the partition. The client must look up its leader again.</summary>
    NotLeaderOrFollower = 6,

    /// <summary>The broker did not finish in time. The request may still take effect.</summary>
    RequestTimedOut = 7,

    /// <summary>The broker that is needed is down.</summary>
    BrokerNotAvailable = 8,

    /// <summary>The replica is not on this broker, or is offline.</summary>
    ReplicaNotAvailable = 9,

    /// <summary>A batch is larger than the topic's <c>max.message.bytes</c>.</summary>
    MessageTooLarge = 10,

    /// <summary>The request comes from a controller that was replaced.</summary>
    StaleControllerEpoch = 11,

    /// <summary>The text that is committed with an offset is too long.</summary>
    OffsetMetadataTooLarge = 12,

    /// <summary>The connection ended before the response came. The request may have taken effect.</summary>
    NetworkException = 13,

    /// <summary>The coordinator is still reading its state. Try again.</summary>
    CoordinatorLoadInProgress = 14,

    /// <summary>The group or transaction has no coordinator at the moment. Try again.</summary>
    CoordinatorNotAvailable = 15,

    /// <summary>Another broker coordinates the group or transaction.</summary>
    NotCoordinator = 16,

    /// <summary>The topic's name is not allowed, or clients may not write to the topic.</summary>
    InvalidTopicException = 17,

    /// <summary>A batch is larger than a segment of the log.</summary>
    RecordListTooLarge = 18,

    /// <summary>Fewer replicas are in sync than <c>min.insync.replicas</c>. Nothing was written.</summary>
    NotEnoughReplicas = 19,

    /// <summary>The records were written, but to fewer replicas than <c>min.insync.replicas</c>.</summary>
    NotEnoughReplicasAfterAppend = 20,

    /// <summary><c>acks</c> is none of 0, 1 and -1.</summary>
    InvalidRequiredAcks = 21,

    /// <summary>The group has rebalanced since this member joined.</summary>
    IllegalGeneration = 22,

    /// <summary>The member shares no protocol or assignor with the rest of its group.</summary>
    InconsistentGroupProtocol = 23,

    /// <summary>The group's id is empty or not allowed.</summary>
    InvalidGroupId = 24,

    /// <summary>The group does not have this member, often because its session timed out.</summary>
    UnknownMemberId = 25,

    /// <summary>The session timeout is outside the broker's limits.</summary>
    InvalidSessionTimeout = 26,

    /// <summary>The group is rebalancing, and the member must join again.</summary>
    RebalanceInProgress = 27,

    /// <summary>The offsets of one commit are too large for a batch.</summary>
    InvalidCommitOffsetSize = 28,

    /// <summary>The principal lacks the right for this topic.</summary>
    TopicAuthorizationFailed = 29,

    /// <summary>The principal lacks the right for this group.</summary>
    GroupAuthorizationFailed = 30,

    /// <summary>The principal lacks the right for the cluster.</summary>
    ClusterAuthorizationFailed = 31,

    /// <summary>A record's timestamp is further from the broker's clock than the topic allows.</summary>
    InvalidTimestamp = 32,

    /// <summary>The listener does not offer this SASL mechanism.</summary>
    UnsupportedSaslMechanism = 33,

    /// <summary>The request came at the wrong step of a login.</summary>
    IllegalSaslState = 34,

    /// <summary>The broker does not serve this version of the request, or this feature.</summary>
    UnsupportedVersion = 35,

    /// <summary>A topic with this name exists.</summary>
    TopicAlreadyExists = 36,

    /// <summary>The number of partitions is not allowed.</summary>
    InvalidPartitions = 37,

    /// <summary>The replication factor is below 1, or above the number of brokers.</summary>
    InvalidReplicationFactor = 38,

    /// <summary>The brokers that were named for the replicas are unknown, repeated or uneven in number.</summary>
    InvalidReplicaAssignment = 39,

    /// <summary>A setting is unknown, or its value is not allowed.</summary>
    InvalidConfig = 40,

    /// <summary>This node is not the active controller.</summary>
    NotController = 41,

    /// <summary>The request is malformed or contradicts itself.</summary>
    InvalidRequest = 42,

    /// <summary>The format of the stored records does not support the request.</summary>
    UnsupportedForMessageFormat = 43,

    /// <summary>A rule of the cluster forbids the change.</summary>
    PolicyViolation = 44,

    /// <summary>A producer's batch does not follow its last one, so records in between are missing.</summary>
    OutOfOrderSequenceNumber = 45,

    /// <summary>The broker already has this batch of the producer.</summary>
    DuplicateSequenceNumber = 46,

    /// <summary>The producer's epoch is outdated, for example because its transaction timed out.</summary>
    InvalidProducerEpoch = 47,

    /// <summary>The transaction's state does not allow this step.</summary>
    InvalidTxnState = 48,

    /// <summary>The transactional id no longer belongs to this producer id.</summary>
    InvalidProducerIdMapping = 49,

    /// <summary>The transaction timeout is above the broker's <c>transaction.max.timeout.ms</c>.</summary>
    InvalidTransactionTimeout = 50,

    /// <summary>The previous change of this transaction is not finished. Try again.</summary>
    ConcurrentTransactions = 51,

    /// <summary>The marker comes from a transaction coordinator that was replaced.</summary>
    TransactionCoordinatorFenced = 52,

    /// <summary>The principal lacks the right for this transactional id.</summary>
    TransactionalIdAuthorizationFailed = 53,

    /// <summary>The cluster has no authorizer, so it keeps no access rules.</summary>
    SecurityDisabled = 54,

    /// <summary>This part was not tried, because another part of the request failed.</summary>
    OperationNotAttempted = 55,

    /// <summary>The disk that holds the partition has failed.</summary>
    KafkaStorageError = 56,

    /// <summary>The broker has no such log directory.</summary>
    LogDirNotFound = 57,

    /// <summary>The login was refused.</summary>
    SaslAuthenticationFailed = 58,

    /// <summary>The partition has no state for this producer, for example because its records have expired.</summary>
    UnknownProducerId = 59,

    /// <summary>The partition's replicas are being moved.</summary>
    ReassignmentInProgress = 60,

    /// <summary>Delegation tokens are switched off.</summary>
    DelegationTokenAuthDisabled = 61,

    /// <summary>There is no such delegation token.</summary>
    DelegationTokenNotFound = 62,

    /// <summary>The principal neither owns the delegation token nor may renew it.</summary>
    DelegationTokenOwnerMismatch = 63,

    /// <summary>This kind of connection or login may not manage delegation tokens.</summary>
    DelegationTokenRequestNotAllowed = 64,

    /// <summary>The principal lacks the right for this delegation token.</summary>
    DelegationTokenAuthorizationFailed = 65,

    /// <summary>The delegation token's time has run out.</summary>
    DelegationTokenExpired = 66,

    /// <summary>The type of the principal is not supported.</summary>
    InvalidPrincipalType = 67,

    /// <summary>The group still has members.</summary>
    NonEmptyGroup = 68,

    /// <summary>There is no such group, or it is of another type.</summary>
    GroupIdNotFound = 69,

    /// <summary>The broker has dropped the fetch session. The client must begin a new one.</summary>
    FetchSessionIdNotFound = 70,

    /// <summary>The fetch is out of order within its session.</summary>
    InvalidFetchSessionEpoch = 71,

    /// <summary>The leader has no listener of the name that the client came through.</summary>
    ListenerNotFound = 72,

    /// <summary><c>delete.topic.enable</c> is false.</summary>
    TopicDeletionDisabled = 73,

    /// <summary>The request's leader epoch is older than the broker's.</summary>
    FencedLeaderEpoch = 74,

    /// <summary>The request's leader epoch is newer than the broker's. Try again.</summary>
    UnknownLeaderEpoch = 75,

    /// <summary>This version of the request cannot carry the batch's codec.</summary>
    UnsupportedCompressionType = 76,

    /// <summary>The broker has registered again since it sent the request.</summary>
    StaleBrokerEpoch = 77,

    /// <summary>A new leader does not know its high watermark yet. Try again.</summary>
    OffsetNotAvailable = 78,

    /// <summary>The member must join again with the id in this response.</summary>
    MemberIdRequired = 79,

    /// <summary>The preferred replica is down or out of sync, so it cannot lead.</summary>
    PreferredLeaderNotAvailable = 80,

    /// <summary>The group has as many members as it may have.</summary>
    GroupMaxSizeReached = 81,

    /// <summary>Another member has taken over this <c>group.instance.id</c>.</summary>
    FencedInstanceId = 82,

    /// <summary>No replica that could lead is alive.</summary>
    EligibleLeadersNotAvailable = 83,

    /// <summary>The partition already has the leader that the election would give it.</summary>
    ElectionNotNeeded = 84,

    /// <summary>The partition is not being moved, so nothing can be cancelled.</summary>
    NoReassignmentInProgress = 85,

    /// <summary>The offsets cannot be deleted while the group reads the topic.</summary>
    GroupSubscribedToTopic = 86,

    /// <summary>The broker refuses a record, for example one without a key in a compacted topic.</summary>
    InvalidRecord = 87,

    /// <summary>An open transaction holds a newer offset of the group. Try again.</summary>
    UnstableOffsetCommit = 88,

    /// <summary>The client has used up its quota for changes of topics. Try again after the throttle time.</summary>
    ThrottlingQuotaExceeded = 89,

    /// <summary>A newer producer has taken over the transactional id.</summary>
    ProducerFenced = 90,

    /// <summary>The resource that the request names does not exist.</summary>
    ResourceNotFound = 91,

    /// <summary>The request names one resource twice.</summary>
    DuplicateResource = 92,

    /// <summary>The credential does not meet the cluster's rules.</summary>
    UnacceptableCredential = 93,

    /// <summary>The nodes disagree about the voters of the metadata quorum.</summary>
    InconsistentVoterSet = 94,

    /// <summary>The feature cannot be set to this version.</summary>
    InvalidUpdateVersion = 95,

    /// <summary>The change of a feature's version has failed.</summary>
    FeatureUpdateFailed = 96,

    /// <summary>The principal of a forwarded request cannot be read.</summary>
    PrincipalDeserializationFailure = 97,

    /// <summary>The node has no such snapshot of the metadata log.</summary>
    SnapshotNotFound = 98,

    /// <summary>The byte position lies outside the snapshot.</summary>
    PositionOutOfRange = 99,

    /// <summary>This broker knows no topic with this id.</summary>
    UnknownTopicId = 100,

    /// <summary>Another live broker has this id.</summary>
    DuplicateBrokerRegistration = 101,

    /// <summary>No broker with this id is registered.</summary>
    BrokerIdNotRegistered = 102,

    /// <summary>The topic's id differs from the one in the broker's log.</summary>
    InconsistentTopicId = 103,

    /// <summary>The request comes from another cluster.</summary>
    InconsistentClusterId = 104,

    /// <summary>The coordinator does not know the transactional id.</summary>
    TransactionalIdNotFound = 105,

    /// <summary>The fetch session mixes topic ids and names, or an id has changed.</summary>
    FetchSessionTopicIdError = 106,

    /// <summary>A replica in the proposed ISR is fenced or shutting down.</summary>
    IneligibleReplica = 107,

    /// <summary>The ISR was changed, and the partition now has another leader.</summary>
    NewLeaderElected = 108,

    /// <summary>The offset is only in tiered storage.</summary>
    OffsetMovedToTieredStorage = 109,

    /// <summary>The member's epoch is outdated. It must give up its partitions and join again.</summary>
    FencedMemberEpoch = 110,

    /// <summary>Another member still holds this <c>group.instance.id</c>.</summary>
    UnreleasedInstanceId = 111,

    /// <summary>The coordinator has no assignor of that name.</summary>
    UnsupportedAssignor = 112,

    /// <summary>The member's epoch is outdated. Try again after the next heartbeat.</summary>
    StaleMemberEpoch = 113,

    /// <summary>The request was meant for a controller and reached a broker, or the other way round.</summary>
    MismatchedEndpointType = 114,

    /// <summary>The type of endpoint is not supported.</summary>
    UnsupportedEndpointType = 115,

    /// <summary>No controller with this id is known.</summary>
    UnknownControllerId = 116,

    /// <summary>The client's subscription to telemetry is outdated.</summary>
    UnknownSubscriptionId = 117,

    /// <summary>The client's metrics are larger than the broker accepts.</summary>
    TelemetryTooLarge = 118,

    /// <summary>The controller refuses the broker's registration.</summary>
    InvalidRegistration = 119,

    /// <summary>The transaction must be aborted. The producer can then begin another.</summary>
    TransactionAbortable = 120,

    /// <summary>This member of the share group does not hold the record, often because its lock has expired.</summary>
    InvalidRecordState = 121,

    /// <summary>The broker has no such share session.</summary>
    ShareSessionNotFound = 122,

    /// <summary>The request is out of order within its share session.</summary>
    InvalidShareSessionEpoch = 123,

    /// <summary>The share partition has a newer state epoch.</summary>
    FencedStateEpoch = 124,

    /// <summary>The request is meant for a voter with another id or directory.</summary>
    InvalidVoterKey = 125,

    /// <summary>The node is a voter already.</summary>
    DuplicateVoter = 126,

    /// <summary>The node is not a voter.</summary>
    VoterNotFound = 127,

    /// <summary>The pattern of a subscription cannot be parsed.</summary>
    InvalidRegularExpression = 128,

    /// <summary>The client must look for the cluster again at its bootstrap servers.</summary>
    RebootstrapRequired = 129,

    /// <summary>The coordinator refuses the streams topology.</summary>
    StreamsInvalidTopology = 130,

    /// <summary>The topology has changed without a higher epoch.</summary>
    StreamsInvalidTopologyEpoch = 131,

    /// <summary>The group runs a newer topology.</summary>
    StreamsTopologyFenced = 132,

    /// <summary>The broker has as many share sessions as it may have.</summary>
    ShareSessionLimitReached = 133,
}
