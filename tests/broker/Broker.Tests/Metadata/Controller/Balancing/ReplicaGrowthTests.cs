using Milena.Metadata.Configs;
using Milena.Metadata.Controller;
using Milena.Metadata.Image;
using Milena.Metadata.Migrations;
using Milena.Metadata.Releases;
using Milena.Model;
using Milena.Protocol;
using Milena.Settings;
using Milena.Support;

namespace Milena.Broker.Tests.Metadata.Controller.Balancing;

/// <summary>The default replication factor and minimum ISR, while a cluster grows and is upgraded.</summary>
public sealed class ReplicaGrowthTests
{
    private const string MinInSync = "min.insync.replicas";
    private const short Unset = -1;

    private static readonly ConfigResolver Configs = new(StaticSettings.Defaults, brokerId: 1);

    private readonly ControllerContext _context = Decisions.Context();

    public static TheoryData<int> Seeds() => [.. TestProfile.Seeds(usual: 20, nightly: 1000)];

    /// <summary>The oracle is each partition's number of replicas: the user's last choice, or else three.</summary>
    [Theory]
    [MemberData(nameof(Seeds))]
    public void Each_partition_ends_with_the_chosen_replicas_or_three(int seed)
    {
        var random = new Random(seed);
        var cluster = CreateCluster(brokers: 1);
        var expected = new Dictionary<string, int>();
        for (var step = 0; step < 120; step++)
        {
            var brokers = cluster.Image.Brokers;
            var running = brokers.Values.Where(broker => !broker.Fenced).Select(broker => broker.Id).ToArray();
            switch (random.Next(12))
            {
                case 0 when brokers.Count < 5:
                    cluster.Apply(CreateBroker(brokers.Count + 1, $"rack{random.Next(3)}"));
                    break;
                case 1 when running.Length > 1:
                    cluster.FenceBroker(running[random.Next(running.Length)]);
                    break;
                case 2 or 3:
                    cluster.UnfenceBroker(random.Next(1, brokers.Count + 1));
                    break;
                case 4:
                    var factor = random.Next(2) == 0 ? Unset : (short)random.Next(1, running.Length + 1);
                    CreateTopic(cluster, $"topic-{step}", random.Next(1, 15), factor);
                    expected[$"topic-{step}"] = factor == Unset ? 3 : factor;
                    break;
                case 5:
                    cluster.FailOver();
                    break;
                case 6:
                    cluster.Synchronize(_ => random.Next(2) == 0);
                    break;
                case 7 when expected.Count > 0:
                    var name = expected.Keys.ElementAt(random.Next(expected.Count));
                    if (TryReduceToLeaders(cluster, name))
                    {
                        expected[name] = 1;
                    }

                    break;
                default:
                    RunBalancerAndCheckThatWritesGoOn(cluster);
                    break;
            }

            AssertEligibleReplicasHaveAllRecords(cluster.Image);
        }

        cluster.Apply(CreateBroker(6), CreateBroker(7));
        foreach (var id in cluster.Image.Brokers.Keys)
        {
            cluster.UnfenceBroker(id);
        }

        cluster.Synchronize();
        cluster.RunUntilIdle(maxUnderWay: 10);
        Assert.All(
            cluster.Image.AllPartitions(),
            entry => Assert.Equal(expected[entry.Topic.Name], entry.Partition.Replicas.Length));
        Assert.All(
            expected,
            topic => Assert.Equal(
                $"{(topic.Value / 2) + 1}", Configs.TopicValue(cluster.Image, topic.Key, MinInSync)));
    }

    [Fact]
    public void Thousands_of_partitions_grow_a_few_at_a_time_and_the_offsets_first()
    {
        var cluster = CreateCluster(brokers: 1);
        CreateTopic(cluster, "orders", partitions: 4000);
        CreateTopic(cluster, TopicNames.ConsumerOffsets, partitions: 10);
        cluster.Apply(CreateBroker(2), CreateBroker(3));
        Assert.Equal(10, cluster.RunBalancer());
        Assert.Equal(0, cluster.RunBalancer());
        Assert.All(cluster.Reassignments, entry => Assert.Equal(TopicNames.ConsumerOffsets, entry.Topic.Name));
        cluster.CompleteReassignments(max: 4);
        Assert.Equal(4, cluster.RunBalancer());
    }

