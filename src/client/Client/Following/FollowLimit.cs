using Milena.Model;
using Milena.Platform;

namespace Milena.Client;

/// <summary>The offsets at which a <see cref="TopicFollower{TKey}"/> waits. Thread-safe.</summary>
internal sealed class FollowLimit
{
    private readonly ChangeSignal _changed = new();
    private volatile IReadOnlyDictionary<TopicPartition, long> _ends = new Dictionary<TopicPartition, long>();

    /// <summary>Empty at first, so that nothing is read.</summary>
    public IReadOnlyDictionary<TopicPartition, long> Ends => _ends;

    public Task NextChange() => _changed.Next();

    public void MoveTo(IReadOnlyDictionary<TopicPartition, long> ends)
    {
        _ends = ends;
        _changed.Notify();
    }
}
