namespace Milena.Storage;

/// <summary>Decides when a log must be flushed. Only the log's writer reports appends; any thread may ask.</summary>
internal sealed class FlushPolicy(LogFolder folder, LogSegments segments, LogOffsets offsets)
{
    /// <summary>The records below this offset belong to transactions, or precede such records.</summary>
    private long _requiredOffset;

    /// <summary>No unflushed record was appended earlier.</summary>
    private long _unflushedSinceMs = folder.Environment.MonotonicMs;

    /// <summary>Whether the newest records may be acknowledged only after a flush.</summary>
    public bool MustFlush
    {
        get
        {
            var flushed = offsets.Flushed;
            var unflushedCount = offsets.End - flushed;
            if (unflushedCount <= 0)
            {
                return false;
            }

            var settings = folder.Settings;
            return settings.SyncsEveryRecord
                || unflushedCount >= settings.FlushMessages
                || flushed < Volatile.Read(ref _requiredOffset)
                || UnflushedAgeMs >= settings.AcceptableLossMs;
        }
    }

    /// <summary>
    /// Whether the log <see cref="MustFlush"/>, <c>flush.ms</c> has passed, or a sealed segment is not durable yet.
    /// </summary>
    public bool IsFullFlushDue =>
        offsets.End > offsets.RecoveryPoint
        && (MustFlush || offsets.RecoveryPoint < segments.Active.BaseOffset || HasFlushIntervalPassed);

    private bool HasFlushIntervalPassed => offsets.End > offsets.Flushed && UnflushedAgeMs >= folder.Settings.FlushMs;

    private long UnflushedAgeMs => folder.Environment.MonotonicMs - Volatile.Read(ref _unflushedSinceMs);

    public void OnAppending()
    {
        if (!folder.Settings.SyncsEveryRecord && offsets.End <= offsets.Flushed)
        {
            Volatile.Write(ref _unflushedSinceMs, folder.Environment.MonotonicMs);
        }
    }

    /// <summary>Exempts the records below the offset from <see cref="LogSettings.AcceptableLossMs"/>.</summary>
    public void RequireFlushUpTo(long offset) => Volatile.Write(ref _requiredOffset, offset);

    public void OnTruncated(long offset) => RequireFlushUpTo(Math.Min(Volatile.Read(ref _requiredOffset), offset));

    /// <summary>All records that were appended before that time are durable.</summary>
    public void OnFlushedUntil(long monotonicMs) =>
        Volatile.Write(ref _unflushedSinceMs, Math.Max(Volatile.Read(ref _unflushedSinceMs), monotonicMs));
}