    [Fact]
    public void New_replicas_go_to_further_racks_and_then_to_the_brokers_with_the_fewest()
    {
        var cluster = BalancedCluster.Of(Images.Of(CreateBroker(1, "a")));
        CreateTopic(cluster, "orders", partitions: 2);
        cluster.Apply(CreateBroker(2, "a"), CreateBroker(3, "b"), CreateBroker(4, "c"), CreateBroker(5, "c"));
        cluster.RunUntilIdle();
        Assert.Equal(["1,3,4", "1,3,5"], ListReplicas(cluster, "orders"));
    }

    [Fact]
    public void The_new_brokers_become_the_preferred_leaders_of_their_share()
    {
        var cluster = CreateCluster(brokers: 1);
        CreateTopic(cluster, "orders", partitions: 30);
        cluster.Apply(CreateBroker(2), CreateBroker(3));
        cluster.RunUntilIdle();
        var leaderships = cluster.Image.AllPartitions().CountBy(entry => entry.Partition.Replicas[0]);
        Assert.Equal([10, 10, 10], leaderships.Select(count => count.Value));
    }

    [Fact]
    public void A_minimum_that_is_set_does_not_count_the_replicas_that_are_being_added()
    {
        var cluster = CreateCluster(brokers: 1);
        CreateTopic(cluster, "orders");
        cluster.Apply(Clusters.Setting(MinInSync, "2"), CreateBroker(2), CreateBroker(3));
        cluster.RunBalancer();
        Assert.Equal(1, GetMinInSync(cluster.Image, "orders", cluster.Reassignments.Single().Partition));
        cluster.CompleteReassignments();
        Assert.Equal(2, GetMinInSync(cluster.Image, "orders", cluster.Image.FindTopic("orders")!.Partitions[0]));
    }

    [Fact]
    public void A_replica_that_leaves_with_its_broker_returns_with_the_next_broker()
    {
        var cluster = CreateCluster(brokers: 3);
        CreateTopic(cluster, "orders");
        cluster.Apply(Clusters.DecommissionRecord(3));
        Assert.Equal(ErrorCode.None, cluster.Reassign("orders", 0, [1, 2]));
        cluster.Apply(CreateBroker(4));
        cluster.RunUntilIdle();
        Assert.Equal(["1,2,4"], ListReplicas(cluster, "orders"));
    }

    [Fact]
    public void The_topic_of_a_service_grows()
    {
        var cluster = CreateCluster(brokers: 3);
        CreateTopic(cluster, "commands", factor: 1);
        cluster.Apply(Images.Config(ConfigResource.Topic("commands"), TopicSettingRules.ServiceTopic, "true"));
        cluster.RunUntilIdle();
        Assert.Equal(["1,2,3"], ListReplicas(cluster, "commands"));
    }

    [Theory]
    [InlineData(null, "1,2,3", "2")]
    [InlineData("default.replication.factor", "1", "2")]
    [InlineData(MinInSync, "1,2,3", "1")]
    public void The_stored_defaults_of_earlier_releases_end_once_with_the_last_earlier_broker(
        string? setToOne, string replicas, string minInSync)
    {
        var context = Decisions.Context(setToOne is null ? null : new StaticSettings([new(setToOne, "1")]));
        var pair = new Guid(2, 0, 0, new byte[8]);
        var cluster = CreateCluster(brokers: 2);
        cluster.Apply(
            Images.Broker(3),
            Clusters.Setting(MinInSync, "1"),
            Images.Topic("single", Images.Orders),
            Images.Partition(Images.Orders, 0, 1),
            Images.Topic("pair", pair),
            Images.Partition(pair, 0, 1, 2));
        Assert.Empty(ReplicationDefaultsUpgrade.Reconcile(cluster.Image, context));

        cluster.Apply(CreateBroker(3));
        cluster.Apply([.. ReplicationDefaultsUpgrade.Reconcile(cluster.Image, context)]);
        cluster.RunUntilIdle();
        Assert.Equal([replicas], ListReplicas(cluster, "single"));
        Assert.Equal(["1,2"], ListReplicas(cluster, "pair"));
        Assert.Equal(minInSync, Configs.TopicValue(cluster.Image, "pair", MinInSync));

        cluster.Apply(Clusters.Setting(MinInSync, "1"));
        CreateTopic(cluster, "chosen", factor: 1);
        Assert.Empty(ReplicationDefaultsUpgrade.Reconcile(cluster.Image, context));
    }

