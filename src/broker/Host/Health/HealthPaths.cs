using System.Buffers;
using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Milena.Http;
using Milena.Metadata.Controller.Balancing;
using Milena.Metrics;
using Milena.Host.Metrics;

namespace Milena.Host.Health;

/// <summary>Serves the requests of <see cref="HealthEndpoints"/>.</summary>
/// <param name="needsLogin">See <see cref="Configuration.NodeConfiguration.MetricsNeedLogin"/>.</param>
/// <param name="needsTls">Whether a connection without TLS gets only the status codes of probes.</param>
internal sealed class HealthPaths(bool needsLogin, bool needsTls)
{
    /// <summary>
    /// How long a probe waits for a new result before it gets the last one. Kubernetes gives a probe one second.
    /// </summary>
    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromMilliseconds(300);

    private volatile NodeHealth? _node;
    private volatile MetricsPage? _metrics;

    public static IReadOnlyList<string> All { get; } =
        [
            "/health/live", "/health/startup", "/health/ready", "/health/safe-to-restart", "/metrics", "/decommission",
            "/drain",
        ];

    /// <summary>The node that runs now; null while none does.</summary>
    public NodeHealth? Node
    {
        get => _node;
        set => _node = value;
    }

    /// <summary>The metrics of the running node.</summary>
    public MetricsPage? Metrics
    {
        get => _metrics;
        set => _metrics = value;
    }

    /// <summary>What the node waits for while it starts.</summary>
    public NodeWait? Wait { get; set; }

    private string[] StartingReasons => Wait?.Reason is { } reason ? ["It starts", reason] : ["It starts"];

    public async Task RespondAsync(HttpContext context)
    {
        var request = context.Request;
        var path = request.Path.Value?.TrimEnd('/');
        var node = _node;
        var lacksTls = needsTls && !request.IsHttps;
        var hasLogin = request.Headers.Authorization.Count > 0 || context.Connection.ClientCertificate is not null;

        // A node that starts cannot check a login yet, and probes send none.
        if (lacksTls || (needsLogin && (node is null || !hasLogin)))
        {
            var isUp = HttpMethods.IsGet(request.Method) ? Probe(path, node) : null;
            if (isUp is not null || node is null)
            {
                await WriteEmptyResponseAsync(context, ToStatusCode(isUp == true));
                return;
            }
        }

        if (lacksTls)
        {
            // No challenge is sent, and no password is checked.
            throw new RejectedException(
                StatusCodes.Status403Forbidden, "Use https://. Without TLS, this port serves only /health/*.");
        }

        if (node is not null)
        {
            await node.Guard.AuthorizeAsync(context);
        }

        await RouteAsync(context, path, node);
    }

    /// <returns>Null if the path is no probe.</returns>
    private static bool? Probe(string? path, NodeHealth? node) => path switch
    {
        "/health/live" => true,
        "/health/startup" => node is not null,
        "/health/ready" => node is not null && node.NotReady().IsEmpty,
        "/health/safe-to-restart" => node is not null && node.SafeToRestart().IsSafe,
        _ => null,
    };

    /// <param name="node">The node that has authorized the request.</param>
    private Task RouteAsync(HttpContext context, string? requestPath, NodeHealth? node)
    {
        return (requestPath, context.Request.Method) switch
        {
            ("/health/live", "GET") => WriteProbeResultAsync(context, isUp: true, reasons: []),
            ("/health/startup", "GET") when _node is null =>
                WriteProbeResultAsync(context, isUp: false, StartingReasons),
            ("/health/startup", "GET") => WriteProbeResultAsync(context, isUp: true, reasons: []),
            ("/health/ready", "GET") => WriteReadinessAsync(context),
            ("/health/safe-to-restart", "GET") => WriteRestartSafetyAsync(context),
            ("/metrics", "GET") => WriteMetricsAsync(context),
            ("/decommission" or "/drain", _) when _node is { Broker: null } =>
                WriteEmptyResponseAsync(context, StatusCodes.Status404NotFound),
            ("/decommission", "GET") => WriteDecommissionProgressAsync(context),
            ("/drain", "GET") => WriteDrainStateAsync(context, StatusCodes.Status200OK),
            ("/drain", "POST") => ChangeDrainStateAsync(context, node, broker => broker.Drain()),
            ("/drain", "DELETE") => ChangeDrainStateAsync(context, node, broker => broker.Return()),
            ({ } path, _) when All.Contains(path) =>
                WriteEmptyResponseAsync(context, StatusCodes.Status405MethodNotAllowed),
            _ => WriteEmptyResponseAsync(context, StatusCodes.Status404NotFound),
        };
    }

