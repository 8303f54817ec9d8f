using Milena.Coordinators.Runtime;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Coordinators.Share;

/// <summary>Sends requests to the share coordinator of a share partition, on whichever broker it runs.</summary>
/// <param name="brokerId">This broker's id. Local coordinators are called directly.</param>
/// <param name="others">Sends requests to other brokers.</param>
/// <param name="makeTopic">Creates the share state topic on first use.</param>
public sealed class ShareStates(
    int brokerId,
    MetadataStore metadata,
    CoordinatorDirectory coordinators,
    BrokerRequests others,
    Func<Task<ErrorCode>> makeTopic)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    /// <summary>Returns the state topic's partition for a share partition; null if that topic is missing.</summary>
    public TopicPartition? PartitionOf(in SharePartitionId id)
    {
        if (metadata.Current.FindTopic(TopicNames.ShareGroupState) is not { } topic)
        {
            return null;
        }

        return new TopicPartition(topic.Name, id.PartitionFor(topic.Partitions.Length));
    }

    /// <summary>Sends a request to the coordinator of a share partition.</summary>
    /// <param name="request">Must refer to that share partition only.</param>
    /// <returns>
    /// An error without a response if the coordinator could not be reached. A retry may find the coordinator on another
    /// broker.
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
            return await coordinators.RequestAsync(partition, request, version, clientId: "", clientHost: "")
                .ConfigureAwait(false);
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