    /// <summary>An earlier leader commits alone, so the last follower to leave may lack records.</summary>
    [Theory]
    [InlineData(false, new[] { 2 })]
    [InlineData(true, new int[0])]
    public void A_follower_stays_eligible_only_if_all_brokers_wait_for_a_majority(bool hasEarlierBroker, int[] eligible)
    {
        var cluster = CreateCluster(brokers: 3);
        cluster.Apply(Images.Topic("orders", Images.Orders), Images.Partition(Images.Orders, 0, 1, 2, 3));
        cluster.Apply(hasEarlierBroker ? Images.Broker(1) : CreateBroker(1));
        cluster.FenceBroker(3);
        cluster.FenceBroker(2);
        Assert.Equal(eligible, cluster.Image.FindTopic("orders")!.Partitions[0].EligibleLeaderReplicas);
    }

    [Fact]
    public void A_minimum_in_the_configuration_file_counts_once_the_controller_has_stored_it()
    {
        var settings = new StaticSettings([new(MinInSync, "3")]);
        var configs = new ConfigResolver(settings, brokerId: 1);
        var image = CreateCluster(brokers: 3).Image;
        Assert.Null(configs.FindMinInSyncReplicas(image, "orders"));
        image = image.Apply([.. MinInSyncDecisions.Reconcile(image, Decisions.Context(settings))]);
        Assert.Equal(3, Configs.FindMinInSyncReplicas(image, "orders"));
    }

    private static void RunBalancerAndCheckThatWritesGoOn(BalancedCluster cluster)
    {
        var writable = ListWritable(cluster.Image);
        cluster.RunBalancer();
        Assert.Empty(writable.Except(ListWritable(cluster.Image)));
        Assert.InRange(cluster.Reassignments.Count(), 0, 10);
    }

    private static List<(string Topic, int Index)> ListWritable(MetadataImage image) =>
    [
        .. image.AllPartitions()
            .Where(entry => entry.Partition.Isr.Length >= GetMinInSync(image, entry.Topic.Name, entry.Partition))
            .Select(entry => (entry.Topic.Name, entry.Index)),
    ];

    /// <summary>A replica outside the ISR has all committed records only while the leader commits nothing.</summary>
    private static void AssertEligibleReplicasHaveAllRecords(MetadataImage image) => Assert.All(
        ListWritable(image),
        name => Assert.Empty(image.FindTopic(name.Topic)!.Partitions[name.Index].EligibleLeaderReplicas));

    private static bool TryReduceToLeaders(BalancedCluster cluster, string topic)
    {
        var partitions = cluster.Image.FindTopic(topic)!.Partitions;
        if (partitions.Any(partition => partition.Leader == PartitionRegistration.NoLeader)
            || partitions.All(partition => partition.Replicas.Length == 1))
        {
            return false;
        }

        foreach (var (index, partition) in partitions.Index())
        {
            Assert.Equal(ErrorCode.None, cluster.Reassign(topic, index, [partition.Leader]));
        }

        return true;
    }

    private static int GetMinInSync(MetadataImage image, string topic, PartitionRegistration partition) =>
        MinInSyncReplicas.Of(partition, Configs.FindMinInSyncReplicas(image, topic));

    private static IEnumerable<string> ListReplicas(BalancedCluster cluster, string topic) =>
        cluster.Image.FindTopic(topic)!.Partitions.Select(partition => string.Join(',', partition.Replicas.Order()));

    private static BalancedCluster CreateCluster(int brokers) => BalancedCluster.Of(Images.Of(
    [
        new FeatureLevelRecord { Name = Features.EligibleLeadersName, FeatureLevel = 1 },
        .. Enumerable.Range(1, brokers).Select(id => CreateBroker(id)),
    ]));

    private static RegisterBrokerRecord CreateBroker(int id, string? rack = null)
    {
        var broker = Images.Broker(id, rack);
        broker.Features.Add(new() { Name = "milena.version", MaxSupportedVersion = ReleaseFeatures.Current });
        return broker;
    }

    private void CreateTopic(BalancedCluster cluster, string name, int partitions = 1, short factor = Unset)
    {
        var request = new CreateTopicsRequest
        {
            Topics = [new() { Name = name, NumPartitions = partitions, ReplicationFactor = factor }],
        };
        var decision = CreateTopicsDecision.Decide(cluster.Image, request, _context);
        Assert.Equal(ErrorCode.None, ((CreateTopicsResponse)decision.Response).Topics[0].ErrorCode);
        cluster.Apply([.. decision.Records]);
    }
}
