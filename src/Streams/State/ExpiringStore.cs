namespace Milena.Streams;

/// <summary>A store that lets go of entries as the times of records pass: windows, sessions, and the records of a join.</summary>
internal abstract class ExpiringStore(WindowEntries entries, Changelog? changelog)
{
    /// <summary>The time of the earliest entries that it keeps.</summary>
    public long FirstMs => entries.FirstMs;

    public string Shape => $"{GetType().Name} {entries.Shape}";

    protected WindowEntries Entries => entries;

    protected Changelog? Changelog => changelog;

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
