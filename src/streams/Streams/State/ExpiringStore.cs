namespace Milena.Streams;

/// <summary>
/// A store whose entries expire as stream time advances: windows, sessions, and the records of a join.
/// </summary>
internal abstract class ExpiringStore(WindowEntries entries, Changelog? changelog)
{
    /// <summary>
    /// Changelog records are kept a day longer than their windows, because a stored session record may have a timestamp
    /// before the session's end.
    /// </summary>
    private const long MarginMs = TimeSpan.MillisecondsPerDay;

    /// <summary>The time of the earliest changes that its changelog has to keep.</summary>
    public long FirstLoggedMs => Math.Max(entries.FirstMs, 0) - MarginMs;

    public string Shape => $"{GetType().Name} {entries.Shape}";

    protected WindowEntries Entries => entries;

    protected Changelog? Changelog => changelog;

    /// <summary>
    /// If the restored store is ahead of the last commit, returns the time before which its entries have expired.
    /// Otherwise returns <see cref="long.MinValue"/>.
    /// </summary>
    /// <remarks>
    /// Changes are written before the commit, so after a crash the store can be ahead. Reprocessed records may then
    /// belong to entries that have already expired. Those entries were complete, and must not restart from zero.
    /// </remarks>
    /// <param name="committedMs">
    /// The time of the store's writers at the last commit. The task's time may be later, as with a joined table.
    /// </param>
    public long GetExpiredBeforeMs(long committedMs) =>
        entries.ReachedMs > committedMs ? entries.FirstMs : long.MinValue;

    /// <summary>The time of the earliest entries that the current record may see.</summary>
    /// <remarks>
    /// Earlier entries are kept only for slower writers. In live processing they would have expired, so a late record
    /// must not find them in a replay either.
    /// </remarks>
    public long GetFirstVisibleMs(Watermarks watermarks) => entries.GetFirstMsAt(watermarks.LateLimitMs);

    /// <summary>
    /// Caps the time that is used to expire entries. The limit is written to the changelog, so that a restored store
    /// keeps the same entries.
    /// </summary>
    /// <param name="timeMs"><see cref="long.MaxValue"/> for no limit.</param>
    public void SetExpiryLimit(long timeMs)
    {
        entries.SetExpiryLimit(timeMs);
        changelog?.LimitMs = timeMs;
    }

    public virtual void Save(StateWriter writer) => entries.Save(writer);

    public virtual void Load(StateReader reader) => entries.Load(reader);

    public void Close() => entries.Close();
}
