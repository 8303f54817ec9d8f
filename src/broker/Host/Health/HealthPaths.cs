using System.Buffers;
using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Milena.Http;
using Milena.Metadata.Controller.Balancing;
using Milena.Metrics;
using Milena.Host.Metrics;

namespace Milena.Host.Health;

/// <summary>Serves the requests of <see cref="HealthEndpoints"/>.</summary>
internal sealed class HealthPaths
{
    private static readonly string[] Starting = ["It starts"];

    /// <summary>How long a probe waits for a new result before it gets the last one. Kubernetes gives a probe one second.</summary>
    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromMilliseconds(300);

    private volatile NodeHealth? _node;
    private volatile MetricsPage? _metrics;

    public static IReadOnlyList<string> All { get; } =
        ["/health/live", "/health/startup", "/health/ready", "/health/safe-to-restart", "/metrics", "/decommission", "/drain"];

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

    public Task RespondAsync(HttpContext context)
    {
        var request = context.Request;
        return (request.Path.Value?.TrimEnd('/'), request.Method) switch
        {
            ("/health/live", "GET") => WriteAsync(context, isUp: true, []),
            ("/health/startup", "GET") when _node is null => WriteAsync(context, isUp: false, Starting),
            ("/health/startup", "GET") => WriteAsync(context, isUp: true, []),
            ("/health/ready", "GET") => ReadyAsync(context),
            ("/health/safe-to-restart", "GET") => SafeToRestartAsync(context),
            ("/metrics", "GET") => MetricsAsync(context),
            ("/decommission" or "/drain", _) when _node is { Broker: null } => EndAsync(context, StatusCodes.Status404NotFound),
            ("/decommission", "GET") => DecommissionAsync(context),
            ("/drain", "GET") => DrainedAsync(context, StatusCodes.Status200OK),
            ("/drain", "POST") => ChangeAsync(context, broker => broker.Drain()),
            ("/drain", "DELETE") => ChangeAsync(context, broker => broker.Return()),
            ({ } path, _) when All.Contains(path) => EndAsync(context, StatusCodes.Status405MethodNotAllowed),
            _ => EndAsync(context, StatusCodes.Status404NotFound),
        };
    }

    /// <summary>The cluster's alerts do not make a node unready: clients would be sent away from all nodes at once.</summary>
    private async Task ReadyAsync(HttpContext context)
    {
        if (_node is not { } node)
        {
            await WriteAsync(context, isUp: false, Starting);
            return;
        }

        var warnings = await Task.WhenAll(node.Checks.Select(check => check.FindWarningsAsync(ProbeTimeout, context.RequestAborted)));
        var reasons = node.NotReady();
        await WriteAsync(context, reasons.IsEmpty, reasons, [.. warnings.SelectMany(found => found)]);
    }

    private Task SafeToRestartAsync(HttpContext context)
    {
        var safety = _node?.SafeToRestart() ?? new RestartSafety([.. Starting], 0);
        return WriteAsync(context, ToStatusCode(safety.IsSafe), json =>
        {
            json.WriteBoolean("safe", safety.IsSafe);
            WriteReasons(json, safety.Reasons);
            json.WriteNumber("interruptedPartitions", safety.Interrupted);
        });
    }

    private async Task MetricsAsync(HttpContext context)
    {
        if (_metrics is not { } metrics)
        {
            await WriteAsync(context, isUp: false, Starting);
            return;
        }

        var page = await metrics.WriteAsync(context.RequestAborted);
        context.Response.ContentType = MetricsText.MediaType;
        context.Response.ContentLength = page.Length;
        await context.Response.Body.WriteAsync(page, context.RequestAborted);
    }

    private Task DecommissionAsync(HttpContext context)
    {
        if (_node?.Broker is not { } broker)
        {
            return WriteAsync(context, isUp: false, Starting);
        }

        return WriteAsync(context, StatusCodes.Status200OK, json =>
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

    private async Task ChangeAsync(HttpContext context, Func<BrokerHealth, Task<bool>> change)
    {
        var isDone = false;
        if (_node?.Broker is { } broker)
        {
            isDone = await change(broker);
        }

        await DrainedAsync(context, ToStatusCode(isDone));
    }

    private Task DrainedAsync(HttpContext context, int status) =>
        WriteAsync(context, status, json => json.WriteBoolean("drained", _node?.Broker?.IsDrained == true));

    /// <param name="warnings">Left out where there are none.</param>
    private static Task WriteAsync(
        HttpContext context, bool isUp, IReadOnlyCollection<string> reasons, IReadOnlyCollection<string>? warnings = null)
    {
        return WriteAsync(context, ToStatusCode(isUp), json =>
        {
            json.WriteString("status", isUp ? "UP" : "DOWN");
            WriteReasons(json, reasons);
            if (warnings is { Count: > 0 })
            {
                WriteTexts(json, "warnings", warnings);
            }
        });
    }

    private static int ToStatusCode(bool isSuccess) =>
        isSuccess ? StatusCodes.Status200OK : StatusCodes.Status503ServiceUnavailable;

    private static Task WriteAsync(HttpContext context, int status, Action<Utf8JsonWriter> write)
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

    private static void WriteReasons(Utf8JsonWriter json, IEnumerable<string> reasons) => WriteTexts(json, "reasons", reasons);

    private static void WriteTexts(Utf8JsonWriter json, string name, IEnumerable<string> texts)
    {
        json.WriteStartArray(name);
        foreach (var text in texts)
        {
            json.WriteStringValue(text);
        }

        json.WriteEndArray();
    }

    private static Task EndAsync(HttpContext context, int status)
    {
        context.Response.StatusCode = status;
        context.Response.ContentLength = 0;
        return Task.CompletedTask;
    }
}
