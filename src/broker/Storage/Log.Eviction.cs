namespace Milena.Storage;

public sealed partial class Log
{
    // Each eviction covers this many steps. The system needs time to write the newest bytes to disk and cannot evict them before, so the following
    // evictions try the same range again.
    private const int EvictionSteps = 4;
    private const long EvictionStep = 8 << 20;

    private long _appendedSinceEviction;
    private volatile bool _readSinceEviction;
    private volatile bool _evicting;

    /// <summary>
    /// For a follower: asks the operating system to write appended bytes to disk, and to keep only the newest
    /// <see cref="LogEnvironment.CachedBytes"/> in the page cache. Call it after each append; it does not wait for the disk.
    /// </summary>
    /// <remarks>
    /// Records stay cached if this replica was read recently, or if the topic is compacted, because the next leader reads such a log completely.
    /// </remarks>
    /// <param name="appended">Bytes appended since the last call.</param>
    public void EvictFollowed(int appended)
    {
        var cached = _environment.CachedBytes;
        if (cached < 0 || _settings.CleanupPolicy.HasFlag(CleanupPolicies.Compact)) return;
        _appendedSinceEviction += appended;
        if (_appendedSinceEviction < EvictionStep || _evicting) return;
        _appendedSinceEviction = 0;
        if (_readSinceEviction)
        {
            _readSinceEviction = false;
            return;
        }
        _evicting = true;
        _environment.Aside(() => Evict(cached, cached + (EvictionSteps * EvictionStep)));
    }

    /// <param name="from">The distance in bytes from the log's end to the newest byte to evict.</param>
    /// <param name="to">The distance in bytes from the log's end to the oldest byte to evict.</param>
    private void Evict(long from, long to)
    {
        try
        {
            var segments = Segments;
            long behind = 0;
            for (var i = segments.Length - 1; i >= 0 && behind < to; i--)
            {
                if (!segments[i].TryAcquire()) return;
                try
                {
                    var size = segments[i].Size;
                    segments[i].Evict(Math.Max(0, size - (to - behind)), size - Math.Max(0, from - behind));
                    behind += size;
                }
                finally
                {
                    Release(segments[i]);
                }
            }
        }
        catch (Exception error) when (error.IsDiskError())
        {
            Fail(error);
        }
        finally
        {
            _evicting = false;
        }
    }
}
