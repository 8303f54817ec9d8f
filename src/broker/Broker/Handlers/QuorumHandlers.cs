using Milena.Metadata.Log;
using Milena.Metadata.Quorum;
using Milena.Model;
using Milena.Network;
using Milena.Protocol;
using Milena.Security;

namespace Milena.Broker.Handlers;

/// <summary>
/// Describes the voters and observers of the metadata quorum and their progress, as the leader sees them (KIP-595,
/// KIP-836, KIP-853).
/// </summary>
public sealed class DescribeQuorumHandler(BrokerContext broker, ReplicatedMetadataLog quorum)
    : GuardedApiHandler<DescribeQuorumRequest>(
        ApiKey.DescribeQuorum, new(0, 2), [new(Operation.Describe, ResourceType.Cluster)])
{
    private const short DirectoriesVersion = 2;

    protected override async ValueTask<IResponseMessage?> HandleAsync(
        RequestContext context, DescribeQuorumRequest request)
    {
        var timeout = TimeSpan.FromMilliseconds(broker.Settings.GetInt("request.timeout.ms"));
        var (response, error) = await QuorumCalls.RequestAsync(quorum, request, timeout);
        if (response is null || response.ErrorCode == ErrorCode.NotLeaderOrFollower)
        {
            return new DescribeQuorumResponse { ErrorCode = error, ErrorMessage = null };
        }

        if (context.ApiVersion < DirectoriesVersion)
        {
            response.Nodes.Clear();
            var partitions = response.Topics.SelectMany(topic => topic.Partitions);
            foreach (var replica in partitions.SelectMany(
                partition => partition.CurrentVoters.Concat(partition.Observers)))
            {
                replica.ReplicaDirectoryId = Guid.Empty;
            }
        }

        return response;
    }

    protected override IResponseMessage Reject(DescribeQuorumRequest request, short version, ErrorCode error) =>
        new DescribeQuorumResponse { ErrorCode = error, ErrorMessage = RequestAuthorization.Explain(error) };
}

/// <summary>Makes a replica of the metadata a voter, through the quorum's leader (KIP-853).</summary>
public sealed class AddRaftVoterHandler(ReplicatedMetadataLog quorum) : GuardedApiHandler<AddRaftVoterRequest>(
    ApiKey.AddRaftVoter, new(0, 1), [new(Operation.Alter, ResourceType.Cluster)])
{
    protected override async ValueTask<IResponseMessage?> HandleAsync(
        RequestContext context, AddRaftVoterRequest request)
    {
        var (response, error) = await QuorumCalls.RequestAsync(quorum, request, QuorumCalls.ChangeTimeout);
        if (response is null || response.ErrorCode == ErrorCode.NotLeaderOrFollower)
        {
            return new AddRaftVoterResponse { ErrorCode = error, ErrorMessage = null };
        }

        return response;
    }

    protected override IResponseMessage Reject(AddRaftVoterRequest request, short version, ErrorCode error) =>
        new AddRaftVoterResponse { ErrorCode = error, ErrorMessage = RequestAuthorization.Explain(error) };
}

/// <summary>Removes a voter, through the quorum's leader (KIP-853).</summary>
public sealed class RemoveRaftVoterHandler(ReplicatedMetadataLog quorum) : GuardedApiHandler<RemoveRaftVoterRequest>(
    ApiKey.RemoveRaftVoter, new(0, 0), [new(Operation.Alter, ResourceType.Cluster)])
{
    protected override async ValueTask<IResponseMessage?> HandleAsync(
        RequestContext context, RemoveRaftVoterRequest request)
    {
        var (response, error) = await QuorumCalls.RequestAsync(quorum, request, QuorumCalls.ChangeTimeout);
        if (response is null || response.ErrorCode == ErrorCode.NotLeaderOrFollower)
        {
            return new RemoveRaftVoterResponse { ErrorCode = error, ErrorMessage = null };
        }

        return response;
    }

    protected override IResponseMessage Reject(RemoveRaftVoterRequest request, short version, ErrorCode error) =>
        new RemoveRaftVoterResponse { ErrorCode = error, ErrorMessage = RequestAuthorization.Explain(error) };
}

/// <summary>Asks the quorum's leader on a client's behalf.</summary>
/// <remarks>
/// The leader may have changed when the request arrives. Clients expect NOT_LEADER_OR_FOLLOWER only from controllers,
/// so a broker returns NOT_CONTROLLER, which they retry.
/// </remarks>
internal static class QuorumCalls
{
    /// <summary>Exceeds the leader's own time limit for a voter change, regardless of the client's timeout.</summary>
    public static readonly TimeSpan ChangeTimeout = TimeSpan.FromMilliseconds(new QuorumSettings().VoterChangeMaxMs)
        + TimeSpan.FromSeconds(2);

    /// <returns>
    /// The response, if any, and a fallback error. Callers use the error only if the response is null or reports
    /// NOT_LEADER_OR_FOLLOWER.
    /// </returns>
    public static async Task<(TResponse? Response, ErrorCode Error)> RequestAsync<TResponse>(
        ReplicatedMetadataLog quorum, IRequestMessage<TResponse> request, TimeSpan timeout)
        where TResponse : class, IResponseMessage
    {
        try
        {
            return (await quorum.QueryLeaderAsync<TResponse>(request, timeout), ErrorCode.NotController);
        }
        catch (NotControllerException)
        {
            return (null, ErrorCode.NotController);
        }
        catch (TimeoutException)
        {
            return (null, ErrorCode.RequestTimedOut);
        }
    }
}
