using Microsoft.AspNetCore.Http;
using Milena.Client;
using Milena.Http;
using Milena.Model;

namespace Milena.RestProxy.V2;

/// <summary>The errors of version 2, with Confluent's numbers, which clients compare.</summary>
internal static class V2Refusals
{
    public const int PartitionNotFoundCode = 40402;

    private const int Retriable = 50003;

    public static RefusedException TopicNotFound(Exception? cause = null) => new(40401, "Topic not found.", cause);

    public static RefusedException PartitionNotFound(Exception? cause = null) => new(PartitionNotFoundCode, "Partition not found.", cause);

    public static RefusedException InstanceNotFound() => new(40403, "Consumer instance not found.");

    public static RefusedException FormatMismatch() =>
        new(40601, "The Accept header asks for another format than the instance was created with. Ask for the instance's format.");

    public static RefusedException InstanceExists() =>
        new(40902, "The group has an instance of this name already. Delete it, or choose another name.");

    public static RefusedException IllegalState(string reason, Exception? cause = null) => new(40903, $"Illegal state: {reason}", cause);

    public static RefusedException Malformed(string reason, Exception? cause = null) => new(StatusCodes.Status422UnprocessableEntity, reason, cause);

    public static RefusedException UnknownField(string name) => Malformed($"Unrecognized field: {name}");

    public static RefusedException InvalidConsumer(string reason) => new(42204, $"Invalid consumer configuration: {reason}");

    public static RefusedException Stopping() => new(StatusCodes.Status503ServiceUnavailable, "The node is stopping.");

    public static RefusedException TooManyInstances(int most) =>
        new(
            StatusCodes.Status503ServiceUnavailable,
            $"There are {most} consumer instances, and there may be no more. Delete those that are not needed.");

    public static RefusedException OfCluster(ClientException cause) =>
        cause is CommitFailedException
            ? IllegalState(cause.Message, cause)
            : new(CodeOf(cause), cause.Code == ErrorCode.UnknownTopicOrPartition ? cause.Message : $"Kafka error: {cause.Message}", cause);

    /// <summary>The API's code for an error. Also used for a single failed record in an otherwise successful request.</summary>
    public static int CodeOf(ClientException error) => error.Code switch
    {
        ErrorCode.SaslAuthenticationFailed => 40101,
        ErrorCode.TopicAuthorizationFailed or ErrorCode.GroupAuthorizationFailed or ErrorCode.ClusterAuthorizationFailed => 40301,
        ErrorCode.UnknownTopicOrPartition or ErrorCode.InvalidTopicException => PartitionNotFoundCode,
        _ => error.IsRetriable ? Retriable : 50002,
    };
}
