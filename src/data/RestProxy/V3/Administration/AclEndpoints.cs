using Microsoft.AspNetCore.Http;
using Milena.RestProxy.V3.Documentation;
using Milena.RestProxy.V3.Resources;

namespace Milena.RestProxy.V3.Administration;

/// <summary>
/// Lists, creates and deletes ACLs. A cluster without an authorizer responds to each call with an error.
/// </summary>
internal static class AclEndpoints
{
    private static readonly QueryParameter ResourceType = new(
        "resource_type", "TOPIC, GROUP, CLUSTER, TRANSACTIONAL_ID, DELEGATION_TOKEN, USER or ANY.");
    private static readonly QueryParameter ResourceName = new("resource_name", "Left out: of any name.");
    private static readonly QueryParameter PatternType = new("pattern_type", "LITERAL, PREFIXED, MATCH or ANY.");
    private static readonly QueryParameter Principal = new("principal", "Such as User:alice.");
    private static readonly QueryParameter Host = new("host", "The address that requests come from.");
    private static readonly QueryParameter Operation = new("operation", "Such as READ, WRITE, ALL or ANY.");
    private static readonly QueryParameter Permission = new("permission", "ALLOW, DENY or ANY.");

    public static void Map(ClusterRoutes routes)
    {
        QueryParameter[] filter = [ResourceType, ResourceName, PatternType, Principal, Host, Operation, Permission];
        QueryParameter[] requiredToDelete = [ResourceType, PatternType, Operation, Permission];
        routes.Get(
            "/acls",
            ListAclsAsync,
            new RouteDoc("The permissions that a filter matches.")
            {
                Response = typeof(Collection<AclData>),
                Query = filter,
            });
        routes.Post(
            "/acls",
            CreateAclAsync,
            new RouteDoc("Creates a permission.") { Body = typeof(CreateAclRequest), Status = 201 });
        routes.Post(
            "/acls:batch",
            CreateAclBatchAsync,
            new RouteDoc("Creates permissions.") { Body = typeof(CreateAclsRequest), Status = 204 });
        routes.Delete("/acls", DeleteAclsAsync, new RouteDoc("Deletes the permissions that a filter matches.")
        {
            Response = typeof(DeletedAcls),
            Query =
            [
                .. filter.Select(parameter => parameter with { IsRequired = requiredToDelete.Contains(parameter) }),
            ],
        });
    }

    private static async Task ListAclsAsync(ClusterRequest request)
    {
        var rules = await request.Admin.DescribeAclsAsync(ReadFilter(request, isStrict: false), request.Cancellation);
        var place = new Place($"{request.Cluster.Url}/acls{request.Http.Request.QueryString}", "");
        var acls = rules.Select(rule => AclData.Of(request.Cluster, request.ClusterId, rule));
        await request.RespondAsync(Collection<AclData>.Of(AclData.Name, place, acls), V3Json.Relaxed.CollectionAclData);
    }

    private static async Task CreateAclAsync(ClusterRequest request)
    {
        var rule = ParseAclRule(await request.ReadBodyAsync(V3Json.Relaxed.CreateAclRequest));
        (await request.Admin.CreateAclsAsync([rule], request.Cancellation)).ThrowIfFailed();
        request.Http.Response.Headers.Location = AclData.BuildUrl(request.Cluster, rule);
        request.Http.Response.StatusCode = StatusCodes.Status201Created;
    }

    private static async Task CreateAclBatchAsync(ClusterRequest request)
    {
        var body = await request.ReadBodyAsync(V3Json.Relaxed.CreateAclsRequest);
        if (body.Data is not { Count: > 0 } data)
        {
            throw V3Errors.InvalidPayload("The data is a list of permissions.");
        }

        var rules = data.Select(ParseAclRule).Distinct().ToList();
        (await request.Admin.CreateAclsAsync(rules, request.Cancellation)).ThrowIfFailed();
        await request.RespondNoContentAsync();
    }

    private static async Task DeleteAclsAsync(ClusterRequest request)
    {
        var filter = ReadFilter(request, isStrict: true);
        var results = await request.Admin.DeleteAclsAsync([filter], request.Cancellation);
        var deleted = results[filter].Select(rule => AclData.Of(request.Cluster, request.ClusterId, rule));
        await request.RespondAsync(new DeletedAcls([.. deleted]), V3Json.Relaxed.DeletedAcls);
    }

    /// <param name="isStrict">
    /// Whether a missing enum parameter is an error, instead of meaning ANY. Deletions are strict, so that a forgotten
    /// parameter cannot delete all ACLs.
    /// </param>
    private static AclFilter ReadFilter(ClusterRequest request, bool isStrict)
    {
        return new AclFilter(
            ReadEnum(ResourceType, AclResourceType.Any),
            ReadText(ResourceName),
            ReadText(Principal),
            ReadEnum(Operation, AclOperation.Any),
            ReadEnum(Permission, AclPermission.Any),
            ReadEnum(PatternType, AclPattern.Any),
            ReadText(Host));

        string? ReadText(QueryParameter parameter) =>
            request.GetQueryValue(parameter.Name) is { Length: > 0 } text ? text : null;

        T ReadEnum<T>(QueryParameter parameter, T any)
            where T : struct, Enum
        {
            var text = ReadText(parameter);
            if (text is null && !isStrict)
            {
                return any;
            }

            return ParseEnum<T>(parameter.Name, text);
        }
    }

    private static AclRule ParseAclRule(CreateAclRequest? body)
    {
        if (body is not { ResourceName: { } name, Principal: { } principal })
        {
            throw V3Errors.InvalidPayload(
                "A permission needs resource_type, resource_name, pattern_type, principal, host, operation and permission.");
        }

        var rule = new AclRule(
            ParseEnum<AclResourceType>(ResourceType.Name, body.ResourceType),
            name,
            principal,
            ParseEnum<AclOperation>(Operation.Name, body.Operation),
            ParseEnum<AclPermission>(Permission.Name, body.Permission),
            ParseEnum<AclPattern>(PatternType.Name, body.PatternType),
            body.Host ?? "*");
        var isFilter = rule.ResourceType == AclResourceType.Any
            || rule.Pattern is AclPattern.Any or AclPattern.Match
            || rule.Operation is AclOperation.Any or AclOperation.Unknown;
        if (isFilter || rule.Permission == AclPermission.Any)
        {
            throw V3Errors.BadRequest(
                "ANY and MATCH are for filters. A permission is about one resource_type, pattern_type, operation and permission.");
        }

        return rule;
    }

    private static T ParseEnum<T>(string name, string? text)
        where T : struct, Enum
    {
        if (text is { Length: > 0 } && Names.TryParse<T>(text, out var value))
        {
            return value;
        }

        var actual = string.IsNullOrEmpty(text) ? "missing" : $"'{text}'";
        var allowed = string.Join(", ", Enum.GetValues<T>().Select(item => Names.Of(item)));
        throw V3Errors.BadRequest($"{name} is {actual}. It is one of {allowed}.");
    }
}
