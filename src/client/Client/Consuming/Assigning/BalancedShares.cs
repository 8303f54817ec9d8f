using Milena.Model;

namespace Milena.Client;

/// <summary>
/// The sticky assignment for members with different subscriptions. Moves partitions one by one to less loaded members, as far as
/// the subscriptions allow.
/// </summary>
internal sealed class BalancedShares
{
    private readonly PreviousShares _before;
    private readonly IReadOnlyDictionary<string, AssignableTopic> _topics;
    private readonly Dictionary<string, HashSet<string>> _topicsOf;
    private readonly Dictionary<string, int> _readers;
    private readonly Dictionary<TopicPartition, string> _owners = [];
    private readonly Moves _moves = new();
    private Dictionary<string, List<TopicPartition>> _shares;

    /// <summary>The members that may gain or lose partitions, ordered by ascending partition count.</summary>
    private readonly SortedSet<string> _byLoad;

    public BalancedShares(PreviousShares before, IReadOnlyDictionary<string, AssignableTopic> topics)
    {
        (_before, _topics, _shares) = (before, topics, before.Owned);
        _topicsOf = before.Members.ToDictionary(member => member.MemberId, member => member.Topics.Where(topics.ContainsKey).ToHashSet());
        _readers = topics.Keys.ToDictionary(topic => topic, topic => _topicsOf.Values.Count(read => read.Contains(topic)));
        _byLoad = new SortedSet<string>(Comparer<string>.Create((one, other) =>
            _shares[one].Count.CompareTo(_shares[other].Count) is var difference and not 0 ? difference : string.CompareOrdinal(one, other)));
    }

    public Dictionary<string, List<TopicPartition>> Share()
    {
        var mustGiveUp = Keep();
        _byLoad.UnionWith(_shares.Keys);
        // Topics with few readers first: their partitions have the least choice.
        var all = _topics.OrderBy(topic => _readers[topic.Key]).ThenBy(topic => topic.Key, StringComparer.Ordinal)
            .SelectMany(topic => Enumerable.Range(0, topic.Value.Partitions).Select(partition => new TopicPartition(topic.Key, partition))).ToList();
        var free = all.Where(partition => !_owners.ContainsKey(partition)).ToList();
        var isFirst = _shares[_byLoad.Max!].Count == 0;
        free.ForEach(Give);

        all.RemoveAll(partition => _readers[partition.Topic] < 2);
        free.RemoveAll(partition => _readers[partition.Topic] < 2);
        var settled = _shares.Where(share => IsSettled(share.Key)).ToList();
        foreach (var (member, _) in settled)
        {
            _byLoad.Remove(member);
            _shares.Remove(member);
        }

        var unmoved = _shares.ToDictionary(share => share.Key, share => share.Value.ToList());
        if (!mustGiveUp)
        {
            Balance(free);
        }

        if (Balance(all) && !isFirst && Unevenness(_shares) >= Unevenness(unmoved))
        {
            _shares = unmoved;
        }

        settled.ForEach(share => _shares[share.Key] = share.Value);
        return _shares;
    }

    /// <returns>Whether a member lost a partition because it no longer subscribes to the topic.</returns>
    private bool Keep()
    {
        var mustGiveUp = false;
        foreach (var (member, share) in _shares)
        {
            mustGiveUp |= share.RemoveAll(partition => !_topicsOf[member].Contains(partition.Topic)) > 0;
            share.ForEach(partition => _owners[partition] = member);
        }

        return mustGiveUp;
    }

    private void Give(TopicPartition partition)
    {
        if (_byLoad.FirstOrDefault(member => _topicsOf[member].Contains(partition.Topic)) is { } taker)
        {
            _byLoad.Remove(taker);
            _shares[taker].Add(partition);
            _owners[partition] = taker;
            _byLoad.Add(taker);
        }
    }

    /// <summary>Whether a member has all partitions of its topics, and no other member subscribes to any of them.</summary>
    private bool IsSettled(string member) =>
        _shares[member].Count >= _topicsOf[member].Sum(topic => _topics[topic].Partitions)
            && _shares[member].TrueForAll(partition => _readers[partition.Topic] < 2);

