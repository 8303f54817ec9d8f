using Milena.Metadata.Controller;
using Milena.Metadata.Image;
using Milena.Protocol;

namespace Milena.Metadata.Migrations;

/// <summary>Reserves a slot for a cluster whose mirrors were started by 0.3.0, which had no slots.</summary>
internal static class MirrorSlotUpgrade
{
    public static IReadOnlyList<IMessage> Reconcile(MetadataImage image, ControllerContext context) =>
        image.Mirrors is { IsEmpty: true, FirstEpochs.IsEmpty: true }
            ? []
            : MirrorIdentities.ReserveSlot(image, [], context);
}
