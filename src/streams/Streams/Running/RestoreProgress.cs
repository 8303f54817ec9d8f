namespace Milena.Streams;

/// <summary>How much a task has read of the topic of one of its stores, to have its state.</summary>
/// <param name="Start">The offset at which it began. Compaction leaves gaps: there are not more records than the difference says, and often fewer.</param>
/// <param name="Position">The offset that comes next.</param>
/// <param name="End">The offset at which the store is whole.</param>
public sealed record RestoreProgress(string Store, int Partition, long Start, long Position, long End)
{
    public bool IsComplete => Position >= End;

    /// <summary>From 0 to 1.</summary>
    public double Share => End > Start ? (Position - Start) / (double)(End - Start) : 1;
}
