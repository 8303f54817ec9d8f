namespace Milena.Streams;

/// <summary>
/// Facts that a host keeps about one task. They are committed with the task's offsets, so they live as long as its
/// state, follow it to other instances, and are rolled back with it. Only the task's thread calls the members.
/// </summary>
internal interface ITaskNote
{
    /// <summary>One entry of an offset's metadata, without spaces; empty if there is nothing to note.</summary>
    string Entry { get; }

    /// <summary>Changes when the note begins to count anew. What was counted before must not be subtracted.</summary>
    long Epoch { get; }

    /// <summary>Called with the metadata of each committed offset of the task, before it processes a record.</summary>
    void Restore(string metadata);

    /// <summary>Called before the task processes a record that has a key.</summary>
    void BeginRecord(string topic, ReadOnlySpan<byte> key);

    /// <summary>Counts the keys of <see cref="LatestRows{T}"/> whose winning record cannot be read.</summary>
    /// <param name="count">Negative when such a record is replaced.</param>
    void AddUnreadableKeys(int count);
}
