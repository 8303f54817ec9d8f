using System.Text;
using Milena.Model;
using Milena.Network;
using Milena.Protocol;
using Milena.Security;

namespace Milena.Broker.Handlers;

/// <summary>
/// A Milena-specific API that returns one of this node's reports, and what its authorizer decides for another client.
/// </summary>
/// <remarks>
/// The permissions suffice because they already reveal comparable data: connector failures through the REST API, and
/// the ACLs of users and groups through DescribeAcls.
/// </remarks>
public sealed class DescribeReportHandler(BrokerContext broker) : ApiHandler<DescribeReportRequest>(
    ApiKey.DescribeReport,
    new(0, 0),
    [new(Operation.DescribeConfigs, ResourceType.Cluster), new(Operation.Describe, ResourceType.Cluster)])
{
    internal async Task<DescribeReportResponse> RespondAsync(RequestContext context, DescribeReportRequest request)
    {
        // Like the brokers' addresses, those of the services need no permission. Each service checks its users.
        var isOpen = request is { Kind: (sbyte)ReportKind.Services, Client: null };
        if (!isOpen && !Permissions.All(permission => context.Allows(permission.Operation, Resource.Cluster)))
        {
            const ErrorCode error = ErrorCode.ClusterAuthorizationFailed;
            return new() { ErrorCode = error, ErrorMessage = RequestAuthorization.Explain(error) };
        }

        if (FindProblem(request) is { } problem)
        {
            return new() { ErrorCode = ErrorCode.InvalidRequest, ErrorMessage = problem };
        }

        var report = await WriteReportAsync((ReportKind)request.Kind);
        var response = new DescribeReportResponse { Report = Encoding.UTF8.GetBytes(report ?? "") };
        if (request.Client is { } client)
        {
            AddDecisions(response, client, context.Authorizer!);
        }

        return response;
    }

    protected override async ValueTask<IResponseMessage?> HandleAsync(
        RequestContext context, DescribeReportRequest request) => await RespondAsync(context, request);

    private static string? FindProblem(DescribeReportRequest request)
    {
        if (!Enum.IsDefined((ReportKind)request.Kind))
        {
            return $"There is no report of kind {request.Kind}.";
        }

        var unknown = request.Client?.Actions.Find(action =>
            !Enum.IsDefined((Operation)action.Operation) || !Enum.IsDefined((ResourceType)action.ResourceType));
        return unknown is null
            ? null
            : $"The operation {unknown.Operation} or the resource type {unknown.ResourceType} is unknown.";
    }

    /// <returns>Null if this broker has no such report.</returns>
    private async Task<string?> WriteReportAsync(ReportKind kind)
    {
        if (kind == ReportKind.Access)
        {
            return broker.ReportAccess?.Invoke().ToString();
        }

        return broker.Report is { } write ? await write(kind) : null;
    }

    private void AddDecisions(
        DescribeReportResponse response, DescribeReportRequest.Requester client, IAuthorizer authorizer)
    {
        var principal = Principal.Parse(client.Principal).In(client.Groups);
        foreach (var action in client.Actions)
        {
            var resource = new Resource((ResourceType)action.ResourceType, action.ResourceName);
            response.Decisions.Add(authorizer.IsAllowed(principal, client.Host, (Operation)action.Operation, resource));
        }

        if (principal.Type == "User" && broker.UserGroups is { } directory)
        {
            response.Directory = new()
            {
                Groups = directory.Of(principal.Name)?.ToList(),
                IsOutdated = directory.IsOutdated,
            };
        }
    }
}
