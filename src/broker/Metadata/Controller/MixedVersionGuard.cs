using Milena.Metadata.Image;
using Milena.Metadata.Releases;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Metadata.Controller;

/// <summary>
/// Keeps users, access rules and quotas out of the metadata log while a broker runs a version that cannot read them.
/// That broker would stop and could not start again.
/// </summary>
/// <remarks>Such brokers exist during a rolling upgrade. Absent brokers count too, because they will return.</remarks>
public static class MixedVersionGuard
{
    /// <returns>Null where all brokers can read what the request writes.</returns>
    public static Decision? Reject(MetadataImage image, IRequestMessage request)
    {
        var writesAccessRecords =
            request is AlterUserScramCredentialsRequest or CreateAclsRequest or DeleteAclsRequest
                or AlterClientQuotasRequest;
        if (!writesAccessRecords || Find(image) is not { } broker)
        {
            return null;
        }

        var reason = $"Broker {broker.Id} runs an earlier version, which cannot read users, ACLs and quotas. "
            + $"Upgrade it first, or, if it is gone, have the cluster forget it: milena cluster forget {broker.Id}.";
        return Decision.Reject(CreateRejection(request, reason));
    }

    /// <summary>Finds a broker that cannot read these records.</summary>
    public static BrokerRegistration? Find(MetadataImage image) =>
        ReleaseFeatures.FindBrokerBelow(image, ReleaseLevels.Release02);

    private static IResponseMessage CreateRejection(IRequestMessage request, string reason) => request switch
    {
        AlterUserScramCredentialsRequest alter => new AlterUserScramCredentialsResponse
        {
            Results = [.. alter.Upsertions.Select(upsertion => upsertion.Name)
                .Concat(alter.Deletions.Select(deletion => deletion.Name))
                .Distinct(StringComparer.Ordinal)
                .Select(user => new AlterUserScramCredentialsResponse.AlterUserScramCredentialsResult
                {
                    User = user,
                    ErrorCode = ErrorCode.UnsupportedVersion,
                    ErrorMessage = reason
                })],
        },
        CreateAclsRequest create => new CreateAclsResponse
        {
            Results = create.Creations.ConvertAll(
                _ => new CreateAclsResponse.AclCreationResult
                {
                    ErrorCode = ErrorCode.UnsupportedVersion,
                    ErrorMessage = reason,
                })
        },
        DeleteAclsRequest delete => new DeleteAclsResponse
        {
            FilterResults = delete.Filters.ConvertAll(
                _ => new DeleteAclsResponse.DeleteAclsFilterResult
                {
                    ErrorCode = ErrorCode.UnsupportedVersion,
                    ErrorMessage = reason,
                })
        },
        AlterClientQuotasRequest alter => new AlterClientQuotasResponse
        {
            Entries = alter.Entries.ConvertAll(entry => new AlterClientQuotasResponse.EntryData
            {
                ErrorCode = ErrorCode.UnsupportedVersion,
                ErrorMessage = reason,
                Entity = entry.Entity.ConvertAll(
                    part => new AlterClientQuotasResponse.EntityData
                    {
                        EntityType = part.EntityType,
                        EntityName = part.EntityName,
                    }),
            }),
        },
        _ => throw new ArgumentException($"{request.GetType().Name} is open to all versions."),
    };
}
