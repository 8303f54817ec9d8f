namespace Milena.Faults.Transactions;

/// <summary>What copiers read and write, and as which group.</summary>
/// <param name="Partitions">Of both topics.</param>
public sealed record CopyTopics(string Bootstrap, string Source, string Copy, string Group, int Partitions)
{
    /// <summary>
    /// Neighbours go to different partitions, and the copies of a partition keep their order in each.
    /// </summary>
    public int PartitionOf(CopiedRecord copy) => (int)((copy.Partition + copy.Offset) % Partitions);
}
