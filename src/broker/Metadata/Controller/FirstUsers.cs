using Milena.Metadata.Image;
using Milena.Metadata.Snapshots;
using Milena.Protocol;

namespace Milena.Metadata.Controller;

/// <summary>Gives a cluster without users the one that the controller's configuration names: somebody has to be able to log in and add the others.</summary>
internal static class FirstUsers
{
    public static IReadOnlyList<IMessage> Tend(MetadataImage image, ControllerContext context) =>
        context.FirstUser is { } first && image.Access.Users.IsEmpty && EarlierVersions.Find(image) is null ? [AccessRecords.Of(first.Name, first.Hash, first.Credential)] : [];
}
