namespace Milena.Storage;

/// <summary>
/// Drops the older bytes of a follower's log from the page cache: see <see cref="Log.EvictReplicatedBytes"/>.
/// </summary>
internal sealed class PageCacheEvictor(LogFolder folder, LogSegments segments)
{
    // Each eviction covers this many steps. The system needs time to write the newest bytes to disk and cannot evict
    // them before, so the following evictions try the same range again.
    private const int EvictionSteps = 4;
    private const long EvictionStepBytes = 8 << 20;

    private long _appendedSinceEviction;
    private volatile bool _readSinceEviction;
    private volatile bool _evicting;

    public void OnRead()
    {
        // Check before writing, so that readers on many threads do not contend for the field's cache line.
        if (!_readSinceEviction)
        {
            _readSinceEviction = true;
        }
    }

    public void OnAppended(int appended)
    {
        var cachedBytes = folder.Environment.CachedBytes;
        if (cachedBytes < 0 || folder.Settings.CleanupPolicy.HasFlag(CleanupPolicies.Compact))
        {
            return;
        }

        _appendedSinceEviction += appended;
        if (_appendedSinceEviction < EvictionStepBytes || _evicting)
        {
            return;
        }

        _appendedSinceEviction = 0;
        if (_readSinceEviction)
        {
            _readSinceEviction = false;
            return;
        }
        _evicting = true;
        folder.Environment.RunInBackground(
            () => EvictRange(cachedBytes, cachedBytes + (EvictionSteps * EvictionStepBytes)));
    }

    /// <param name="from">The distance in bytes from the log's end to the newest byte to evict.</param>
    /// <param name="to">The distance in bytes from the log's end to the oldest byte to evict.</param>
    private void EvictRange(long from, long to)
    {
        try
        {
            var allSegments = segments.All;
            long distanceFromEnd = 0;
            for (var i = allSegments.Length - 1; i >= 0 && distanceFromEnd < to; i--)
            {
                var segment = allSegments[i];
                if (!segment.TryAcquire())
                {
                    return;
                }

                try
                {
                    var size = segment.Size;
                    var startPosition = Math.Max(0, size - (to - distanceFromEnd));
                    var endPosition = size - Math.Max(0, from - distanceFromEnd);
                    segment.Evict(startPosition, endPosition);
                    distanceFromEnd += size;
                }
                finally
                {
                    segments.Release(segment);
                }
            }
        }
        catch (Exception error) when (error.IsDiskError())
        {
            folder.Fail(error);
        }
        finally
        {
            _evicting = false;
        }
    }
}
