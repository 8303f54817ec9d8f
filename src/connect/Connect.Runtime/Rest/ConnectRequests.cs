using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Milena.Client;
using Milena.Http;

namespace Milena.Connect.Runtime.Rest;

/// <summary>What all endpoints share: the worker, the connector named in the path, and settings parsed from JSON.</summary>
internal sealed class ConnectRequests(Func<CancellationToken, Task<Worker>> worker)
{
    /// <summary>How long a request that shows connectors waits for the worker's topics while their states are unconfirmed anyway.</summary>
    private static readonly TimeSpan UnconfirmedTimeout = TimeSpan.FromSeconds(2);

    /// <summary>The worker, after it has read all changes that other workers made before this request.</summary>
    public Task<Worker> WorkerAsync(HttpContext context) => CatchUpAsync(
        HttpMethods.IsGet(context.Request.Method)
            && context.Request.Path.Value?.Split('/') is [_, "connectors" or "connector-plugins", ..] and not [_, _, _, "offsets", ..],
        context.RequestAborted);

    /// <inheritdoc cref="WorkerAsync(HttpContext)"/>
    public Task<Worker> WorkerAsync(CancellationToken cancellation) => CatchUpAsync(mayBeStale: false, cancellation);

    /// <param name="mayBeStale">False for changes, and for offsets, which mirrors copy.</param>
    private async Task<Worker> CatchUpAsync(bool mayBeStale, CancellationToken cancellation)
    {
        try
        {
            var found = await worker(cancellation);
            using var within = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
            within.CancelAfter(mayBeStale && found.FindUnconfirmed() is not null ? UnconfirmedTimeout : Timeout.InfiniteTimeSpan);
            try
            {
                await found.Store.CatchUpAsync(within.Token);
            }
            catch (OperationCanceledException) when (within.IsCancellationRequested && !cancellation.IsCancellationRequested)
            {
                // The response has the last states that the worker has read, and says that they are unconfirmed.
            }

            return found;
        }
        catch (ClientException e)
        {
            throw new RejectedException(StatusCodes.Status500InternalServerError, $"The worker cannot read its topics: {e.Message}", e);
        }
    }

    /// <param name="unknown">Creates the message that Kafka's worker gives on this path for an unknown connector.</param>
    /// <exception cref="RejectedException">There is no connector of the path's name.</exception>
    public async Task<(Worker Worker, ConnectorConfig Connector)> ConnectorAsync(HttpContext context, Func<string, string>? unknown = null)
    {
        var found = await WorkerAsync(context);
        var name = context.PathValue("connector")!;
        return (
            found,
            found.Store.Connectors.GetValueOrDefault(name)
                ?? throw (unknown is null ? NotFound(name) : new RejectedException(StatusCodes.Status404NotFound, unknown(name))));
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
                StatusCodes.Status503ServiceUnavailable, "The topics for connectors could not be created. The log of this worker has the reason.", e);
        }
    }

    public static RejectedException NotFound(string connector) =>
        new(StatusCodes.Status404NotFound, $"There is no connector '{connector}'. Create it, or check the name.");

    public static RejectedException BadRequest(string reason, Exception? cause = null) => new(StatusCodes.Status400BadRequest, reason, cause);

    /// <summary>The body as JSON.</summary>
    /// <exception cref="RejectedException">The body is not a JSON object.</exception>
    public static async Task<JsonElement> BodyAsync(HttpContext context)
    {
        try
        {
            using var document = await JsonDocument.ParseAsync(context.Request.Body, cancellationToken: context.RequestAborted);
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
    public static Dictionary<string, string?> SettingsOf(JsonElement json)
    {
        if (json.ValueKind != JsonValueKind.Object)
        {
            throw BadRequest("The settings of a connector must be a JSON object.");
        }

        return json.EnumerateObject().GroupBy(property => property.Name).ToDictionary(group => group.Key, group => group.Last().Value.ValueKind switch
        {
            JsonValueKind.Null => null,
            JsonValueKind.String => group.Last().Value.GetString(),
            JsonValueKind.True => "true",
            JsonValueKind.False => "false",
            JsonValueKind.Number => group.Last().Value.GetRawText(),
            _ => throw BadRequest($"The setting '{group.Key}' must be a text, a number or a boolean. Lists are texts with commas in between."),
        });
    }

    public static bool Flag(HttpContext context, string name, bool otherwise = false) =>
        context.Request.Query.TryGetValue(name, out var values) ? bool.TryParse(values, out var flag) && flag : otherwise;

    public static Task RespondAsync(HttpContext context, Action<Utf8JsonWriter> write, int status = StatusCodes.Status200OK) =>
        context.WriteAsync(StateJson.WriteValue(write), status);

    /// <summary>A response without a body.</summary>
    public static Task RespondAsync(HttpContext context, int status)
    {
        context.Response.StatusCode = status;
        return Task.CompletedTask;
    }

    public static void WriteTexts(Utf8JsonWriter json, string name, IEnumerable<string> texts)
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
    public static string TypeOf(Worker worker, IReadOnlyDictionary<string, string?> settings) =>
        settings.GetValueOrDefault(ConnectorSettings.Class) is { } name && worker.Plugins.FindConnector(name) is { } plugin
            ? PluginKinds.NameOf(plugin.Kind)
            : "unknown";
}
