namespace Milena.Operations.Usage;

/// <summary>
/// Average client traffic, CPU and memory over an interval. It is exchanged between versions, so do not rename members.
/// </summary>
/// <param name="BusyCores">CPU seconds per second.</param>
/// <param name="Cores">The cores that the process may use.</param>
public sealed record ResourceUsage(
    double RecordsInPerSecond,
    double BytesInPerSecond,
    double BytesOutPerSecond,
    double BusyCores,
    int Cores,
    double MemoryBytes)
{
    /// <summary>The fraction of the available CPU in use, from 0 to 1.</summary>
    public double CpuShare() => Math.Min(1, BusyCores / Cores);

    /// <returns>Null if no broker's usage is known.</returns>
    public static ResourceUsage? Sum(IEnumerable<ResourceUsage?> brokers)
    {
        var known = brokers.OfType<ResourceUsage>().ToList();
        if (known.Count == 0)
        {
            return null;
        }

        return new ResourceUsage(
            known.Sum(usage => usage.RecordsInPerSecond),
            known.Sum(usage => usage.BytesInPerSecond),
            known.Sum(usage => usage.BytesOutPerSecond),
            known.Sum(usage => usage.BusyCores),
            known.Sum(usage => usage.Cores),
            known.Sum(usage => usage.MemoryBytes));
    }
}
