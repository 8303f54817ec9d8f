using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Milena.Http;

namespace Milena.Connect.Runtime.Rest;

/// <summary>The paths of Kafka Connect's REST interface.</summary>
internal static class ConnectRoutes
{
    public static void Map(
        IEndpointRouteBuilder routes,
        ConnectRequests requests,
        ConnectorEndpoints connectors,
        LogLevels levels,
        ConnectOptions options)
    {
        var states = new StateEndpoints(requests);
        var offsets = new OffsetEndpoints(requests);
        var plugins = new PluginEndpoints(requests);

        routes.MapGet("/", connectors.ShowWorkerAsync);
        routes.MapGet("/health", connectors.ShowHealthAsync).WithMetadata(new OpenToEverybody());
        routes.MapGet("/connectors", connectors.ListAsync);
        routes.MapPost("/connectors", connectors.CreateAsync);
        Map("GET", "/connectors/{connector}", connectors.GetAsync);
        Map("DELETE", "/connectors/{connector}", connectors.DeleteAsync);
        Map("GET", "/connectors/{connector}/config", connectors.GetConfigAsync);
        Map("PUT", "/connectors/{connector}/config", connectors.PutConfigAsync);
        Map("PATCH", "/connectors/{connector}/config", connectors.PatchConfigAsync);
        Map("GET", "/connectors/{connector}/tasks", connectors.ListTasksAsync);

        Map("GET", "/connectors/{connector}/status", states.GetAsync);
        Map("GET", "/connectors/{connector}/tasks/{task}/status", states.GetTaskAsync);
        Map("PUT", "/connectors/{connector}/pause", context => states.SetTargetAsync(context, TargetState.Paused));
        Map("PUT", "/connectors/{connector}/resume", context => states.SetTargetAsync(context, TargetState.Started));
        Map("PUT", "/connectors/{connector}/stop", context => states.SetTargetAsync(context, TargetState.Stopped));
        Map("PUT", "/connectors/{connector}/fence", states.FenceAsync);
        Map("POST", "/connectors/{connector}/restart", states.RestartAsync);
        Map("POST", "/connectors/{connector}/tasks/{task}/restart", states.RestartTaskAsync);
        Map("GET", "/connectors/{connector}/topics", states.ListTopicsAsync);
        Map("PUT", "/connectors/{connector}/topics/reset", states.ResetTopicsAsync);

        Map("GET", "/connectors/{connector}/offsets", offsets.GetAsync);
        Map("PATCH", "/connectors/{connector}/offsets", offsets.ChangeAsync);
        Map("DELETE", "/connectors/{connector}/offsets", offsets.ResetAsync);

        var sinkLogs = new SinkLogEndpoints(requests);
        Map("GET", "/connectors/{connector}/log-ids", sinkLogs.GetAsync);
        Map("PATCH", "/connectors/{connector}/log-ids", sinkLogs.ChangeAsync);

        routes.MapGet("/connector-plugins", plugins.ListAsync);
        Map("GET", "/connector-plugins/{plugin}/config", plugins.DescribeAsync);
        Map("PUT", "/connector-plugins/{plugin}/config/validate", plugins.ValidateAsync);
        Map("POST", "/connector-plugins/{plugin}/preview", new PreviewEndpoint(requests, options.PreviewTimeout)
            .ShowAsync);

        var packages = new PackageEndpoints(requests, options);
        routes.MapGet("/connector-packages", packages.ListAsync);
        Map("PUT", "/connector-packages/{package}", packages.InstallAsync);
        Map("DELETE", "/connector-packages/{package}", packages.RemoveAsync);

        var loggers = new LoggerEndpoints(requests, levels);
        routes.MapGet("/admin/loggers", loggers.ListAsync);
        Map("GET", "/admin/loggers/{logger}", loggers.GetAsync);
        Map("PUT", "/admin/loggers/{logger}", loggers.SetAsync);

        void Map(string method, string path, RequestDelegate handle) => routes.MapMethods(path, [method], handle);
    }
}
