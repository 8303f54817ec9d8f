using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Milena.RestProxy.V3.Documentation;

namespace Milena.RestProxy.V3;

/// <summary>
/// Adds routes below <c>/v3/clusters</c>, refuses requests about other clusters, and turns failures of the cluster into
/// errors of the API.
/// </summary>
internal sealed class ClusterRoutes(IEndpointRouteBuilder routes, Upstream upstream)
{
    private const string Clusters = "/v3/clusters";
    private const string ClusterId = "cluster_id";

    /// <summary>Cached, because it never changes.</summary>
    private string? _clusterId;

    public void Get(string path, Func<ClusterRequest, Task> handler, RouteDoc doc) =>
        Map(HttpMethods.Get, path, handler, doc);

    public IEndpointConventionBuilder Post(string path, Func<ClusterRequest, Task> handler, RouteDoc doc) =>
        Map(HttpMethods.Post, path, handler, doc);

    public void Put(string path, Func<ClusterRequest, Task> handler, RouteDoc doc) =>
        Map(HttpMethods.Put, path, handler, doc);

    public void Patch(string path, Func<ClusterRequest, Task> handler, RouteDoc doc) =>
        Map(HttpMethods.Patch, path, handler, doc);

    public void Delete(string path, Func<ClusterRequest, Task> handler, RouteDoc doc) =>
        Map(HttpMethods.Delete, path, handler, doc);

    /// <summary>Maps the route that lists all clusters. A proxy has exactly one.</summary>
    public void GetClusters(Func<ClusterRequest, Task> handler, RouteDoc doc) =>
        routes.MapMethods(Clusters, [HttpMethods.Get], context => InvokeHandlerAsync(context, handler))
            .WithMetadata(doc);

    /// <param name="path">The path relative to the cluster's URL; empty for the cluster itself.</param>
    public IEndpointConventionBuilder Map(
        string method, string path, Func<ClusterRequest, Task> handler, RouteDoc doc) =>
        routes.MapMethods(
            $"{Clusters}/{{{ClusterId}}}{path}",
            [method],
            context => InvokeHandlerAsync(context, handler)).WithMetadata(doc);

    private async Task InvokeHandlerAsync(HttpContext context, Func<ClusterRequest, Task> handler)
    {
        try
        {
            var client = await upstream.GetClientAsync(context);
            _clusterId ??= (await client.Admin.DescribeClusterAsync(cancellation: context.RequestAborted)).Id;
            var id = _clusterId ?? "";
            if (context.PathValue(ClusterId) is { } requestedId && requestedId != id)
            {
                throw V3Errors.NotFound($"This proxy serves the cluster '{id}', and not '{requestedId}'.");
            }

            await handler(new ClusterRequest(context, client, id));
        }
        catch (ClientException e)
        {
            throw V3Errors.FromClusterError(e);
        }
    }
}
