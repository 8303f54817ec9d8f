using Milena.Host.Configuration;
using Milena.Metadata.Image;
using Milena.Protocol;
using Milena.Security;
using Milena.Wire;

namespace Milena.Operations.Modules.Mirrors;

/// <summary>Suspends each mirror while its owner lacks the permission that starting it needs.</summary>
/// <remarks>
/// Only the quorum's leader decides, and stores the result in the metadata. The brokers that fetch and the copiers then
/// treat the mirror as paused.
/// </remarks>
/// <param name="defaultOwner">See <see cref="NodeConfiguration.DefaultOwner"/>.</param>
internal sealed class MirrorOwners(IAuthorizer authorizer, Requester? defaultOwner, MirrorHost host)
{
    /// <returns>Null without an authorizer, and for a mirror that waits for an owner.</returns>
    public Requester? FindOwner(string? storedOwner)
    {
        if (authorizer is AllowAllAuthorizer)
        {
            return null;
        }

        return storedOwner is null ? defaultOwner : Requester.FromText(storedOwner);
    }

    /// <summary>Brings <see cref="MirrorImage.OwnerProblem"/> up to date.</summary>
    /// <inheritdoc cref="MirrorHost.ChangeAsync" path="/exception"/>
    public async Task UpdateProblemsAsync(MirrorsImage mirrors, CancellationToken cancellation)
    {
        foreach (var mirror in mirrors.ByName.Values)
        {
            var problem = FindProblem(mirror);
            if (problem != mirror.OwnerProblem)
            {
                var request = new AlterMirrorRequest
                {
                    Mirror = mirror.Name,
                    Action = (sbyte)MirrorAction.SetOwnerProblem,
                    SourceClusterId = mirror.SourceClusterId,
                    OwnerProblem = problem,
                };
                await host.ChangeAsync(request, cancellation);
            }
        }
    }

    private string? FindProblem(MirrorImage mirror)
    {
        if (authorizer is AllowAllAuthorizer)
        {
            return null;
        }

        var takeover = $"or become its owner: milena mirror resume {mirror.Name}";
        if (FindOwner(mirror.Owner) is not { } owner)
        {
            return $"The mirror waits for an owner. Start the nodes with {NodeKeys.DefaultOwner}=User:NAME, {takeover}";
        }

        return authorizer.IsAllowed(owner.Principal, owner.Host, Operation.Alter, Resource.Cluster)
            ? null
            : $"The mirror waits, because its owner {owner.Principal} lacks Alter on the cluster. Grant it, {takeover}";
    }
}
