using Milena.Metadata.Image;
using Milena.Metadata.Snapshots;
using Milena.Protocol;

namespace Milena.MultiNode.Tests;

internal static class RecordedLosses
{
    public static IEnumerable<LossRecord> ListLosses(this MetadataImage image) =>
        ImageRecords.Of(image).OfType<LossRecord>();
}
