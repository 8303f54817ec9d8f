using System.Collections.Concurrent;

namespace Milena.Replication;

/// <summary>Tracks which followers have a disk that makes every producer wait. Thread-safe.</summary>
/// <remarks>
/// A follower reports its own sync time, because a distant follower is late too, and must stay in sync.
/// </remarks>
/// <param name="ownSyncTime">This broker's <see cref="SyncTimer.Quickest"/>.</param>
internal sealed class SlowFollowers(Func<TimeSpan> ownSyncTime)
{
    private const int MinFactor = 4;

    /// <summary>A healthy spinning disk is quicker.</summary>
    private static readonly TimeSpan MinSyncTime = TimeSpan.FromMilliseconds(50);

    private readonly ConcurrentDictionary<int, bool> _slow = new();

    public bool Any => !_slow.IsEmpty;

    public bool IsSlow(int brokerId) => _slow.ContainsKey(brokerId);

    public void RecordSyncTime(int brokerId, TimeSpan syncTime)
    {
        if (syncTime >= MinSyncTime && syncTime >= ownSyncTime() * MinFactor)
        {
            _slow[brokerId] = true;
        }
        else if (IsSlow(brokerId))
        {
            _slow.TryRemove(brokerId, out _);
        }
    }
}
