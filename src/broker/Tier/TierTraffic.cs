using Milena.Metrics;

namespace Milena.Tier;

/// <summary>The traffic to and from the store since the node started, for one topic or in total.</summary>
/// <param name="sum">The total, to which all counts are added too; null for none.</param>
public sealed class TierTraffic(TierTraffic? sum = null)
{
    /// <summary>Segments that were copied.</summary>
    public Count Copies { get; } = new();
    public Count CopiedBytes { get; } = new();
    public Count FailedCopies { get; } = new();

    /// <summary>The number of segment ranges that were read for consumers.</summary>
    public Count Reads { get; } = new();
    public Count ReadBytes { get; } = new();
    public Count FailedReads { get; } = new();

    internal void RecordCopy(long bytes)
    {
        Copies.Add(1);
        CopiedBytes.Add(bytes);
        sum?.RecordCopy(bytes);
    }

    internal void RecordFailedCopy()
    {
        FailedCopies.Add(1);
        sum?.RecordFailedCopy();
    }

    internal void RecordRead(long bytes)
    {
        Reads.Add(1);
        ReadBytes.Add(bytes);
        sum?.RecordRead(bytes);
    }

    internal void RecordFailedRead()
    {
        FailedReads.Add(1);
        sum?.RecordFailedRead();
    }
}
