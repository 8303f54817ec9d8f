using Milena.Model;

namespace Milena.Client.Tests.Consuming;

/// <summary>
/// Checks the guarantees of KIP-54, KIP-429 and KIP-881 on seeded random groups. For small groups, the result is
/// compared with every possible assignment.
/// </summary>
[Trait("Set", "Full")]
public sealed partial class AssignorTests
{
    private static readonly int Seeds = Environment.GetEnvironmentVariable("PROFILE") == "nightly" ? 20_000 : 600;
    private static readonly string?[] Racks = ["a", "b", "c", "without replicas", null];

    [Theory]
    [InlineData("sticky")]
    [InlineData("cooperative-sticky")]
    public void Sticky_assignments_are_optimal_in_balance_rack_locality_and_stickiness(string assignor)
    {
        for (var seed = 0; seed < Seeds; seed++)
        {
            var group = RandomGroup(
                Assignors[assignor], new Random(seed), maxMembers: 4, maxTopics: 3, maxPartitions: 2 + (seed % 2));
            // The exhaustive search is feasible only for few partitions.
            if (group.Partitions.Count <= 7)
            {
                var best = group.AllAssignments([.. group.Partitions.Select(partition => new[] { partition })])
                    .Min(group.CostOf);
                Assert.Equal((seed, best), (seed, group.CostOf(RunRebalance(Assignors[assignor], group))));
            }
        }
    }

    [Fact]
    public void Range_keeps_topics_co_partitioned_and_even_with_the_fewest_remote_reads()
    {
        for (var seed = 0; seed < Seeds; seed++)
        {
            var group = RandomGroup(Assignor.Range, new Random(seed), maxMembers: 3, maxTopics: 4, maxPartitions: 5);
            var assignment = RunRebalance(Assignor.Range, group);
            foreach (var part in group.CoPartitioned())
            {
                var units = part.Partitions.GroupBy(partition => partition.Partition, (_, unit) => unit.ToArray())
                    .ToList();
                Assert.All(
                    units, unit => Assert.Single(assignment.Values, partitions => unit.Any(partitions.Contains)));
                var best = part.AllAssignments(units).Min(part.CostOf);
                var cost = part.CostOf(assignment);
                Assert.Equal((seed, best), (seed, cost));
            }
        }
    }

    [Theory]
    [InlineData("range")]
    [InlineData("sticky")]
    [InlineData("cooperative-sticky")]
    public void The_result_is_stable_and_independent_of_the_order_of_members_and_topics(string name)
    {
        var assignor = Assignors[name];
        for (var seed = 0; seed < Seeds / 10; seed++)
        {
            var group = RandomGroup(assignor, new Random(seed), maxMembers: 30, maxTopics: 12, maxPartitions: 40);
            var assignment = RunRebalance(assignor, group);
            var reversed = new Group(
                [.. group.Members.Select(member => member with { Topics = [.. member.Topics.Reverse()] }).Reverse()],
                group.Topics.Reverse().ToDictionary());
            Assert.Equal(
                (seed, FormatAssignment(assignment)), (seed, FormatAssignment(RunRebalance(assignor, reversed))));
            Assert.Equal(
                (seed, FormatAssignment(assignment)),
                (seed, FormatAssignment(assignor.Assign(group.MembersAfter(assignor, assignment), group.Topics))));
        }
    }

    [Theory]
    [InlineData("same")]
    [InlineData("random")]
    [InlineData("chain")]
    public void A_thousand_members_share_50000_partitions_evenly_and_a_join_moves_the_minimum(
        string subscriptions)
    {
        var assignor = Assignor.CooperativeSticky;
        var random = new Random(1);
        var topics = Enumerable.Range(0, 1000).ToDictionary(topic => $"t{topic}", _ => new AssignableTopic(50));
        string[] names = [.. topics.Keys];
        var group = new Group(
            [.. Enumerable.Range(0, 1000).Select(member => new MemberSubscription($"m{member}", subscriptions switch
            {
                "same" => names,
                "random" => [names[member], .. random.GetItems(names, 30)],
                _ => [names[member], names[(member + 1) % names.Length]],
            }))],
            topics);
        var first = RunRebalance(assignor, group);
        Assert.All(first.Values, partitions => Assert.Equal(50, partitions.Count));

        var grown = new Group([.. group.MembersAfter(assignor, first), new("new", names)], topics);
        var second = RunRebalance(assignor, grown);
        Assert.All(second.Values, partitions => Assert.InRange(partitions.Count, 49, 50));
        Assert.Equal(49, second.Sum(member => member.Value.Count(partition => grown.OwnerOf(partition) != member.Key)));
    }

