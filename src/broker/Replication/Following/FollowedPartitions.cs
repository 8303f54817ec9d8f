namespace Milena.Replication;

/// <summary>
/// The partitions of one fetcher, and which of them have changed since the last request, are paused, or are held back
/// by a throttle.
/// </summary>
/// <remarks>
/// Thread-safe: replicas are added and removed while the fetcher works. A round is one fetch request and its response.
/// Its cost depends on how many partitions changed, not on the total number.
/// </remarks>
internal sealed class FollowedPartitions(TimeProvider time, ReplicationThrottle throttle)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<FollowedKey, FollowedPartition> _partitions = [];
    private readonly HashSet<FollowedKey> _changed = [];
    private readonly HashSet<FollowedKey> _removedFromSession = [];
    private readonly HashSet<FollowedKey> _paused = [];
    private readonly HashSet<FollowedKey> _lagging = [];

    // The paused partitions by the end of their pause. An entry stays when its partition is removed or added again.
    private readonly PriorityQueue<FollowedPartition, long> _pauseDeadlines = new();

    // Lagging partitions that the throttle keeps out of the fetch. None of them is also in _paused.
    private readonly HashSet<FollowedKey> _heldBack = [];
    private TaskCompletionSource _wakeFetcher = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public void Add(FollowedPartition followed)
    {
        lock (_gate)
        {
            _partitions[followed.Key] = followed;
            ClearPauseAndThrottle(followed.Key);
            if (followed.IsBehind)
            {
                _lagging.Add(followed.Key);
            }

            MarkChanged(followed.Key);
            _wakeFetcher.TrySetResult();
        }
    }

    /// <returns>True when no partition is left.</returns>
    public bool Remove(Replica replica)
    {
        var key = FollowedKey.Of(replica);
        lock (_gate)
        {
            if (_partitions.TryGetValue(key, out var followed) && ReferenceEquals(followed.Replica, replica))
            {
                _partitions.Remove(key);
                ClearPauseAndThrottle(key);
                MarkRemovedFromSession(key);
            }

            return _partitions.Count == 0;
        }
    }

    /// <summary>
    /// Sends the partition's new position with the next request. Does nothing if the partition was removed or added
    /// again meanwhile.
    /// </summary>
    public void ContinueFetching(FollowedPartition followed)
    {
        lock (_gate)
        {
            if (IsStillFollowed(followed))
            {
                MarkChanged(followed.Key);
            }
        }
    }

    public bool AreAllInIsr()
    {
        lock (_gate)
        {
            return _partitions.Values.All(followed => followed.Replica.FollowsInIsr);
        }
    }

    /// <summary>Names the partition in the next request, although its position is unchanged.</summary>
    public void IncludeInNextRequest(Replica replica)
    {
        var key = FollowedKey.Of(replica);
        lock (_gate)
        {
            if (_partitions.ContainsKey(key) && IsFetchable(key))
            {
                MarkChanged(key);
                _wakeFetcher.TrySetResult();
            }
        }
    }

    /// <summary>Notes the leader's high watermark, which decides whether the partition is behind.</summary>
    public void SetHighWatermark(FollowedPartition followed, long highWatermark)
    {
        var isBehind = followed.Position.Offset < highWatermark;
        if (followed.IsBehind == isBehind)
        {
            return;
        }

        lock (_gate)
        {
            followed.IsBehind = isBehind;
            if (!IsStillFollowed(followed))
            {
                return;
            }

            if (isBehind)
            {
                _lagging.Add(followed.Key);
            }
            else
            {
                _lagging.Remove(followed.Key);
            }
        }
    }

    /// <summary>
    /// Releases all partitions that the throttle holds back. The next round may hold them back again.
    /// </summary>
    public void ReleaseThrottled()
    {
        lock (_gate)
        {
            ResumeHeldBackPartitions();
            _wakeFetcher.TrySetResult();
        }
    }

    /// <summary>Leaves the partition out of the fetches until its pause ends.</summary>
    public void Pause(FollowedPartition followed)
    {
        lock (_gate)
        {
            if (IsStillFollowed(followed))
            {
                _paused.Add(followed.Key);
                _pauseDeadlines.Enqueue(followed, followed.DueAt);
                MarkRemovedFromSession(followed.Key);
            }
        }
    }

    /// <summary>
    /// Ends the pause of a partition that <see cref="PrepareNextRound"/> left out until its log is flushed.
    /// </summary>
    public void ResumeAfterFlush(FollowedPartition followed)
    {
        lock (_gate)
        {
            if (IsStillFollowed(followed) && _paused.Remove(followed.Key))
            {
                MarkChanged(followed.Key);
                _wakeFetcher.TrySetResult();
            }
        }
    }

    /// <summary>Collects the content of the next request.</summary>
    /// <param name="all">Whether the request must name all partitions.</param>
    public FetcherRound PrepareNextRound(bool all)
    {
        lock (_gate)
        {
            if (_wakeFetcher.Task.IsCompleted)
            {
                _wakeFetcher = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            }

            var untilDue = ResumeDuePartitions();
            var untilAllowed = ApplyThrottle();
            var untilNext = untilDue < untilAllowed ? untilDue : untilAllowed;
            IEnumerable<FollowedKey> candidates = all ? _partitions.Keys : _changed;
            var unflushed = PauseUnflushed(candidates);
            if (_partitions.Count == _paused.Count + _heldBack.Count)
            {
                // No request is sent, so the changes are kept for a later one.
                return new FetcherRound([], [], IsIdle: true, _wakeFetcher.Task, untilNext, unflushed);
            }

            var requestedKeys = all ? _partitions.Keys.Where(IsFetchable) : _changed;
            var requested = requestedKeys.Select(key => _partitions[key]);
            var round = new FetcherRound(
                [.. requested], [.. _removedFromSession], IsIdle: false, _wakeFetcher.Task, untilNext, unflushed);
            _changed.Clear();
            _removedFromSession.Clear();
            return round;
        }
    }

    /// <summary>
    /// Pauses the partitions whose logs must be flushed. They cannot be fetched yet, because a fetch acknowledges all
    /// records below its offset.
    /// </summary>
    private IReadOnlyList<FollowedPartition> PauseUnflushed(IEnumerable<FollowedKey> candidates)
    {
        var unflushed = candidates
            .Where(key => _partitions[key].Replica.Log.MustFlush && IsFetchable(key))
            .Select(key => _partitions[key])
            .ToList();
        foreach (var followed in unflushed)
        {
            followed.DueAt = FollowedPartition.WhenFlushed;
            _paused.Add(followed.Key);
            MarkRemovedFromSession(followed.Key);
        }

        return unflushed;
    }

    /// <returns>The time until the next paused partition is due; <c>TimeSpan.MaxValue</c> if none is paused.</returns>
    private TimeSpan ResumeDuePartitions()
    {
        while (_pauseDeadlines.TryPeek(out var followed, out var dueAt))
        {
            if (IsStillFollowed(followed) && followed.DueAt == dueAt && _paused.Contains(followed.Key))
            {
                var now = time.GetTimestamp();
                if (dueAt > now)
                {
                    return time.GetElapsedTime(now, dueAt);
                }

                _paused.Remove(followed.Key);
                MarkChanged(followed.Key);
            }

            _pauseDeadlines.Dequeue();
        }

        return TimeSpan.MaxValue;
    }

    /// <summary>
    /// Holds back all throttled partitions that are behind while the quota is exceeded, and releases them otherwise.
    /// </summary>
    /// <returns>The time until they may be fetched again; <c>TimeSpan.MaxValue</c> if none is held back.</returns>
    private TimeSpan ApplyThrottle()
    {
        if (_lagging.Count + _heldBack.Count == 0)
        {
            return TimeSpan.MaxValue;
        }

        var pause = throttle.Quota.Pause;
        if (pause == TimeSpan.Zero)
        {
            ResumeHeldBackPartitions();
            return TimeSpan.MaxValue;
        }

        var throttledKeys = _lagging
            .Where(key => !_paused.Contains(key) && throttle.IsThrottled(_partitions[key].Replica.TopicPartition))
            .ToList();
        foreach (var key in throttledKeys)
        {
            _lagging.Remove(key);
            _heldBack.Add(key);
            MarkRemovedFromSession(key);
        }

        return _heldBack.Count > 0 ? pause : TimeSpan.MaxValue;
    }

    private void ResumeHeldBackPartitions()
    {
        // Least recently served first: the leader serves partitions in the order of the request, and may reach the
        // quota before the last one.
        foreach (var key in _heldBack.OrderBy(key => _partitions[key].ServedAt))
        {
            _lagging.Add(key);
            MarkChanged(key);
        }

        _heldBack.Clear();
    }

    private void ClearPauseAndThrottle(FollowedKey key)
    {
        _paused.Remove(key);
        _lagging.Remove(key);
        _heldBack.Remove(key);
    }

    private bool IsFetchable(FollowedKey key) => !_paused.Contains(key) && !_heldBack.Contains(key);

    private bool IsStillFollowed(FollowedPartition followed) =>
        _partitions.TryGetValue(followed.Key, out var current) && ReferenceEquals(current, followed);

    private void MarkChanged(FollowedKey key)
    {
        _changed.Add(key);
        _removedFromSession.Remove(key);
    }

    private void MarkRemovedFromSession(FollowedKey key)
    {
        _changed.Remove(key);
        _removedFromSession.Add(key);
    }
}

/// <summary>The content of a fetcher's next request, and when the fetcher must wake up.</summary>
/// <param name="Changed">The partitions that the request must name.</param>
/// <param name="Gone">The partitions that the leader must remove from the session.</param>
/// <param name="IsIdle">There is nothing to fetch: all partitions are paused or held back.</param>
/// <param name="Added">
/// Completes when the leader must learn something at once: a partition was added or must be named, or the throttle has
/// changed.
/// </param>
/// <param name="UntilNext">
/// The time until a paused or held-back partition is due; <c>TimeSpan.MaxValue</c> if there is none.
/// </param>
/// <param name="Unflushed">The partitions that are paused from this round on, until their logs are flushed.</param>
internal readonly record struct FetcherRound(
    IReadOnlyList<FollowedPartition> Changed,
    IReadOnlyList<FollowedKey> Gone,
    bool IsIdle,
    Task Added,
    TimeSpan UntilNext,
    IReadOnlyList<FollowedPartition> Unflushed);