    /// <returns>Whether anything moved.</returns>
    private bool Balance(List<TopicPartition> movable)
    {
        var (hasMoved, isMoving) = (false, true);
        while (isMoving)
        {
            isMoving = false;
            foreach (var partition in movable)
            {
                if (IsBalanced())
                {
                    break;
                }

                var owner = _owners[partition];
                // Prefer the partition's previous owner, if it still subscribes to the topic.
                var taker = _before.Older.TryGetValue(partition, out var before) && _topicsOf[before].Contains(partition.Topic)
                    && _shares.TryGetValue(before, out var share) && _shares[owner].Count > share.Count + 1
                    ? before
                    : _topicsOf.Any(member => member.Value.Contains(partition.Topic) && _shares[owner].Count > _shares[member.Key].Count + 1)
                        ? _byLoad.First(member => _topicsOf[member].Contains(partition.Topic))
                        : null;
                if (taker is not null)
                {
                    Move(_moves.Better(partition, owner, taker), taker);
                    (hasMoved, isMoving) = (true, true);
                }
            }
        }

        return hasMoved;
    }

    private bool IsBalanced()
    {
        if (_shares[_byLoad.Min!].Count >= _shares[_byLoad.Max!].Count - 1)
        {
            return true;
        }

        var heaviest = new Dictionary<string, int>();
        foreach (var share in _shares.Values)
        {
            foreach (var partition in share)
            {
                heaviest[partition.Topic] = Math.Max(heaviest.GetValueOrDefault(partition.Topic), share.Count);
            }
        }

        return _byLoad.All(member => _topicsOf[member].All(topic => _shares[member].Count + 1 >= heaviest.GetValueOrDefault(topic)));
    }

    private void Move(TopicPartition partition, string taker)
    {
        var owner = _owners[partition];
        _byLoad.Remove(owner);
        _byLoad.Remove(taker);
        _moves.Note(partition, owner, taker);
        _shares[owner].Remove(partition);
        _shares[taker].Add(partition);
        _owners[partition] = taker;
        _byLoad.Add(taker);
        _byLoad.Add(owner);
    }

    /// <summary>The differences between the sizes of all pairs of shares, summed up.</summary>
    private static long Unevenness(Dictionary<string, List<TopicPartition>> shares) =>
        shares.Values.Select(share => share.Count).Order().Select((size, index) => (long)size * ((2 * index) - shares.Count + 1)).Sum();

    /// <summary>
    /// Tracks the moves, to keep two members from swapping partitions of the same topic. A swap costs two moves and does not improve the balance.
    /// </summary>
    private sealed class Moves
    {
        private readonly Dictionary<TopicPartition, (string From, string To)> _moves = [];
        private readonly Dictionary<(string Topic, string From, string To), (List<TopicPartition> Partitions, int Most)> _byWay = [];

        /// <returns>
        /// A partition of the same topic whose earlier move can be undone instead, if there is one; otherwise <paramref name="partition"/>.
        /// </returns>
        public TopicPartition Better(TopicPartition partition, string owner, string taker)
        {
            var from = _moves.TryGetValue(partition, out var move) ? move.From : owner;
            return _byWay.TryGetValue((partition.Topic, taker, from), out var back)
                ? JavaOrder.Of(back.Partitions, JavaOrder.HashOf, back.Most).First()
                : partition;
        }

        public void Note(TopicPartition partition, string owner, string taker)
        {
            var from = owner;
            if (_moves.Remove(partition, out var before))
            {
                var way = (partition.Topic, before.From, before.To);
                _byWay[way].Partitions.Remove(partition);
                if (_byWay[way].Partitions.Count == 0)
                {
                    _byWay.Remove(way);
                }

                if (before.From == taker)
                {
                    return;
                }

                from = before.From;
            }

            _moves[partition] = (from, taker);
            var (partitions, most) = _byWay.GetValueOrDefault((partition.Topic, from, taker), ([], 0));
            partitions.Add(partition);
            _byWay[(partition.Topic, from, taker)] = (partitions, Math.Max(most, partitions.Count));
        }
    }
}
