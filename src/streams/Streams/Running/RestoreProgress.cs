namespace Milena.Streams;

/// <summary>The progress of restoring one store partition from its changelog.</summary>
/// <param name="Start">
/// The offset at which the restore began. Compaction leaves gaps, so there are often fewer records than offsets.
/// </param>
/// <param name="Position">The offset that comes next.</param>
/// <param name="End">The offset at which the restore is complete.</param>
public sealed record RestoreProgress(string Store, int Partition, long Start, long Position, long End)
{
    /// <summary>Whether the restore has reached its end offset.</summary>
    public bool IsComplete => Position >= End;

    /// <summary>The completed fraction of the restore, from 0 to 1.</summary>
    public double Share => End > Start ? (Position - Start) / (double)(End - Start) : 1;
}
