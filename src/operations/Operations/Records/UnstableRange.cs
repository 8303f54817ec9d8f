namespace Milena.Operations.Records;

/// <summary>
/// Offsets at or above a partition's last stable offset. They may hold committed records, but a reader of committed
/// records gets none of them until an open transaction ends.
/// </summary>
/// <param name="To">Exclusive.</param>
public sealed record UnstableRange(int Partition, long From, long To)
{
    public override string ToString() => $"offsets {From} to {To - 1} of partition {Partition}";
}
