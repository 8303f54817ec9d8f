using Microsoft.AspNetCore.Http;
using Milena.Model;
using Milena.RestProxy.Records;

namespace Milena.RestProxy.V2;

/// <summary>Creates the errors of API version 2. The codes are Confluent's, because clients check them.</summary>
internal static class V2Errors
{
    public const int PartitionNotFoundCode = 40402;

    private const int Retriable = 50003;

    public static RejectedException TopicNotFound(string topic, Exception? cause = null) =>
        new(40401, $"There is no topic '{topic}'. Create it, or check the name.", cause);

    public static RejectedException PartitionNotFound(HttpContext context) =>
        new(
            PartitionNotFoundCode,
            $"The topic '{context.GetTopic()}' has no partition {context.PathValue("partition")}. GET /topics/{context.GetTopic()}/partitions lists them.");

    public static RejectedException InstanceNotFound(string group, string? name) =>
        new(
            40403,
            $"This node has no instance '{name}' in the group '{group}'. An instance lives on the node that created it, and ends when it is "
                + $"deleted or idle for too long. POST /consumers/{group} creates one.");

    public static RejectedException FormatMismatch(string? accept, EmbeddedFormat format) =>
        new(
            40601,
            $"The instance was created with the format {format.Name.ToLowerInvariant()}, but the request accepts only {accept}. "
                + $"Send the header 'Accept: {V2MediaTypes.ForRecords(format)[0]}'.");

    public static RejectedException InstanceExists() =>
        new(40902, "The group has an instance of this name already. Delete it, or choose another name.");

    public static RejectedException IllegalState(string reason, Exception? cause = null) => new(40903, reason, cause);

    public static RejectedException Malformed(string reason, Exception? cause = null) =>
        new(StatusCodes.Status422UnprocessableEntity, reason, cause);

    public static RejectedException UnknownField(string name) =>
        Malformed($"This request takes no field '{name}'. Remove it, or check its spelling.");

    public static RejectedException InvalidConsumer(string reason) =>
        new(42204, $"The instance is not created: {reason}");

    public static RejectedException Stopping() => new(StatusCodes.Status503ServiceUnavailable, "The node is stopping.");

    public static RejectedException TooManyInstances(int max) =>
        new(
            StatusCodes.Status503ServiceUnavailable,
            $"There are {max} consumer instances, and there may be no more. Delete those that are not needed.");

    public static RejectedException FromClusterError(ClientException cause)
    {
        if (cause is CommitFailedException)
        {
            return IllegalState(cause.Message, cause);
        }

        var message = cause.Code == ErrorCode.UnknownTopicOrPartition ? cause.Message : $"Kafka error: {cause.Message}";
        return new RejectedException(GetErrorCode(cause), message, cause);
    }

    /// <summary>
    /// The API's code for an error. Also used for a single failed record in an otherwise successful request.
    /// </summary>
    public static int GetErrorCode(ClientException error) => error.Code switch
    {
        ErrorCode.SaslAuthenticationFailed => 40101,
        ErrorCode.TopicAuthorizationFailed or ErrorCode.GroupAuthorizationFailed
            or ErrorCode.ClusterAuthorizationFailed => 40301,
        ErrorCode.UnknownTopicOrPartition or ErrorCode.InvalidTopicException => PartitionNotFoundCode,
        _ => error.IsRetriable ? Retriable : 50002,
    };
}
