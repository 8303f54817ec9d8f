using Akka.Actor;
using Microsoft.Extensions.Logging;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Replication;

/// <summary>A proposal that the controller has not decided, and the replica that made it.</summary>
internal sealed record PendingProposal(IsrProposal Proposal, IActorRef Leader);

/// <summary>Sends the leaders' ISR proposals to the controller.</summary>
/// <remarks>
/// The controller rejects a second decision on the same partition epoch, so that nothing is decided twice.
/// </remarks>
internal sealed class IsrProposals(
    int brokerId, Func<long?> brokerEpoch, IPartitionController controller, TimeProvider time, ILogger logger)
    : ControllerBatches<PendingProposal>(brokerEpoch, MaxPerRequest, RetryAfter, time)
{
    /// <summary>
    /// About a sixth of what fits in one message to the controller, with three replicas per proposal.
    /// </summary>
    private const int MaxPerRequest = 10_000;

    private static readonly TimeSpan RetryAfter = TimeSpan.FromMilliseconds(100);

    /// <summary>
    /// Limits the warnings: the controller may be unreachable for hours.
    /// </summary>
    private static readonly TimeSpan ReportInterval = TimeSpan.FromMinutes(1);

    private readonly TimeProvider _time = time;
    private long? _lastReportedAt;

    /// <summary>
    /// Submits a proposal, replacing the replica's earlier one. The leader gets the response as
    /// <see cref="ReplicaActor.IsrResponded"/>.
    /// </summary>
    public void Submit(ReplicaId id, IsrProposal proposal, IActorRef leader) =>
        EnqueueItem(id, new PendingProposal(proposal, leader));

    /// <summary>Drops the proposal, because the replica no longer leads or newer metadata has decided it.</summary>
    public void Withdraw(ReplicaId id) => RemovePending(id);

    protected override void Pending(int count, string reason)
    {
        if (_lastReportedAt is not { } last || _time.GetElapsedTime(last) >= ReportInterval)
        {
            _lastReportedAt = _time.GetTimestamp();
            ReplicationEvents.IsrProposalsFailed(logger, count, reason);
        }
    }

    protected override async Task<bool> RequestAsync(
        IReadOnlyDictionary<ReplicaId, PendingProposal> batch, long brokerEpoch, TimeSpan timeout)
    {
        var response = await controller.AlterAsync(CreateRequest(batch, brokerEpoch), timeout).ConfigureAwait(false);
        return DeliverResponsesToLeaders(batch, response);
    }

    private AlterPartitionRequest CreateRequest(IReadOnlyDictionary<ReplicaId, PendingProposal> batch, long epoch)
    {
        var request = new AlterPartitionRequest { BrokerId = brokerId, BrokerEpoch = epoch };
        foreach (var topic in batch.GroupBy(pair => pair.Key.TopicId))
        {
            var partitions = topic.Select(pair => ToPartitionData(pair.Key.Partition, pair.Value.Proposal));
            request.Topics.Add(new() { TopicId = topic.Key, Partitions = [.. partitions] });
        }

        return request;
    }

    private static AlterPartitionRequest.PartitionData ToPartitionData(int partition, IsrProposal proposal)
    {
        var members = proposal.Isr.Select(member =>
            new AlterPartitionRequest.BrokerState { BrokerId = member.BrokerId, BrokerEpoch = member.BrokerEpoch });
        return new()
        {
            PartitionIndex = partition,
            LeaderEpoch = proposal.LeaderEpoch,
            PartitionEpoch = proposal.PartitionEpoch,
            NewIsrWithEpochs = [.. members],
        };
    }

    private bool DeliverResponsesToLeaders(
        IReadOnlyDictionary<ReplicaId, PendingProposal> batch, AlterPartitionResponse response)
    {
        if (response.ErrorCode != ErrorCode.None)
        {
            Pending(batch.Count, response.ErrorCode.ToString());
            return false;
        }

        var answeredCount = 0;
        foreach (var topic in response.Topics)
        {
            foreach (var partition in topic.Partitions)
            {
                var id = new ReplicaId(topic.TopicId, partition.PartitionIndex, brokerId);
                // NOT_CONTROLLER comes from a former controller that does not know yet that it was replaced. It has
                // decided nothing, so the proposal stays open and is sent to the next controller.
                if (partition.ErrorCode != ErrorCode.NotController && batch.TryGetValue(id, out var pending))
                {
                    var result = new IsrResponse(
                        partition.ErrorCode, partition.LeaderEpoch, partition.PartitionEpoch, [.. partition.Isr]);
                    RemoveAnswered(id, pending);
                    pending.Leader.Tell(new ReplicaActor.IsrResponded(pending.Proposal, result), ActorRefs.NoSender);
                    answeredCount++;
                }
            }
        }

        return answeredCount == batch.Count;
    }
}
