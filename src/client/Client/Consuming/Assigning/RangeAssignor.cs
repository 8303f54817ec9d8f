using Milena.Model;

namespace Milena.Client;

/// <remarks>
/// If members and replicas have racks, and not every rack has every partition, members first get partitions in their own rack (KIP-881). Topics with
/// the same subscribers and partition count stay co-partitioned: partition 3 of all of them goes to one member, if necessary in another rack.
/// </remarks>
internal sealed class RangeAssignor : Assignor
{
    public override string Name => "range";

    public override Dictionary<string, List<TopicPartition>> Assign(
        IReadOnlyList<MemberSubscription> members, IReadOnlyDictionary<string, AssignableTopic> topics)
    {
        var shares = members.ToDictionary(member => member.MemberId, _ => new List<TopicPartition>());
        var ordered = InOrder(members).ToList();
        var ranges = topics.Where(topic => topic.Value.Partitions > 0)
            .Select(topic => new TopicRanges(topic.Key, topic.Value, [.. ordered.Where(member => member.Topics.Contains(topic.Key))], shares))
            .Where(topic => topic.Members.Count > 0).ToList();
        if (ranges.Exists(topic => topic.NeedsRacks))
        {
            foreach (var together in ranges.GroupBy(topic => (string.Join('\n', topic.Members.Select(member => member.MemberId)), topic.Count))
                .Select(group => group.ToList()))
            {
                if (together.Count > 1)
                {
                    GiveTogether(together);
                }
                else if (together[0].NeedsRacks)
                {
                    together[0].Give(near: true);
                }
            }
        }

        ranges.ForEach(topic => topic.Give(near: false));
        return shares;
    }

    private static void GiveTogether(List<TopicRanges> topics)
    {
        var waiting = topics[0].Members.ToList();
        for (var partition = 0; partition < topics[0].Count && waiting.Count > 0; partition++)
        {
            if (waiting.Find(member => topics.TrueForAll(topic => topic.IsNear(member, partition) && topic.RoomOf(member) > 0)) is { } taker)
            {
                topics.ForEach(topic => topic.Give(taker, partition));
                if (topics.TrueForAll(topic => topic.RoomOf(taker) == 0))
                {
                    waiting.Remove(taker);
                }
            }
        }
    }

    /// <summary>The state of one topic during the assignment. Members get equal parts, and some get one more partition.</summary>
    private sealed class TopicRanges(
        string topic, AssignableTopic partitions, List<MemberSubscription> members, Dictionary<string, List<TopicPartition>> shares)
    {
        private readonly SortedSet<int> _free = [.. Enumerable.Range(0, partitions.Partitions)];
        private readonly Dictionary<string, int> _given = members.ToDictionary(member => member.MemberId, _ => 0);
        private readonly int _part = members.Count == 0 ? 0 : partitions.Partitions / members.Count;
        private int _extra = members.Count == 0 ? 0 : partitions.Partitions % members.Count;

        public List<MemberSubscription> Members => members;

        public int Count => partitions.Partitions;

        /// <summary>
        /// Whether racks affect the assignment. They do not if no member is in a replica's rack, or if all racks have all partitions.
        /// </summary>
        public bool NeedsRacks { get; } = HasUnevenRacks(partitions.Racks, members);

        public bool IsNear(MemberSubscription member, int partition) =>
            string.IsNullOrEmpty(member.Rack) || (partitions.Racks is { } racks && racks[partition].Contains(member.Rack));

        public int RoomOf(MemberSubscription member) => Math.Max(0, _part + (_extra > 0 ? 1 : 0) - _given[member.MemberId]);

        public void Give(MemberSubscription member, params int[] given)
        {
            shares[member.MemberId].AddRange(given.Select(partition => new TopicPartition(topic, partition)));
            if ((_given[member.MemberId] += given.Length) > _part)
            {
                _extra--;
            }

            _free.ExceptWith(given);
        }

        public void Give(bool near)
        {
            foreach (var member in members)
            {
                if (_free.Where(partition => !near || IsNear(member, partition)).Take(RoomOf(member)).ToArray() is { Length: > 0 } given)
                {
                    Give(member, given);
                }
            }
        }

        private static bool HasUnevenRacks(IReadOnlyList<IReadOnlySet<string>>? racks, List<MemberSubscription> members)
        {
            var all = racks?.SelectMany(partition => partition).ToHashSet() ?? [];
            return members.Exists(member => !string.IsNullOrEmpty(member.Rack) && all.Contains(member.Rack))
                && racks!.Any(partition => !all.SetEquals(partition));
        }
    }
}
