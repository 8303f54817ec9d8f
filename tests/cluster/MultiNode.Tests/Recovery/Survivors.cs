using Milena.Host.Membership;
using Milena.Host.Recovery;
using Milena.Metadata.Log;
using Milena.Metadata.Quorum;
using Milena.Protocol;
using Milena.Storage;

namespace Milena.MultiNode.Tests.Recovery;

/// <summary>Survivors of a cluster of the nodes 1 to 4, of which 1 to 3 vote, with one partition of "orders".</summary>
internal static class Survivors
{
    public static readonly Guid Orders = IdOf(100);

    public static Guid IdOf(int number) => new(number, 0, 0, 0, 0, 0, 0, 0, 0, 0, 7);

    /// <summary>The partition has the replicas 1 to 3, in leader epoch 5.</summary>
    public static Survivor Create(int id, int[] isr, long metadataEnd = 50, params SurvivingLog[] logs)
    {
        IMessage[] records =
        [
            .. Enumerable.Range(1, 4).Select(broker => new RegisterBrokerRecord { BrokerId = broker, Fenced = false }),
            new TopicRecord { Name = "orders", TopicId = Orders },
            new PartitionRecord
            {
                TopicId = Orders,
                PartitionId = 0,
                Replicas = [1, 2, 3],
                Isr = [.. isr],
                Leader = isr[0],
                LeaderEpoch = 5,
                PartitionEpoch = 9,
            },
            new ProducerIdsRecord { NextProducerId = 2000 },
        ];
        var voters = VoterSet.Of(
            Enumerable.Range(1, 3).Select(voter => new Voter(new ReplicaKey(voter, IdOf(voter)), [EndpointOf(voter)])));
        var end = new EpochEnd(3, metadataEnd);
        var metadata = new SurvivingMetadata(
            end, end, TimestampMs: 1, VoterList.Encode(voters), [.. records.Select(MetadataRecords.Encode)]);
        return new Survivor("cluster", id, IdOf(id), EndpointOf(id), metadata, logs);
    }

    public static SurvivingLog CreateLog(int epoch, long endOffset) =>
        new("orders", 0, Orders, IsKnown: true, IdOf(50), new EpochEnd(epoch, endOffset), MaxProducerId: -1);

    private static QuorumEndpoint EndpointOf(int id) => new(VoterList.EndpointName, $"node-{id}", 4054);
}
