using Milena.RestProxy.V3.Documentation;
using Milena.RestProxy.V3.Resources;

namespace Milena.RestProxy.V3.Administration;

/// <summary>The cluster and its brokers.</summary>
internal static class ClusterEndpoints
{
    public static void Map(ClusterRoutes routes)
    {
        routes.GetClusters(
            ListClustersAsync,
            new RouteDoc("The clusters that the proxy serves: one.") { Response = typeof(Collection<ClusterData>) });
        routes.Get("", GetClusterAsync, new RouteDoc("The cluster.") { Response = typeof(ClusterData) });
        routes.Get(
            "/brokers", ListBrokersAsync, new RouteDoc("The brokers.") { Response = typeof(Collection<BrokerData>) });
        routes.Get("/brokers/{broker_id}", GetBrokerAsync, new RouteDoc("A broker.") { Response = typeof(BrokerData) });
    }

    private static async Task ListClustersAsync(ClusterRequest request)
    {
        var description = await request.Admin.DescribeClusterAsync(cancellation: request.Cancellation);
        var cluster = ClusterData.Of(request.Cluster, description);
        var clusters = Collection<ClusterData>.Of(ClusterData.Name, Place.Clusters(request.Http.Request), [cluster]);
        await request.RespondAsync(clusters, V3Json.Relaxed.CollectionClusterData);
    }

    private static async Task GetClusterAsync(ClusterRequest request)
    {
        var description = await request.Admin.DescribeClusterAsync(cancellation: request.Cancellation);
        await request.RespondAsync(ClusterData.Of(request.Cluster, description), V3Json.Relaxed.ClusterData);
    }

    private static async Task ListBrokersAsync(ClusterRequest request)
    {
        var cluster = await request.Admin.DescribeClusterAsync(cancellation: request.Cancellation);
        var brokers = cluster.Brokers.Select(broker => BrokerData.Of(request.Cluster, request.ClusterId, broker));
        await request.RespondAsync(
            Collection<BrokerData>.Of(BrokerData.Name, request.Cluster.AppendPath("brokers"), brokers),
            V3Json.Relaxed.CollectionBrokerData);
    }

    private static async Task GetBrokerAsync(ClusterRequest request)
    {
        var id = request.GetPathNumber("broker_id");
        var cluster = await request.Admin.DescribeClusterAsync(cancellation: request.Cancellation);
        var broker = cluster.Brokers.FirstOrDefault(broker => broker.Id == id)
            ?? throw V3Errors.NotFound($"No running broker has the id {id}. The cluster's /brokers lists them.");
        await request.RespondAsync(
            BrokerData.Of(request.Cluster, request.ClusterId, broker), V3Json.Relaxed.BrokerData);
    }
}
