using Milena.Metadata.Image;
using Milena.Metadata.Snapshots;
using Milena.Protocol;

namespace Milena.Metadata.Controller;

/// <summary>
/// Creates the configured first user in a cluster without users, so that an operator can log in and add the others.
/// </summary>
internal static class InitialUsers
{
    public static IReadOnlyList<IMessage> Reconcile(MetadataImage image, ControllerContext context)
    {
        if (context.InitialUser is { } user && image.Access.Users.IsEmpty && MixedVersionGuard.Find(image) is null)
        {
            return [AccessRecords.Of(user.Name, user.Hash, user.Credential)];
        }

        return [];
    }
}
