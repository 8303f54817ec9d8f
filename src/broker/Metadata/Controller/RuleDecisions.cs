using Milena.Metadata.Image;
using Milena.Model;
using Milena.Protocol;
using Milena.Security;
using Milena.Security.Rules;

namespace Milena.Metadata.Controller;

/// <summary>Adds access rules. Adding an existing rule succeeds, and the rule keeps its id.</summary>
public static class CreateAclsDecision
{
    /// <summary>
    /// The most rules that one request may change, as in Kafka, because they are written as one batch.
    /// </summary>
    internal const int MaxRules = 10_000;

    public static Decision Decide(MetadataImage image, CreateAclsRequest request, ControllerContext context)
    {
        var known = image.Access.Rules.Values.ToHashSet();
        var records = new List<IMessage>();
        var response = new CreateAclsResponse();
        foreach (var creation in request.Creations)
        {
            var rule = new AccessRule(
                (ResourceType)creation.ResourceType,
                creation.ResourceName,
                (RulePattern)creation.ResourcePatternType,
                creation.Principal,
                creation.Host,
                (Operation)creation.Operation,
                (RulePermission)creation.PermissionType);
            var problem = rule.Check()
                ?? (records.Count == MaxRules ? $"A request can add at most {MaxRules} ACLs." : null);
            response.Results.Add(new()
            {
                ErrorCode = problem is null ? ErrorCode.None : ErrorCode.InvalidRequest,
                ErrorMessage = ErrorText.Clip(problem) ?? "",
            });
            if (problem is null && known.Add(rule))
            {
                records.Add(new AccessControlEntryRecord
                {
                    Id = context.NewId(),
                    ResourceType = creation.ResourceType,
                    ResourceName = creation.ResourceName,
                    PatternType = creation.ResourcePatternType,
                    Principal = creation.Principal,
                    Host = creation.Host,
                    Operation = creation.Operation,
                    PermissionType = creation.PermissionType,
                });
            }
        }

        return new Decision(records, response);
    }
}

/// <summary>Removes all access rules that match one of the filters, and returns them.</summary>
public static class DeleteAclsDecision
{
    public static Decision Decide(MetadataImage image, DeleteAclsRequest request)
    {
        var removed = new HashSet<Guid>();
        var response = new DeleteAclsResponse();
        foreach (var aclFilter in request.Filters)
        {
            var filter = new RuleFilter(
                aclFilter.ResourceTypeFilter, aclFilter.ResourceNameFilter, aclFilter.PatternTypeFilter,
                aclFilter.PrincipalFilter, aclFilter.HostFilter, aclFilter.Operation, aclFilter.PermissionType);
            if (filter.Check() is { } problem)
            {
                response.FilterResults.Add(new() { ErrorCode = ErrorCode.InvalidRequest, ErrorMessage = problem });
                continue;
            }

            var matching = image.Access.Rules.Where(rule => filter.Takes(rule.Value)).ToList();
            removed.UnionWith(matching.Select(rule => rule.Key));
            response.FilterResults.Add(
                new() { ErrorMessage = null, MatchingAcls = matching.ConvertAll(rule => ToMatchingAcl(rule.Value)) });
        }

        if (removed.Count > CreateAclsDecision.MaxRules)
        {
            // Remove all or nothing: in a response of this length, a partial removal is easily overlooked.
            var message = $"The filters take {removed.Count} ACLs, and a request can remove at most {CreateAclsDecision.MaxRules}.";
            return Decision.Reject(new DeleteAclsResponse
            {
                FilterResults = request.Filters.ConvertAll(
                    _ => new DeleteAclsResponse.DeleteAclsFilterResult
                    {
                        ErrorCode = ErrorCode.InvalidRequest,
                        ErrorMessage = message,
                    }),
            });
        }

        return new Decision(
            [.. removed.Order().Select(id => new RemoveAccessControlEntryRecord { Id = id })], response);
    }

    private static DeleteAclsResponse.DeleteAclsMatchingAcl ToMatchingAcl(AccessRule rule) => new()
    {
        ErrorMessage = null,
        ResourceType = (sbyte)rule.ResourceType,
        ResourceName = rule.ResourceName,
        PatternType = (sbyte)rule.Pattern,
        Principal = rule.Principal,
        Host = rule.Host,
        Operation = (sbyte)rule.Operation,
        PermissionType = (sbyte)rule.Permission,
    };
}
