using Milena.Metadata.Image;
using Milena.Metadata.Snapshots;
using Milena.Protocol;
using Milena.Security.Authentication;

namespace Milena.Metadata.Controller;

/// <summary>
/// Creates the configured first user in a cluster without users, so that an operator can log in and add the others.
/// </summary>
internal static class InitialUsers
{
    public static IReadOnlyList<IMessage> Reconcile(MetadataImage image, ControllerContext context)
    {
        if (context.InitialUser is { } user && image.Access.Users.IsEmpty)
        {
            var users = new[] { user, user.WithOtherMechanism }.OfType<InitialUser>();
            return [.. users.Select(first => AccessRecords.Of(first.Name, first.Hash, first.Credential))];
        }

        return [];
    }
}