    [Fact]
    public void Each_topic_stays_evenly_spread_after_a_member_joins()
    {
        var topics = new Dictionary<string, AssignableTopic> { ["busy"] = new(12), ["quiet"] = new(12) };
        var group = new Group([new("a", [.. topics.Keys]), new("b", [.. topics.Keys])], topics);
        var grown = new Group(
            [.. group.MembersAfter(Assignor.Sticky, RunRebalance(Assignor.Sticky, group)), new("c", [.. topics.Keys])],
            topics);
        Assert.All(
            RunRebalance(Assignor.Sticky, grown).Values,
            partitions => Assert.Equal(4, partitions.Count(partition => partition.Topic == "busy")));
    }

    [Fact]
    public void The_generation_of_an_old_subscription_is_read_from_the_user_data_of_Java_and_of_librdkafka()
    {
        TopicPartition[] owned = [new("t", 0)];
        var java = new MemberSubscription("java", ["t"])
        {
            Owned = owned,
            UserData = Assignor.CooperativeSticky.UserData(owned, 5),
        };
        foreach (var (generation, winner) in new[] { (4, "java"), (6, "librdkafka") })
        {
            var librdkafka =
                java with { MemberId = "librdkafka", UserData = Assignor.Sticky.UserData(owned, generation) };
            var assignment = Assignor.CooperativeSticky.Assign(
                [java, librdkafka], new Dictionary<string, AssignableTopic> { ["t"] = new(1) });
            Assert.Equal(owned, assignment[winner]);
        }
    }

    /// <summary>
    /// Runs a rebalance, in two rounds if it is cooperative, and checks that every partition ends at exactly one
    /// subscriber.
    /// </summary>
    private static Dictionary<string, List<TopicPartition>> RunRebalance(Assignor assignor, Group group)
    {
        var assignment = assignor.Assign(group.Members, group.Topics);
        if (assignor.IsCooperative)
        {
            var first = assignment;
            Assert.DoesNotContain(
                first,
                member => member.Value.Exists(
                    partition => group.IsClaimed(partition) && group.OwnerOf(partition) != member.Key));
            assignment = assignor.Assign(group.MembersAfter(assignor, first), group.Topics);
            Assert.DoesNotContain(first, member => member.Value.Except(assignment[member.Key]).Any());
        }

        var assigned = assignment.Values.SelectMany(partitions => partitions).ToList();
        Assert.Equal(group.Partitions.Count, assigned.Count);
        Assert.Empty(group.Partitions.Except(assigned));
        foreach (var members in group.Members.GroupBy(member => member.Topics))
        {
            Assert.Empty(
                members.SelectMany(member => assignment[member.MemberId])
                    .Select(partition => partition.Topic)
                    .Except(members.Key));
        }

        return assignment;
    }

    /// <summary>
    /// Creates members whose claims (reported owned partitions) overlap, come from different generations, and include
    /// deleted or unsubscribed partitions.
    /// </summary>
    private static Group RandomGroup(Assignor assignor, Random random, int maxMembers, int maxTopics, int maxPartitions)
    {
        var hasRacks = random.Next(2) == 0;
        var isUniform = random.Next(3) == 0;
        var topics = Enumerable.Range(0, random.Next(maxTopics) + 1)
            .ToDictionary(topic => $"t{topic}", _ => RandomTopic());
        List<string> names = [.. topics.Keys, "deleted"];
        var count = random.Next(maxMembers) + 1;
        return new Group([.. Enumerable.Range(0, count).Select(RandomMember)], topics);

        AssignableTopic RandomTopic()
        {
            var racks = Enumerable.Range(0, random.Next(maxPartitions + 1))
                .Select(_ => random.GetItems(["a", "b", "c"], random.Next(3)).ToHashSet()).ToList();
            return new AssignableTopic(racks.Count) { Racks = hasRacks ? racks : null };
        }

        MemberSubscription RandomMember(int number)
        {
            var claimed = names.SelectMany(
                _ => Enumerable.Range(0, maxPartitions), (topic, partition) => new TopicPartition(topic, partition))
                .Where(_ => assignor != Assignor.Range && random.Next(count) == 0).ToList();
            var member = new MemberSubscription($"m{number}", [.. names.Where(_ => isUniform || random.Next(2) == 0)]);
            return WithOwnedPartitions(
                assignor, member with { Rack = Racks[random.Next(Racks.Length)] }, claimed, random.Next(3));
        }
    }

    private static MemberSubscription WithOwnedPartitions(
        Assignor assignor, MemberSubscription member, List<TopicPartition> partitions, int generation) =>
        member with
        {
            Owned = partitions,
            Generation = generation,
            UserData = assignor.UserData(partitions, generation),
        };

