namespace Milena.Streams;

/// <summary>A store that lets go of entries as the times of records pass: windows, sessions, and the records of a join.</summary>
internal abstract class ExpiringStore(WindowEntries entries, Changelog? changelog)
{
    /// <summary>
    /// Changes stay a day longer than their windows: the changes of a session that earlier versions wrote may be older than its end.
    /// </summary>
    private const long MarginMs = 86_400_000;

    /// <summary>The time of the earliest changes that its changelog has to keep.</summary>
    public long FirstLoggedMs => Math.Max(entries.FirstMs, 0) - MarginMs;

    public string Shape => $"{GetType().Name} {entries.Shape}";

    protected WindowEntries Entries => entries;

    protected Changelog? Changelog => changelog;

    /// <summary>The time before which a restored store has let go of entries that the records behind the last commit may still belong to.</summary>
    /// <remarks>
    /// Changes are written before the commit, and a crash may come between. Such an entry is complete, and must not begin at nothing again.
    /// </remarks>
    /// <param name="committedMs">The time of the task at that commit.</param>
    public long GoneBeforeMs(long committedMs) => entries.ReachedMs > committedMs ? entries.FirstMs : long.MinValue;

    /// <summary>The time of the earliest entries that the record in hand may meet.</summary>
    /// <remarks>Earlier ones are held for slower writers. Live they would be gone, so a late record must not find them in a history either.</remarks>
    public long FirstFor(Watermarks watermarks) => entries.FirstAt(watermarks.LateLimitMs);

    /// <summary>Has it let go of no more than it would at this time. The changelog is told, so that a restored store keeps the same.</summary>
    /// <param name="timeMs"><see cref="long.MaxValue"/> for no limit.</param>
    public void Limit(long timeMs)
    {
        entries.Limit(timeMs);
        changelog?.LimitMs = timeMs;
    }

    public virtual void Save(StateWriter writer) => entries.Save(writer);

    public virtual void Load(StateReader reader) => entries.Load(reader);

    public void Close() => entries.Close();
}
