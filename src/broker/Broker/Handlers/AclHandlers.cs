using Milena.Model;
using Milena.Network;
using Milena.Protocol;
using Milena.Security;
using Milena.Security.Rules;

namespace Milena.Broker.Handlers;

/// <summary>Lists the ACLs that match a filter.</summary>
public sealed class DescribeAclsHandler(BrokerContext broker) : GuardedApiHandler<DescribeAclsRequest>(
    ApiKey.DescribeAcls, new(1, 3), [new(Operation.Describe, ResourceType.Cluster)])
{
    protected override ValueTask<IResponseMessage?> HandleAsync(RequestContext context, DescribeAclsRequest request)
    {
        if (context.Authorizer is AllowAllAuthorizer)
        {
            return ResponseTo(
                new DescribeAclsResponse
                {
                    ErrorCode = ErrorCode.SecurityDisabled,
                    ErrorMessage = AclsDisabled.ErrorMessage,
                });
        }

        var filter = new RuleFilter(
            request.ResourceTypeFilter, request.ResourceNameFilter, request.PatternTypeFilter, request.PrincipalFilter,
            request.HostFilter,
            request.Operation, request.PermissionType);
        if (filter.Check() is { } filterError)
        {
            return ResponseTo(
                new DescribeAclsResponse { ErrorCode = ErrorCode.InvalidRequest, ErrorMessage = filterError });
        }

        var aclsByResource = broker.Image.Access.Rules.Values
            .Where(filter.Takes)
            .GroupBy(rule => (rule.ResourceType, rule.ResourceName, rule.Pattern))
            .OrderBy(group => group.Key.ResourceType)
            .ThenBy(group => group.Key.ResourceName, StringComparer.Ordinal)
            .ThenBy(group => group.Key.Pattern);
        var resources = aclsByResource.Select(acls => new DescribeAclsResponse.DescribeAclsResource
        {
            ResourceType = (sbyte)acls.Key.ResourceType,
            ResourceName = acls.Key.ResourceName,
            PatternType = (sbyte)acls.Key.Pattern,
            Acls = [.. DescribeAcls(acls)],
        });
        return ResponseTo(new DescribeAclsResponse { Resources = [.. resources] });
    }

    private static IEnumerable<DescribeAclsResponse.AclDescription> DescribeAcls(IEnumerable<AccessRule> rules)
    {
        var sortedRules = rules.OrderBy(rule => rule.Principal, StringComparer.Ordinal).ThenBy(rule => rule.Operation);
        return sortedRules.Select(rule => new DescribeAclsResponse.AclDescription
        {
            Principal = rule.Principal,
            Host = rule.Host,
            Operation = (sbyte)rule.Operation,
            PermissionType = (sbyte)rule.Permission,
        });
    }

    protected override IResponseMessage Reject(DescribeAclsRequest request, short version, ErrorCode error) =>
        new DescribeAclsResponse { ErrorCode = error, ErrorMessage = RequestAuthorization.Explain(error) };
}

/// <summary>Adds ACLs, through the controller.</summary>
public sealed class CreateAclsHandler(BrokerContext broker) : ForwardingHandler<CreateAclsRequest>(
    broker, ApiKey.CreateAcls, new(1, 3), [new(Operation.Alter, ResourceType.Cluster)])
{
    protected override ValueTask<IResponseMessage?> HandleAsync(RequestContext context, CreateAclsRequest request)
    {
        if (context.Authorizer is AllowAllAuthorizer)
        {
            return ResponseTo(Failed(request, ErrorCode.SecurityDisabled, AclsDisabled.ErrorMessage));
        }

        return base.HandleAsync(context, request);
    }

    protected override CreateAclsResponse Failed(CreateAclsRequest request, ErrorCode error, string? message) =>
        new()
        {
            Results = request.Creations.ConvertAll(
                _ => new CreateAclsResponse.AclCreationResult { ErrorCode = error, ErrorMessage = message }),
        };
}

/// <summary>Removes the ACLs that match one of the filters, through the controller.</summary>
public sealed class DeleteAclsHandler(BrokerContext broker) : ForwardingHandler<DeleteAclsRequest>(
    broker, ApiKey.DeleteAcls, new(1, 3), [new(Operation.Alter, ResourceType.Cluster)])
{
    protected override ValueTask<IResponseMessage?> HandleAsync(RequestContext context, DeleteAclsRequest request)
    {
        if (context.Authorizer is AllowAllAuthorizer)
        {
            return ResponseTo(Failed(request, ErrorCode.SecurityDisabled, AclsDisabled.ErrorMessage));
        }

        return base.HandleAsync(context, request);
    }

    protected override DeleteAclsResponse Failed(DeleteAclsRequest request, ErrorCode error, string? message) =>
        new()
        {
            FilterResults = request.Filters.ConvertAll(
                _ => new DeleteAclsResponse.DeleteAclsFilterResult { ErrorCode = error, ErrorMessage = message })
        };
}

internal static class AclsDisabled
{
    public const string ErrorMessage =
        "This broker has no authorizer: ACLs need authorizer.class.name in its configuration.";
}
