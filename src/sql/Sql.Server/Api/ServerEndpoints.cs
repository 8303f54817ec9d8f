using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Milena.Client;
using Milena.Http;
using Milena.Sql.Server.Running;

namespace Milena.Sql.Server.Api;

/// <summary>The endpoints that report on the server and on the status of statements.</summary>
internal static class ServerEndpoints
{
    /// <summary>The version of ksqlDB whose API this server implements. Clients of ksqlDB check it.</summary>
    private const string Version = "0.29.0";

    /// <summary><c>GET /info</c></summary>
    public static async Task GetInfoAsync(HttpContext context, SqlNode node)
    {
        var cluster = await node.Client.Admin.DescribeClusterAsync(cancellation: context.RequestAborted);
        await RespondAsync(context, writer =>
        {
            writer.WriteStartObject("KsqlServerInfo");
            writer.WriteString("version", Version);
            writer.WriteString("kafkaClusterId", cluster.Id);
            writer.WriteString("ksqlServiceId", node.Options.ServiceId);
            writer.WriteString("serverStatus", "RUNNING");
            writer.WriteEndObject();
        });
    }

    /// <summary><c>GET /healthcheck</c></summary>
    public static async Task CheckHealthAsync(HttpContext context, SqlNode node)
    {
        var isClusterReachable = true;
        try
        {
            if (node.Options.QueriesFile is null)
            {
                await node.Client.Admin.DescribeTopicAsync(
                    node.Options.CommandTopic, cancellation: context.RequestAborted);
            }
            else
            {
                await node.Client.Admin.DescribeClusterAsync(cancellation: context.RequestAborted);
            }
        }
        catch (ClientException)
        {
            isClusterReachable = false;
        }

        await RespondAsync(
            context,
            writer =>
            {
                writer.WriteBoolean("isHealthy", isClusterReachable);
                writer.WriteStartObject("details");
                foreach (var (name, isHealthy) in new[]
                {
                    ("metastore", true),
                    ("kafka", isClusterReachable),
                    ("commandRunner", true),
                })
                {
                    writer.WriteStartObject(name);
                    writer.WriteBoolean("isHealthy", isHealthy);
                    writer.WriteEndObject();
                }

                writer.WriteEndObject();
                writer.WriteString("serverState", "READY");
            },
            isClusterReachable ? StatusCodes.Status200OK : StatusCodes.Status503ServiceUnavailable);
    }

    /// <summary><c>GET /v1/metadata</c></summary>
    public static async Task GetMetadataAsync(HttpContext context, SqlNode node)
    {
        var cluster = await node.Client.Admin.DescribeClusterAsync(cancellation: context.RequestAborted);
        await RespondAsync(context, writer =>
        {
            writer.WriteString("version", Version);
            writer.WriteStartObject("clusterId");
            WriteClusterId(writer, cluster.Id, node);
            writer.WriteEndObject();
        });
    }

    /// <summary><c>GET /v1/metadata/id</c></summary>
    public static async Task GetClusterIdAsync(HttpContext context, SqlNode node)
    {
        var cluster = await node.Client.Admin.DescribeClusterAsync(cancellation: context.RequestAborted);
        await RespondAsync(context, writer => WriteClusterId(writer, cluster.Id, node));
    }

    /// <summary><c>GET /status</c>: the status of the latest statement for each command ID.</summary>
    public static Task ListCommandStatusesAsync(HttpContext context, SqlNode node) => RespondAsync(context, writer =>
    {
        writer.WriteStartObject("commandStatuses");
        foreach (var outcome in node.Outcomes.Values.OrderBy(outcome => outcome.Number))
        {
            writer.WriteString(outcome.CommandId, outcome.Status);
        }

        writer.WriteEndObject();
    });

    /// <summary><c>GET /status/{type}/{entity}/{action}</c></summary>
    public static Task GetCommandStatusAsync(HttpContext context, SqlNode node)
    {
        var type = context.PathValue("type");
        var entity = context.PathValue("entity");
        var action = context.PathValue("action");
        var outcome = node.Outcomes.GetValueOrDefault($"{type}/{entity}/{action}")
            ?? node.Outcomes.GetValueOrDefault($"{type}/`{entity}`/{action}")
                ?? throw new ApiException(ApiException.NotFound, "Command not found");
        return RespondAsync(context, writer => StatementsEndpoint.WriteStatus(writer, outcome));
    }

    /// <summary><c>GET /is_valid_property/{property}</c></summary>
    public static Task ValidatePropertyAsync(HttpContext context, SqlNode node)
    {
        var name = context.PathValue("property")!;
        if (name.Equals(DialectSetting.Name, StringComparison.OrdinalIgnoreCase))
        {
            return ApiJson.RespondAsync(context, "true"u8.ToArray());
        }

        if (!KnownSettings.Has(name))
        {
            var hint = KnownSettings.Session.Nearest(name) is { } nearest ? $" Did you mean '{nearest}'?" : "";
            throw new ApiException(
                ApiException.BadRequest, $"'{name}' is not a known property. SHOW PROPERTIES lists them.{hint}");
        }

        // ksqlDB clients expect a plain Boolean, so a warning is returned only with ?warning=true.
        if (context.Request.Query["warning"] == "true" && KnownSettings.Session.Check(name) is { } warning)
        {
            return RespondAsync(context, writer => writer.WriteString("warning", warning));
        }

        return ApiJson.RespondAsync(context, "true"u8.ToArray());
    }

    internal static Task RespondAsync(
        HttpContext context, Action<Utf8JsonWriter> write, int status = StatusCodes.Status200OK)
    {
        var json = ApiJson.Serialize(writer =>
        {
            writer.WriteStartObject();
            write(writer);
            writer.WriteEndObject();
        });
        return ApiJson.RespondAsync(context, json, status);
    }

    private static void WriteClusterId(Utf8JsonWriter writer, string? cluster, SqlNode node)
    {
        writer.WriteString("id", "");
        writer.WriteStartObject("scope");
        writer.WriteStartArray("path");
        writer.WriteEndArray();
        writer.WriteStartObject("clusters");
        writer.WriteString("kafka-cluster", cluster);
        writer.WriteString("ksql-cluster", node.Options.ServiceId);
        writer.WriteEndObject();
        writer.WriteEndObject();
    }
}
