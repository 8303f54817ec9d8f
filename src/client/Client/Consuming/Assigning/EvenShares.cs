using Milena.Model;

namespace Milena.Client;

/// <summary>The sticky assignment for members with identical subscriptions. Their partition counts differ by at most one.</summary>
internal sealed class EvenShares
{
    private readonly PreviousShares _before;
    private readonly IReadOnlyDictionary<string, AssignableTopic> _topics;
    private readonly Dictionary<string, List<TopicPartition>> _shares;
    private readonly Dictionary<TopicPartition, string> _givenUp = [];
    private readonly HashSet<TopicPartition> _kept = [];
    private readonly HashSet<TopicPartition> _moving = [];

    // Each member gets _smaller partitions, and _leftOver members get one more.
    private readonly int _smaller;
    private readonly int _leftOver;
    private int _larger;

    /// <summary>
    /// _hungry members have fewer than _smaller partitions. _content members have exactly that many, and some of them get one more.
    /// </summary>
    private List<string> _hungry = [];
    private List<string> _content = [];

    public EvenShares(PreviousShares before, IReadOnlyDictionary<string, AssignableTopic> topics)
    {
        (_before, _topics) = (before, topics);
        _shares = before.Members.ToDictionary(member => member.MemberId, _ => new List<TopicPartition>());
        (_smaller, _leftOver) = Math.DivRem(topics.Values.Sum(topic => topic.Partitions), before.Members.Count);
    }

    /// <summary>Partitions that were given to one member while another still reads them.</summary>
    public IReadOnlySet<TopicPartition> Moving => _moving;

    public Dictionary<string, List<TopicPartition>> Share()
    {
        foreach (var member in _before.Members)
        {
            Keep(member.MemberId);
        }

        _hungry = [.. _hungry.Order(StringComparer.Ordinal)];
        _content = [.. _content.Order(StringComparer.Ordinal)];
        GiveTheRest();
        return _shares;
    }

    private void Keep(string member)
    {
        var owned = _before.Owned[member].Where(partition => !_before.Contested.Contains(partition))
            .OrderBy(partition => partition.Partition).ThenBy(partition => partition.Topic, StringComparer.Ordinal).ToList();
        var larger = _smaller + (_leftOver > 0 ? 1 : 0);
        var kept = owned.Count;
        if (owned.Count < _smaller)
        {
            _hungry.Add(member);
        }
        else if (owned.Count >= larger && _larger < _leftOver)
        {
            kept = larger;
            if (++_larger == _leftOver)
            {
                _content.Clear();
            }
        }
        else
        {
            kept = _smaller;
            if (_larger < _leftOver)
            {
                _content.Add(member);
            }
        }

        _shares[member].AddRange(owned.Take(kept));
        _kept.UnionWith(owned.Take(kept));
        foreach (var partition in owned.Skip(kept))
        {
            _givenUp[partition] = member;
        }
    }

    private void GiveTheRest()
    {
        var next = 0;
        foreach (var partition in _topics.OrderBy(topic => topic.Key, StringComparer.Ordinal)
            .SelectMany(topic => Enumerable.Range(0, topic.Value.Partitions).Select(partition => new TopicPartition(topic.Key, partition)))
            .Where(partition => !_kept.Contains(partition)))
        {
            if (_hungry.Count == 0)
            {
                Give(partition, _content[0]);
                _content.RemoveAt(0);
                continue;
            }

            next = next < _hungry.Count ? next : 0;
            var member = _hungry[next];
            Give(partition, member);
            if (_shares[member].Count == _smaller)
            {
                _hungry.RemoveAt(next);
                _content.Add(member);
            }
            else
            {
                next++;
            }
        }
    }

    private void Give(TopicPartition partition, string member)
    {
        _shares[member].Add(partition);
        if ((_givenUp.TryGetValue(partition, out var before) && before != member) || _before.Contested.Contains(partition))
        {
            _moving.Add(partition);
        }
    }
}
