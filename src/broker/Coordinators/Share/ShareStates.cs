using Milena.Coordinators.Runtime;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Coordinators.Share;

/// <summary>Sends requests to the share coordinator of a share partition, on whichever broker it runs.</summary>
/// <param name="brokerId">This broker's id. Local coordinators are called directly.</param>
/// <param name="makeTopic">Makes the state topic at its first use.</param>
public sealed class ShareStates(
    int brokerId,
    MetadataStore metadata,
    CoordinatorDirectory coordinators,
    BrokerRequests others,
    Func<Task<ErrorCode>> makeTopic)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    /// <summary>Null while the state topic does not exist.</summary>
    public TopicPartition? PartitionOf(in SharePartitionId id)
    {
        if (metadata.Current.FindTopic(TopicNames.ShareGroupState) is not { } topic)
        {
            return null;
        }

        return new TopicPartition(topic.Name, id.PartitionFor(topic.Partitions.Length));
    }

    /// <summary>Asks the coordinator of one share partition.</summary>
    /// <param name="request">About that share partition alone.</param>
    /// <returns>
    /// An error without a response if the coordinator could not be reached. It may be on another broker at the next
    /// attempt.
    /// </returns>
    public async Task<CoordinatorResult> RequestAsync<TResponse>(
        SharePartitionId id, IRequestMessage<TResponse> request, CancellationToken cancellation)
        where TResponse : IResponseMessage
    {
        if (PartitionOf(id) is not { } partition)
        {
            var creationError = await makeTopic().ConfigureAwait(false);
            if (creationError != ErrorCode.None)
            {
                return CoordinatorResult.Failed(ErrorCode.CoordinatorNotAvailable);
            }

            return CoordinatorResult.Failed(ErrorCode.CoordinatorLoadInProgress);
        }

        var leader = metadata.Current.FindTopic(partition.Topic)?.Find(partition.Partition)?.Leader;
        if (leader == brokerId)
        {
            var version = ApiCatalog.Find(ApiCatalog.KeyOf(request))!.MaxVersion;
            return await coordinators.RequestAsync(partition, request, version, "", "").ConfigureAwait(false);
        }

        if (leader is null or < 0)
        {
            return CoordinatorResult.Failed(ErrorCode.CoordinatorNotAvailable);
        }

        try
        {
            var response =
                await others.RequestAsync(leader.Value, request, Timeout, cancellation).ConfigureAwait(false);
            return new CoordinatorResult(ErrorCode.None, response);
        }
        catch (Exception e) when (BrokerRequests.IsNoResponse(e))
        {
            return CoordinatorResult.Failed(ErrorCode.CoordinatorNotAvailable);
        }
    }

    /// <summary>Whether the error is temporary: a retry may succeed, perhaps at another broker.</summary>
    public static bool IsTransient(ErrorCode error) =>
        error is ErrorCode.NotCoordinator or ErrorCode.CoordinatorNotAvailable or ErrorCode.CoordinatorLoadInProgress;
}