    /// <summary>
    /// Cluster-wide alerts are reported only as warnings. If they failed the probe, all nodes would become unready at
    /// the same time.
    /// </summary>
    private async Task WriteReadinessAsync(HttpContext context)
    {
        if (_node is not { } node)
        {
            await WriteProbeResultAsync(context, isUp: false, StartingReasons);
            return;
        }

        var warnings = await Task.WhenAll(
            node.Checks.Select(check => check.FindWarningsAsync(ProbeTimeout, context.RequestAborted)));
        var reasons = node.NotReady();
        await WriteProbeResultAsync(context, reasons.IsEmpty, reasons, [.. warnings.SelectMany(found => found)]);
    }

    private Task WriteRestartSafetyAsync(HttpContext context)
    {
        var safety = _node?.SafeToRestart() ?? new RestartSafety([.. StartingReasons], Interrupted: 0);
        return WriteJsonAsync(context, ToStatusCode(safety.IsSafe), json =>
        {
            json.WriteBoolean("safe", safety.IsSafe);
            WriteReasons(json, safety.Reasons);
            json.WriteNumber("interruptedPartitions", safety.Interrupted);
        });
    }

    private async Task WriteMetricsAsync(HttpContext context)
    {
        if (_metrics is not { } metrics)
        {
            await WriteProbeResultAsync(context, isUp: false, StartingReasons);
            return;
        }

        var page = await metrics.WriteAsync(context.RequestAborted);
        context.Response.ContentType = MetricsText.MediaType;
        context.Response.ContentLength = page.Length;
        await context.Response.Body.WriteAsync(page, context.RequestAborted);
    }

    private Task WriteDecommissionProgressAsync(HttpContext context)
    {
        if (_node?.Broker is not { } broker)
        {
            return WriteProbeResultAsync(context, isUp: false, StartingReasons);
        }

        return WriteJsonAsync(context, StatusCodes.Status200OK, json =>
        {
            json.WriteStartArray("brokers");
            foreach (var progress in DecommissionProgress.Of(broker.Image()))
            {
                json.WriteStartObject();
                json.WriteNumber("id", progress.BrokerId);
                json.WriteBoolean("empty", progress.IsEmpty);
                json.WriteNumber("replicas", progress.Replicas);
                json.WriteNumber("moving", progress.Moving);
                WriteReasons(json, progress.Reasons);
                json.WriteEndObject();
            }

            json.WriteEndArray();
        });
    }

    private async Task ChangeDrainStateAsync(
        HttpContext context, NodeHealth? node, Func<BrokerHealth, Task<bool>> change)
    {
        var isDone = node?.Broker is { } broker && await change(broker);
        await WriteDrainStateAsync(context, ToStatusCode(isDone));
    }

    private Task WriteDrainStateAsync(HttpContext context, int status) =>
        WriteJsonAsync(context, status, json => json.WriteBoolean("drained", _node?.Broker?.IsDrained == true));

    /// <param name="warnings">Omitted from the response if null or empty.</param>
    private static Task WriteProbeResultAsync(
        HttpContext context,
        bool isUp,
        IReadOnlyCollection<string> reasons,
        IReadOnlyCollection<string>? warnings = null)
    {
        return WriteJsonAsync(context, ToStatusCode(isUp), json =>
        {
            json.WriteString("status", isUp ? "UP" : "DOWN");
            WriteReasons(json, reasons);
            if (warnings is { Count: > 0 })
            {
                WriteStringArray(json, "warnings", warnings);
            }
        });
    }

    private static int ToStatusCode(bool isSuccess) =>
        isSuccess ? StatusCodes.Status200OK : StatusCodes.Status503ServiceUnavailable;

    private static Task WriteJsonAsync(HttpContext context, int status, Action<Utf8JsonWriter> write)
    {
        var body = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(body))
        {
            json.WriteStartObject();
            write(json);
            json.WriteEndObject();
        }

        return context.WriteAsync(body.WrittenMemory, status);
    }

    private static void WriteReasons(Utf8JsonWriter json, IEnumerable<string> reasons) =>
        WriteStringArray(json, "reasons", reasons);

    private static void WriteStringArray(Utf8JsonWriter json, string name, IEnumerable<string> texts)
    {
        json.WriteStartArray(name);
        foreach (var text in texts)
        {
            json.WriteStringValue(text);
        }

        json.WriteEndArray();
    }

    private static Task WriteEmptyResponseAsync(HttpContext context, int status)
    {
        context.Response.StatusCode = status;
        context.Response.ContentLength = 0;
        return Task.CompletedTask;
    }
}