    private static string FormatAssignment(Dictionary<string, List<TopicPartition>> assignment) =>
        string.Join('\n', assignment.OrderBy(member => member.Key, StringComparer.Ordinal).Select(
            member => $"{member.Key}: {string.Join(' ', member.Value.Select(partition => $"{partition}").Order(StringComparer.Ordinal))}"));

    /// <summary>A reference model of a group that computes the cost of an assignment from the definitions.</summary>
    private sealed class Group(List<MemberSubscription> members, Dictionary<string, AssignableTopic> topics)
    {
        /// <summary>
        /// For each claimed partition, the only member with the latest claim; null if there are several.
        /// </summary>
        private readonly Dictionary<TopicPartition, (int Generation, string? Member)> _owners = FindOwners(members);

        private HashSet<string>? _racks;

        public List<MemberSubscription> Members => members;

        public Dictionary<string, AssignableTopic> Topics => topics;

        public List<TopicPartition> Partitions { get; } =
        [
            .. members.Select(member => member.Topics).Distinct().SelectMany(names => names).Intersect(topics.Keys)
                .SelectMany(
                    topic => Enumerable.Range(0, topics[topic].Partitions),
                    (topic, partition) => new TopicPartition(topic, partition)),
        ];

        public bool IsClaimed(TopicPartition partition) => _owners.ContainsKey(partition);

        public string? OwnerOf(TopicPartition partition) => _owners.GetValueOrDefault(partition).Member;

        public List<MemberSubscription> MembersAfter(
            Assignor assignor, Dictionary<string, List<TopicPartition>> assignment) =>
            members.ConvertAll(
                member => WithOwnedPartitions(assignor, member, assignment[member.MemberId], generation: 100));

        /// <summary>Splits the topics into sets that have the same partition count and the same subscribers.</summary>
        public IEnumerable<Group> CoPartitioned() => topics.GroupBy(
            topic => (topic.Value.Partitions, string.Join(' ', SubscribersOf(topic.Key))),
            (_, alike) => new Group(members, alike.ToDictionary()));

        /// <summary>
        /// Imbalance is the sum of the members' squared partition counts, which is smallest for the most even
        /// assignment. Topics outside this group are ignored.
        /// </summary>
        public (int Imbalance, int RemoteReads, int Moves) CostOf(Dictionary<string, List<TopicPartition>> assignment)
        {
            _racks ??= [.. Partitions.SelectMany(RacksOf)];
            var imbalance = 0;
            var remoteReads = 0;
            var moves = 0;
            foreach (var member in members)
            {
                var partitions = assignment[member.MemberId].FindAll(partition => topics.ContainsKey(partition.Topic));
                imbalance += partitions.Count * partitions.Count;
                moves += partitions.Count(partition => OwnerOf(partition) is { } owner && owner != member.MemberId);
                if (member.Rack is { } rack && _racks.Contains(rack))
                {
                    remoteReads += partitions.Select(RacksOf)
                        .Count(replicas => replicas.Any() && !replicas.Contains(rack));
                }
            }

            return (imbalance, remoteReads, moves);
        }

        /// <param name="units">The partitions of a unit go to one member.</param>
        public IEnumerable<Dictionary<string, List<TopicPartition>>> AllAssignments(List<TopicPartition[]> units)
        {
            if (units.Count == 0)
            {
                return [members.ToDictionary(member => member.MemberId, _ => new List<TopicPartition>())];
            }

            return
                from rest in AllAssignments(units[1..])
                from member in SubscribersOf(units[0][0].Topic)
                select new Dictionary<string, List<TopicPartition>>(rest) { [member] = [.. rest[member], .. units[0]] };
        }

        private static Dictionary<TopicPartition, (int Generation, string? Member)> FindOwners(
            List<MemberSubscription> members)
        {
            var owners = new Dictionary<TopicPartition, (int Generation, string? Member)>();
            foreach (var member in members.OrderBy(member => member.Generation))
            {
                foreach (var partition in member.Owned)
                {
                    var isDisputed = owners.TryGetValue(partition, out var rival)
                        && rival.Generation == member.Generation;
                    owners[partition] = (member.Generation, isDisputed ? null : member.MemberId);
                }
            }

            return owners;
        }

        private IEnumerable<string> SubscribersOf(string topic) =>
            members.Where(member => member.Topics.Contains(topic)).Select(member => member.MemberId);

        private IEnumerable<string> RacksOf(TopicPartition partition) =>
            topics[partition.Topic].Racks?[partition.Partition] ?? Enumerable.Empty<string>();
    }
}
