using Milena.Protocol;
using Milena.Security;
using Milena.Security.Rules;

namespace Milena.Broker;

/// <summary>
/// The users, ACLs and quotas named in a request that needs a cluster permission. Without them, the audit would show
/// only that something was changed. Passwords are never included.
/// </summary>
internal static class AuditedNames
{
    /// <summary>Kafka's wire value for "any" in the enum fields of an ACL filter.</summary>
    private const sbyte Any = 1;

    /// <returns>Empty for other requests, whose audit events already name the resource.</returns>
    public static IEnumerable<string> Of(IRequestMessage? request) => request switch
    {
        AlterUserScramCredentialsRequest users => FormatUsers(users),
        AlterClientQuotasRequest quotas => FormatQuotaEntities(quotas),
        CreateAclsRequest acls => FormatAclCreations(acls),
        DeleteAclsRequest acls => FormatAclFilters(acls),
        AlterMirrorRequest mirror => FormatMirrorChange(mirror),
        _ => [],
    };

    private static IEnumerable<string> FormatUsers(AlterUserScramCredentialsRequest request)
    {
        var deletedUsers = request.Deletions.Select(deletion => deletion.Name);
        var upsertedUsers = request.Upsertions.Select(upsertion => upsertion.Name);
        return deletedUsers.Concat(upsertedUsers).Distinct(StringComparer.Ordinal).Select(name => $"User:{name}");
    }

    private static IEnumerable<string> FormatQuotaEntities(AlterClientQuotasRequest request)
    {
        return request.Entries.Select(entry =>
        {
            var components = entry.Entity.Select(part => $"{part.EntityType} {part.EntityName ?? "<default>"}");
            return string.Join(", ", components);
        });
    }

    private static IEnumerable<string> FormatAclCreations(CreateAclsRequest request) =>
        request.Creations.Select(creation => FormatAcl(
            creation.PermissionType,
            creation.Principal,
            creation.Operation,
            creation.ResourcePatternType,
            creation.ResourceType,
            creation.ResourceName,
            creation.Host));

    private static IEnumerable<string> FormatAclFilters(DeleteAclsRequest request) =>
        request.Filters.Select(filter => FormatAcl(
            filter.PermissionType,
            filter.PrincipalFilter,
            filter.Operation,
            filter.PatternTypeFilter,
            filter.ResourceTypeFilter,
            filter.ResourceNameFilter,
            filter.HostFilter));

    private static IEnumerable<string> FormatMirrorChange(AlterMirrorRequest request)
    {
        var topics = request.Topics.Select(topic => $"topic '{topic.Name}'");
        return topics.Prepend($"{(Wire.MirrorAction)request.Action} mirror '{request.Mirror}'");
    }

    private static string FormatAcl(
        sbyte permission, string? principal, sbyte operation, sbyte pattern, sbyte type, string? name, string? host)
    {
        var resourceName = name is null ? "Any" : $"'{name}'";
        return $"{FormatEnum((RulePermission)permission)} {principal ?? "Any"} {FormatEnum((Operation)operation)} "
            + $"on {FormatEnum((RulePattern)pattern)} {FormatEnum((ResourceType)type)} {resourceName} from {host ?? "Any"}";
    }

    private static string FormatEnum<T>(T value)
        where T : struct, Enum => Convert.ToSByte(value, null) == Any ? "Any" : value.ToString();
}
