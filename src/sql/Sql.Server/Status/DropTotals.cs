using Milena.Client;
using Milena.Model;
using Milena.Platform;
using Milena.Sql.Execution;

namespace Milena.Sql.Server.Status;

/// <summary>The sum of the <see cref="DropNote"/>s that the tasks of a query have committed, on all nodes.</summary>
internal sealed record DropTotals(long Dropped, long Failed, long Late, DropCause? LastDrop, DropCause? LastFailure)
{
    /// <summary>Whether the results differ from what the query asks for. It asks to drop late records.</summary>
    public bool AreResultsWrong => Dropped > 0 || Failed > 0;

    public static DropTotals Read(IReadOnlyDictionary<TopicPartition, CommittedOffset> committed, Plan query)
    {
        var acceptedAtMs = query.AcceptedAt?.ToUnixTimeMilliseconds() ?? 0;
        var notesByTask =
            from offset in committed
            let note = DropNote.Read(offset.Value.Metadata)
            where note is not null && note.AcceptedAtMs >= acceptedAtMs
            group note by note.Task;
        var notes = notesByTask.Select(task => task.MaxBy(note => note.Sequence)!).ToList();
        var dropped = notes.Sum(note => note.Dropped);

        // In a parallel view, one task knows the cause of a drop, and another counts it.
        var lastDrop = notes.Where(note => note.LastDrop is not null)
            .MaxBy(note => (note.Dropped > 0, note.LastDrop!.Timestamp))?.LastDrop;
        return new DropTotals(
            dropped,
            notes.Sum(note => note.Failed),
            notes.Sum(note => note.Late),
            dropped > 0 ? lastDrop : null,
            notes.Select(note => note.LastFailure).MaxBy(cause => cause?.Timestamp));
    }
}
