using Milena.Metadata.Controller;
using Milena.Metadata.Image;
using Milena.Protocol;
using static Milena.Broker.Tests.Metadata.Images;

namespace Milena.Broker.Tests.Metadata.Controller;

public sealed class ControllerInvariantTests
{
    /// <summary>Broker 1 leads, broker 2 is in sync, and broker 3 is fenced.</summary>
    private static readonly MetadataImage Cluster = Of(
        Broker(1),
        Broker(2),
        Broker(3, fenced: true),
        Topic("orders", Orders),
        Partition(Orders, 0, 1, 2, 3),
        Change(new() { Leader = 1, Isr = [1, 2] }),
        new ProducerIdsRecord { NextProducerId = 2000 });

    [Fact]
    public void Inconsistent_replica_sets_are_reported()
    {
        AssertViolates("AreDistinct(replicas)", Change(new() { Replicas = [1, 2, 3, 3] }));
        AssertViolates("Isr.All", Change(new() { Isr = [1, 4] }));
        AssertViolates("Isr.Contains(partition.Leader)", Change(new() { Isr = [2] }));
        AssertViolates("EligibleLeaderReplicas.All", Change(new() { EligibleLeaderReplicas = [4] }));
        AssertViolates("EligibleLeaderReplicas.Any", Change(new() { EligibleLeaderReplicas = [2] }));
        AssertViolates("AddingReplicas.All", Change(new() { AddingReplicas = [4] }));
        AssertViolates("RemovingReplicas.All", Change(new() { RemovingReplicas = [4] }));
        AssertViolates("AddingReplicas.Any", Change(new() { AddingReplicas = [3], RemovingReplicas = [3] }));
    }

    [Fact]
    public void A_leader_on_an_inactive_broker_is_reported()
    {
        AssertViolates("IsActive", Change(new() { Leader = 3, Isr = [3] }));
        AssertViolates("IsActive", Partition(Orders, 1, 3));
        AssertViolates("LeadsAnyPartition", new BrokerRegistrationChangeRecord { BrokerId = 1, Fenced = 1 });
        AssertViolates("LeadsAnyPartition", new UnregisterBrokerRecord { BrokerId = 1 });
    }

    [Fact]
    public void A_missing_epoch_bump_is_reported()
    {
        AssertViolates("needsNewEpoch", Change(new() { Replicas = [1, 2] }));

        var samePartitionEpoch = Partition(Orders, 0, 1, 2, 3);
        samePartitionEpoch.LeaderEpoch = 1;
        samePartitionEpoch.PartitionEpoch = 1;
        AssertViolates("PartitionEpoch", samePartitionEpoch);

        var earlierLeaderEpoch = Partition(Orders, 0, 1, 2, 3);
        earlierLeaderEpoch.PartitionEpoch = 2;
        AssertViolates("LeaderEpoch >=", earlierLeaderEpoch);

        var restarted = Broker(3, fenced: true);
        restarted.IncarnationId = Guid.NewGuid();
        AssertViolates("broker.Epoch", restarted);
    }

    [Fact]
    public void Reused_producer_ids_and_offsets_are_reported()
    {
        AssertViolates("NextProducerId", new ProducerIdsRecord { NextProducerId = 1000 });
        AssertViolates("Offset");
    }

    [Fact]
    public void A_change_to_an_already_inconsistent_partition_is_not_reported()
    {
        var inherited = Cluster.Apply(Change(new() { Isr = [1, 2, 4] }));
        Assert.Empty(FindViolations(inherited, [Change(new() { Leader = 2 })]));
    }

    [Fact]
    public void Random_valid_and_invalid_requests_violate_nothing()
    {
        var seeds = Environment.GetEnvironmentVariable("PROFILE") == "nightly" ? 20_000 : 200;
        var elections = 0;
        for (var seed = 0; seed < seeds; seed++)
        {
            var requests = new RandomRequests(seed);
            var image = RandomRequests.CreateCluster();
            for (var step = 0; step < 300; step++)
            {
                var decision = requests.DecideNext(image);
                if (decision.Records.Count == 0)
                {
                    continue;
                }

                if (FindViolations(image, decision.Records) is [var violation, ..])
                {
                    Assert.Fail($"Seed {seed}, step {step}, {decision.Response.GetType().Name}: {violation}");
                }

                elections += decision.Records.Count(record => record is PartitionChangeRecord { Leader: >= 0 });
                image = image.Apply([.. decision.Records]);
            }
        }

        Assert.True(elections > 5 * seeds, $"The requests caused only {elections} elections.");
    }

    private static RegisterBrokerRecord Broker(int id, bool fenced = false) => Images.Broker(id, fenced: fenced);

    private static PartitionChangeRecord Change(PartitionChangeRecord change)
    {
        change.TopicId = Orders;
        change.PartitionId = 0;
        return change;
    }

    private static void AssertViolates(string condition, params IMessage[] records) =>
        Assert.Contains(condition, Assert.Single(FindViolations(Cluster, records)), StringComparison.Ordinal);

    private static List<string> FindViolations(MetadataImage image, IReadOnlyList<IMessage> records)
    {
        var delta = new MetadataDelta(image);
        foreach (var record in records)
        {
            delta.Replay(record);
        }

        var violations = new List<string>();
        ControllerInvariants.CheckDecision(
            delta, delta.Apply(image.Offset + records.Count, epoch: 1), (holds, condition) =>
            {
                if (!holds)
                {
                    violations.Add(condition);
                }
            });
        return violations;
    }
}
