using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Milena.Client;
using Milena.Http;

namespace Milena.Connect.Runtime.Rest;

/// <summary>
/// What all endpoints share: the worker, the connector named in the path, and settings parsed from JSON.
/// </summary>
internal sealed class ConnectRequests(Func<CancellationToken, Task<Worker>> waitForWorker)
{
    /// <summary>
    /// How long a read request waits for the worker to catch up with its topics while the cluster cannot confirm which
    /// workers are alive. The wait is short because the response marks the states as unconfirmed in any case.
    /// </summary>
    private static readonly TimeSpan UnconfirmedTimeout = TimeSpan.FromSeconds(2);

    /// <summary>The worker, after it has read all changes that other workers made before this request.</summary>
    public Task<Worker> GetWorkerAsync(HttpContext context) =>
        CatchUpAsync(AllowsStaleState(context.Request), context.RequestAborted);

    /// <inheritdoc cref="GetWorkerAsync(HttpContext)"/>
    public Task<Worker> WorkerAsync(CancellationToken cancellation) => CatchUpAsync(mayBeStale: false, cancellation);

    /// <summary>
    /// True for reads of connectors and plug-ins. Offsets are excluded, because a mirror copies them to another cluster
    /// and needs current values.
    /// </summary>
    private static bool AllowsStaleState(HttpRequest request)
    {
        if (!HttpMethods.IsGet(request.Method))
        {
            return false;
        }

        var segments = request.Path.Value?.Split('/');
        var isAboutConnectors = segments is [_, "connectors" or "connector-plugins", ..];
        var isAboutOffsets = segments is [_, _, _, "offsets" or "log-ids", ..];
        return isAboutConnectors && !isAboutOffsets;
    }

    private async Task<Worker> CatchUpAsync(bool mayBeStale, CancellationToken cancellation)
    {
        try
        {
            var openWorker = await waitForWorker(cancellation);
            using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
            if (mayBeStale && openWorker.FindUnconfirmedReason() is not null)
            {
                timeout.CancelAfter(UnconfirmedTimeout);
            }

            try
            {
                await openWorker.Store.CatchUpAsync(timeout.Token);
            }
            catch (OperationCanceledException)
                when (timeout.IsCancellationRequested && !cancellation.IsCancellationRequested)
            {
                // The response has the last states that the worker has read, and says that they are unconfirmed.
            }

            return openWorker;
        }
        catch (ClientException e)
        {
            throw new RejectedException(
                StatusCodes.Status500InternalServerError, $"The worker cannot read its topics: {e.Message}", e);
        }
    }

    /// <param name="unknown">
    /// Creates the 404 message from the connector's name, for endpoints where Kafka's worker has a specific message.
    /// </param>
    /// <exception cref="RejectedException">The connector named in the path does not exist.</exception>
    public async Task<(Worker Worker, ConnectorConfig Connector)> GetConnectorAsync(
        HttpContext context, Func<string, string>? unknown = null)
    {
        var openWorker = await GetWorkerAsync(context);
        var name = context.PathValue("connector")!;
        if (openWorker.Store.Connectors.GetValueOrDefault(name) is { } connector)
        {
            return (openWorker, connector);
        }

        if (unknown is not null)
        {
            throw new RejectedException(StatusCodes.Status404NotFound, unknown(name));
        }

        throw NotFound(name);
    }

    /// <exception cref="RejectedException">The cluster has not created the topics in time.</exception>
    public static async Task CreateTopicsAsync(Worker worker, CancellationToken cancellation)
    {
        try
        {
            await worker.CreateTopicsAsync(cancellation);
        }
        catch (TimeoutException e)
        {
            throw new RejectedException(
                StatusCodes.Status503ServiceUnavailable,
                "The topics for connectors could not be created. The log of this worker has the reason.",
                e);
        }
    }

    public static RejectedException NotFound(string connector) =>
        new(StatusCodes.Status404NotFound, $"There is no connector '{connector}'. Create it, or check the name.");

    public static RejectedException BadRequest(string reason, Exception? cause = null) =>
        new(StatusCodes.Status400BadRequest, reason, cause);

    /// <summary>The body as JSON.</summary>
    /// <exception cref="RejectedException">The body is not a JSON object.</exception>
    public static async Task<JsonElement> ReadBodyAsync(HttpContext context)
    {
        try
        {
            using var document =
                await JsonDocument.ParseAsync(context.Request.Body, cancellationToken: context.RequestAborted);
            if (document.RootElement.ValueKind != JsonValueKind.Object)
            {
                throw BadRequest("The request's body must be a JSON object.");
            }

            return document.RootElement.Clone();
        }
        catch (JsonException e)
        {
            throw BadRequest($"The request's body cannot be read: {e.Message}", e);
        }
    }

    /// <summary>Reads settings as strings. Numbers and booleans may be written without quotes.</summary>
    /// <exception cref="RejectedException">A setting is an object or a list.</exception>
    public static Dictionary<string, string?> ReadSettings(JsonElement json)
    {
        if (json.ValueKind != JsonValueKind.Object)
        {
            throw BadRequest("The settings of a connector must be a JSON object.");
        }

        // If a name occurs twice, its last value wins.
        return json.EnumerateObject()
            .GroupBy(property => property.Name)
            .ToDictionary(group => group.Key, group => ReadSettingValue(group.Last()));
    }

    private static string? ReadSettingValue(JsonProperty setting) => setting.Value.ValueKind switch
    {
        JsonValueKind.Null => null,
        JsonValueKind.String => setting.Value.GetString(),
        JsonValueKind.True => "true",
        JsonValueKind.False => "false",
        JsonValueKind.Number => setting.Value.GetRawText(),
        _ => throw BadRequest(
            $"The setting '{setting.Name}' must be a text, a number or a boolean. Lists are texts with commas in between."),
    };

    public static bool ReadQueryFlag(HttpContext context, string name, bool otherwise = false)
    {
        if (!context.Request.Query.TryGetValue(name, out var values))
        {
            return otherwise;
        }

        return bool.TryParse(values, out var flag) && flag;
    }

    public static Task RespondAsync(
        HttpContext context, Action<Utf8JsonWriter> write, int status = StatusCodes.Status200OK) =>
        context.WriteAsync(StateJson.WriteValue(write), status);

    /// <summary>A response without a body.</summary>
    public static Task RespondAsync(HttpContext context, int status)
    {
        context.Response.StatusCode = status;
        return Task.CompletedTask;
    }

    public static void WriteStringArray(Utf8JsonWriter json, string name, IEnumerable<string> texts)
    {
        json.WriteStartArray(name);
        foreach (var text in texts)
        {
            json.WriteStringValue(text);
        }

        json.WriteEndArray();
    }

    public static void WriteSettings(Utf8JsonWriter json, IReadOnlyDictionary<string, string?> settings)
    {
        json.WriteStartObject();
        foreach (var (name, value) in settings)
        {
            json.WriteString(name, value);
        }

        json.WriteEndObject();
    }

    /// <summary>The connector's type, source or sink; <c>unknown</c> if this worker does not have its class.</summary>
    public static string GetConnectorType(Worker worker, IReadOnlyDictionary<string, string?> settings)
    {
        var className = settings.GetValueOrDefault(ConnectorSettings.Class);
        if (className is null || worker.Plugins.FindConnector(className) is not { } plugin)
        {
            return "unknown";
        }

        return PluginKinds.NameOf(plugin.Kind);
    }
}
