namespace Milena.Metadata.Snapshots;

/// <summary>
/// Decides when a snapshot is due: the log has grown enough since the last one, or it has grown at all and the interval
/// has passed.
/// </summary>
/// <param name="maxBytes">The setting <c>metadata.log.max.record.bytes.between.snapshots</c>.</param>
/// <param name="maxInterval">The setting <c>metadata.log.max.snapshot.interval.ms</c>; zero disables it.</param>
/// <remarks>
/// The caller supplies the time. After a failure the next attempt is delayed; otherwise every commit would retry the
/// write on a full disk.
/// </remarks>
public sealed class SnapshotSchedule(long maxBytes, TimeSpan maxInterval, DateTimeOffset start)
{
    public static readonly TimeSpan RetryAfter = TimeSpan.FromMinutes(1);

    private DateTimeOffset _lastSnapshotAt = start;
    private DateTimeOffset _notBefore = start;

    /// <param name="bytesSinceSnapshot">Bytes of committed records that the newest snapshot does not contain.</param>
    public bool IsDue(DateTimeOffset now, long bytesSinceSnapshot)
    {
        if (now < _notBefore || bytesSinceSnapshot <= 0)
        {
            return false;
        }

        var hasIntervalPassed = maxInterval > TimeSpan.Zero && now - _lastSnapshotAt >= maxInterval;
        return bytesSinceSnapshot >= maxBytes || hasIntervalPassed;
    }

    public void Written(DateTimeOffset now) => _lastSnapshotAt = _notBefore = now;

    public void Failed(DateTimeOffset now) => _notBefore = now + RetryAfter;
}
