using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Milena.Sql.Server.Running;

namespace Milena.Sql.Server.Api;

/// <summary>The endpoints that nodes call on each other, and the status of the whole cluster.</summary>
internal static class NodesEndpoint
{
    /// <summary><c>GET /clusterStatus</c>: the nodes that take part in queries, and what each of them reads.</summary>
    public static async Task GetClusterStatusAsync(HttpContext context, SqlNode node)
    {
        await node.Peers.RefreshAsync(node.Engine.Queries, context.RequestAborted);
        var alive = await node.Peers.HeartbeatAsync(context.RequestAborted);
        var stores = node.Engine.Queries.ToDictionary(query => query.Id, query => query.Topology.Stores.Keys);
        var now = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        await ServerEndpoints.RespondAsync(context, writer =>
        {
            writer.WriteStartObject("clusterStatus");
            foreach (var (address, queries) in node.Peers.PeerAssignments.Prepend(
                new(node.Address, node.Peers.LocalAssignments)))
            {
                writer.WriteStartObject(address);
                writer.WriteBoolean("hostAlive", address == node.Address || alive.Contains(address));
                writer.WriteNumber("lastStatusUpdateMs", now);
                writer.WriteStartObject("activeStandbyPerQuery");
                foreach (var (query, partitions) in queries.Where(query => query.Value.Count > 0))
                {
                    writer.WriteStartObject(query);
                    WriteList(writer, "activeStores", stores.GetValueOrDefault(query, []), writer.WriteStringValue);
                    WriteList(writer, "activePartitions", partitions, partition =>
                    {
                        writer.WriteStartObject();
                        writer.WriteString("topic", partition.Topic);
                        writer.WriteNumber("partition", partition.Partition);
                        writer.WriteEndObject();
                    });
                    WriteList(writer, "standByStores", Array.Empty<string>(), writer.WriteStringValue);
                    WriteList(writer, "standByPartitions", Array.Empty<string>(), writer.WriteStringValue);
                    writer.WriteEndObject();
                }

                writer.WriteEndObject();
                writer.WritePropertyName("hostStoreLags");
                JsonSerializer.Serialize(writer, node.Lags.GetLags(address), ReportJson.Default.StoreLags);
                writer.WriteEndObject();
            }

            writer.WriteEndObject();
        });
    }

    /// <summary>Wraps a handler so that it requires the nodes' shared secret, if one is configured.</summary>
    public static Func<HttpContext, SqlNode, Task> RestrictToNodes(Func<HttpContext, SqlNode, Task> handle) =>
        (context, node) =>
        {
            if (node.Options.NodeSecret is { } secret)
            {
                var actual = Encoding.UTF8.GetBytes(context.Request.Headers.Authorization.ToString());
                var expected = Encoding.UTF8.GetBytes($"{PeerNodes.Scheme} {secret}");
                if (!CryptographicOperations.FixedTimeEquals(actual, expected))
                {
                    throw new ApiException(ApiException.NotLoggedIn, "This path is for other nodes of the cluster.");
                }
            }

            return handle(context, node);
        };

    /// <summary><c>POST /heartbeat</c>: another node checks whether this node is alive.</summary>
    public static async Task HeartbeatAsync(HttpContext context, SqlNode node)
    {
        if ((await Requests.ReadAsync(context, ReportJson.Default.Heartbeat)).Host is null)
        {
            throw CreateMissingHostError("hostInfo");
        }

        await RespondOkAsync(context);
    }

    /// <summary><c>POST /lag</c>: another node reports how far it has restored its state.</summary>
    public static async Task ReceiveLagReportAsync(HttpContext context, SqlNode node)
    {
        var report = await Requests.ReadAsync(context, ReportJson.Default.LagReport);
        var host = report.Host ?? throw CreateMissingHostError("ksqlHost");
        var lags = report.Lags ?? throw new ApiException(
            ApiException.BadRequest, "The request has no lags. They are the member \"hostStoreLags\" of the body.");
        node.Notices.StoreNotices(report.FailedQueries ?? []);
        await node.Lags.StoreReportAsync(host, lags, context.RequestAborted);
        await RespondOkAsync(context);
    }

    /// <summary>
    /// <c>GET /queryErrors</c>: the errors of this node's queries. Other nodes show them when they describe a query.
    /// </summary>
    public static Task GetQueryErrorsAsync(HttpContext context, SqlNode node) =>
        ApiJson.RespondAsync(
            context,
            JsonSerializer.SerializeToUtf8Bytes(node.Failures, ErrorsJson.Default.IReadOnlyDictionaryStringQueryError));

    /// <summary>
    /// <c>GET /topicStatistics</c>: the counts of records that this node's queries have read and written. Other nodes
    /// include them in DESCRIBE EXTENDED.
    /// </summary>
    public static Task GetTopicStatisticsAsync(HttpContext context, SqlNode node) =>
        ApiJson.RespondAsync(
            context, JsonSerializer.SerializeToUtf8Bytes(node.Statistics, ErrorsJson.Default.Statistics));

    /// <summary>
    /// <c>GET /droppedRecords</c>: the counts of records that this node's queries have dropped. Other nodes add them to
    /// their own counts.
    /// </summary>
    public static Task GetDroppedRecordsAsync(HttpContext context, SqlNode node) =>
        ApiJson.RespondAsync(context, JsonSerializer.SerializeToUtf8Bytes(node.Dropped, ErrorsJson.Default.Dropped));

    private static void WriteList<T>(Utf8JsonWriter writer, string name, IEnumerable<T> items, Action<T> write)
    {
        writer.WriteStartArray(name);
        foreach (var item in items)
        {
            write(item);
        }

        writer.WriteEndArray();
    }

    private static Task RespondOkAsync(HttpContext context) =>
        ServerEndpoints.RespondAsync(context, writer => writer.WriteBoolean("isOk", true));

    private static ApiException CreateMissingHostError(string member) =>
        new(ApiException.BadRequest, $"The request does not say which node sends it. That is the member \"{member}\" of the body, as host:port.");
}
