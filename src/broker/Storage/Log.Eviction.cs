namespace Milena.Storage;

public sealed partial class Log
{
    // Each time its newest records are written out, which takes a disk a moment; what is not evicted then is tried again with the next steps.
    private const int EvictionSteps = 4;
    private const long EvictionStep = 8 << 20;

    private long _appendedSinceEviction;
    private volatile bool _readSinceEviction;
    private volatile bool _evicting;

    /// <summary>
    /// Has the system write out what a replica that only follows appends, and keep no more than the newest <see cref="LogEnvironment.CachedBytes"/> of it in its page
    /// cache. Call it after each append; it waits for no disk.
    /// </summary>
    /// <remarks>Records stay where somebody has read from this replica of late, and where the topic is compacted, since those are read as a whole by whoever leads next.</remarks>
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

    /// <param name="from">Bytes from the log's end back to the newest one that goes.</param>
    /// <param name="to">And to the oldest one.</param>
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
