using Milena.Operations.Diagnostics;

namespace Milena.WebConsole.Components.Pages.Brokers;

internal static class Disks
{
    /// <summary>The used share of a log directory's volume; null if it is unknown.</summary>
    public static double? UsedShare(DirectoryFacts directory) =>
        directory is { TotalBytes: > 0, FreeBytes: >= 0 }
            ? 1 - ((double?)directory.FreeBytes / directory.TotalBytes)
            : null;

    /// <summary>
    /// The highest used share of any volume. Volumes are not summed, because directories may share one.
    /// </summary>
    public static double? Fullest(IEnumerable<BrokerFacts> brokers) =>
        brokers.SelectMany(broker => broker.Directories).Max(UsedShare);
}
