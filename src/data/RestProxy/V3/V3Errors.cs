using Milena.Model;

namespace Milena.RestProxy.V3;

/// <summary>
/// Creates the errors of API version 3. The codes are Confluent's: an HTTP status, optionally followed by two digits.
/// </summary>
internal static class V3Errors
{
    private const int BadRequestCode = 40002;
    private const int UnknownTopicOrPartition = 40403;

    public static RejectedException BadRequest(string message, Exception? inner = null) => new(400, message, inner);

    public static RejectedException NotFound(string message) => new(404, message);

    public static RejectedException TopicNotFound(string topic) =>
        new(40401, $"There is no topic '{topic}'. Create it, or check the name.");

    public static RejectedException PartitionNotFound(int? partition) =>
        new(40402, $"The topic has no partition {partition}. Partitions count from 0, and the topic's /partitions lists them.");

    /// <summary>The body is missing or has invalid content.</summary>
    public static RejectedException InvalidPayload(string reason) => new(42206, $"Payload error. {reason}");

    /// <summary>Converts an error from the cluster to an error of the API.</summary>
    public static RejectedException FromClusterError(ClientException e) => new(ToApiErrorCode(e.Code), e.Message, e);

    private static int ToApiErrorCode(ErrorCode code) => code switch
    {
        ErrorCode.UnknownTopicOrPartition or ErrorCode.UnknownTopicId => UnknownTopicOrPartition,
        ErrorCode.GroupIdNotFound or ErrorCode.UnknownMemberId => 404,
        ErrorCode.SaslAuthenticationFailed => 40101,
        ErrorCode.TopicAuthorizationFailed or ErrorCode.GroupAuthorizationFailed or ErrorCode.ClusterAuthorizationFailed
            or ErrorCode.TransactionalIdAuthorizationFailed =>
            40301,
        ErrorCode.MessageTooLarge or ErrorCode.RecordListTooLarge => 413,
        ErrorCode.ThrottlingQuotaExceeded => 42901,
        ErrorCode.BrokerNotAvailable => 50302,
        ErrorCode.InvalidReplicationFactor
            or ErrorCode.InvalidReplicaAssignment
            or ErrorCode.InvalidPartitions
            or ErrorCode.InvalidRequest
            or ErrorCode.InvalidConfig
            or ErrorCode.InvalidTopicException
            or ErrorCode.InvalidTimestamp
            or ErrorCode.InvalidRecord
            or ErrorCode.InvalidGroupId
            or ErrorCode.TopicAlreadyExists
            or ErrorCode.TopicDeletionDisabled
            or ErrorCode.PolicyViolation
            or ErrorCode.SecurityDisabled
            or ErrorCode.UnsupportedVersion
            or ErrorCode.UnknownServerError => BadRequestCode,
        _ => new ClientException(code, "").IsRetriable ? 50003 : 50002,
    };
}
