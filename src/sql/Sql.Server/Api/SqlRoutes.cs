using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Milena.Client;
using Milena.Http;
using Milena.Model;
using Milena.Sql.Server.Running;

namespace Milena.Sql.Server.Api;

/// <summary>Maps ksqlDB's HTTP paths to their handlers.</summary>
internal static class SqlRoutes
{
    /// <summary>Returns the permissions of the client that sent the request.</summary>
    public static UserPermissions Rights(this HttpContext context) => new(context.Caller());

    /// <param name="node">Returns the node once it is ready.</param>
    /// <param name="postgres">Returns what serves the requests in PostgreSQL's dialect.</param>
    public static void Map(
        IEndpointRouteBuilder routes, Func<CancellationToken, Task<SqlNode>> node, Func<IPostgresRequests> postgres)
    {
        var queries = new QueryEndpoint(postgres);
        // These paths require no cluster-level permission: statements are authorized per topic, and server information
        // is not confidential.
        var noClusterRight = new ClusterRight(null);
        routes.MapPost("/ksql", HandleWith(new StatementsEndpoint(postgres).HandleAsync)).WithMetadata(noClusterRight);
        routes.MapPost("/query", HandleWith(queries.QueryAsync)).WithMetadata(noClusterRight);
        routes.MapPost("/query-stream", HandleWith(queries.StreamAsync)).WithMetadata(noClusterRight);
        routes.MapPost("/close-query", HandleWith(QueryEndpoint.CloseAsync)).WithMetadata(noClusterRight);
        routes.MapPost("/inserts-stream", HandleWith(InsertsEndpoint.HandleAsync)).WithMetadata(noClusterRight);
        routes.MapPost("/ksql/terminate", HandleWith(TerminateEndpoint.HandleAsync));

        var sockets = routes.CreateApplicationBuilder();
        sockets.UseWebSockets();
        sockets.Run(HandleWith(new SocketEndpoint(queries).HandleAsync));
        routes.MapGet("/ws/query", sockets.Build()).WithMetadata(noClusterRight);

        routes.MapGet("/info", HandleWith(ServerEndpoints.GetInfoAsync)).WithMetadata(noClusterRight);
        routes.MapGet("/", context =>
        {
            context.Response.Redirect("/info", permanent: false, preserveMethod: true);
            return Task.CompletedTask;
        }).WithMetadata(noClusterRight);
        var noLogin = new OpenToEverybody();
        routes.MapGet("/healthcheck", HandleWith(ServerEndpoints.CheckHealthAsync)).WithMetadata(noLogin);
        routes.MapGet("/v1/metadata", HandleWith(ServerEndpoints.GetMetadataAsync)).WithMetadata(noClusterRight);
        routes.MapGet("/v1/metadata/id", HandleWith(ServerEndpoints.GetClusterIdAsync)).WithMetadata(noClusterRight);
        routes.MapGet("/status", HandleWith(ServerEndpoints.ListCommandStatusesAsync));
        routes.MapGet("/status/{type}/{entity}/{action}", HandleWith(ServerEndpoints.GetCommandStatusAsync));
        routes.MapGet("/clusterStatus", HandleWith(NodesEndpoint.GetClusterStatusAsync));

        // Other nodes do not log in as users. These handlers check the nodes' shared secret instead.
        routes.MapPost(PeerNodes.HeartbeatPath, HandlePeerWith(NodesEndpoint.HeartbeatAsync)).WithMetadata(noLogin);
        routes.MapPost(PeerNodes.LagPath, HandlePeerWith(NodesEndpoint.ReceiveLagReportAsync)).WithMetadata(noLogin);
        routes.MapGet(PeerNodes.ErrorsPath, HandlePeerWith(NodesEndpoint.GetQueryErrorsAsync)).WithMetadata(noLogin);
        routes.MapGet(PeerNodes.StatisticsPath, HandlePeerWith(NodesEndpoint.GetTopicStatisticsAsync))
            .WithMetadata(noLogin);
        routes.MapGet(PeerNodes.DroppedPath, HandlePeerWith(NodesEndpoint.GetDroppedRecordsAsync))
            .WithMetadata(noLogin);

        routes.MapGet("/is_valid_property/{property}", HandleWith(ServerEndpoints.ValidatePropertyAsync))
            .WithMetadata(noClusterRight);

        RequestDelegate HandleWith(Func<HttpContext, SqlNode, Task> handle) =>
            context => HandleRequestAsync(context, node, handle);

        RequestDelegate HandlePeerWith(Func<HttpContext, SqlNode, Task> handle) =>
            HandleWith(NodesEndpoint.RestrictToNodes(handle));
    }

    private static async Task HandleRequestAsync(
        HttpContext context, Func<CancellationToken, Task<SqlNode>> getNode, Func<HttpContext, SqlNode, Task> handle)
    {
        try
        {
            var ready = await getNode(context.RequestAborted);
            using var budget = StatementBudget.Begin(ready.Options.Memory, context.RequestAborted);
            await handle(context, ready);
        }
        catch (Exception e) when (!context.Response.HasStarted && ToApiError(e) is { } error)
        {
            var httpStatus = error.Code / 100;
            await ApiJson.RespondAsync(
                context, ApiJson.Serialize(writer => ApiJson.WriteError(writer, error)), httpStatus);
        }
    }

    /// <summary>
    /// Maps an exception to an API error. Returns null for an internal error, which neither the request nor the cluster
    /// caused; the host then logs the exception and responds with status 500.
    /// </summary>
    internal static ApiException? ToApiError(Exception e) => e switch
    {
        ApiException known => known,
        RejectedException { ErrorCode: >= ApiException.BadRequest } rejected =>
            new ApiException(rejected.ErrorCode, e.Message, e),
        RejectedException rejected => new ApiException(rejected.Status * 100, e.Message, e),
        Schemas.RegistryException { ErrorCode: HttpAccess.Forbidden } =>
            new ApiException(ApiException.Forbidden, e.Message, e),
        ClientException { Code: ErrorCode.MessageTooLarge } =>
            new ApiException(
                ApiException.TooLarge, "The statement or row is larger than its topic takes (max.message.bytes).", e),
        _ when e.GetBaseException() is OutOfMemoryException =>
            new ApiException(ApiException.ServerError, "The node is short of memory. Try again, or ask for less.", e),
        SqlException { IsRetriable: true } => new ApiException(ApiException.Unavailable, e.Message, e),
        SqlException => new ApiException(ApiException.BadRequest, e.Message, e),
        ClientException or Schemas.RegistryException => new ApiException(ApiException.ServerError, e.Message, e),
        _ => null,
    };
}
