using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;
using Milena.Http;

namespace Milena.Connect.Runtime.Rest;

/// <summary>Shows and changes log levels while workers run.</summary>
internal sealed class LoggerEndpoints(ConnectRequests requests, LogLevels levels)
{
    public Task ListAsync(HttpContext context) => ConnectRequests.RespondAsync(context, json =>
    {
        json.WriteStartObject();
        foreach (var logger in levels.Loggers)
        {
            json.WritePropertyName(logger);
            WriteLevel(json, levels.FindLoggerLevel(logger)!.Value);
        }

        json.WriteEndObject();
    });

    public Task GetAsync(HttpContext context)
    {
        var logger = context.PathValue("logger")!;
        var level = levels.FindLoggerLevel(logger)
            ?? throw new RejectedException(StatusCodes.Status404NotFound, $"Logger {logger} not found.");
        return ConnectRequests.RespondAsync(context, json => WriteLevel(json, level));
    }

    /// <summary>
    /// Sets a logger's level on this worker, and responds with the affected loggers. With <c>scope=cluster</c>, sets it
    /// on all workers and responds without a body, because this worker does not know the other workers' loggers.
    /// </summary>
    public async Task SetAsync(HttpContext context)
    {
        var logger = context.PathValue("logger")!;
        var body = await ConnectRequests.ReadBodyAsync(context);
        if (!body.TryGetProperty("level", out var levelJson) || levelJson.ValueKind != JsonValueKind.String)
        {
            throw ConnectRequests.BadRequest("The request has no 'level', such as DEBUG.");
        }

        var name = levelJson.GetString();
        var level = LogLevels.Find(name)
            ?? throw new RejectedException(StatusCodes.Status404NotFound, $"invalid log level '{name}'.");
        if (string.Equals(context.Request.Query["scope"], "cluster", StringComparison.OrdinalIgnoreCase))
        {
            var worker = await requests.GetWorkerAsync(context);
            await ConnectRequests.CreateTopicsAsync(worker, context.RequestAborted);
            await worker.Store.WriteConfigsAsync(
                [ConfigReplay.CreateLogLevelRecord(logger, level)], context.RequestAborted);
            await ConnectRequests.RespondAsync(context, StatusCodes.Status204NoContent);
            return;
        }

        var changedLoggers = levels.Set(logger, level);
        await ConnectRequests.RespondAsync(context, json =>
        {
            json.WriteStartArray();
            foreach (var changedLogger in changedLoggers)
            {
                json.WriteStringValue(changedLogger);
            }

            json.WriteEndArray();
        });
    }

    private static void WriteLevel(Utf8JsonWriter json, (LogLevel Level, long? ModifiedMs) level)
    {
        json.WriteStartObject();
        json.WriteString("level", LogLevels.NameOf(level.Level));
        if (level.ModifiedMs is { } modified)
        {
            json.WriteNumber("last_modified", modified);
        }
        else
        {
            json.WriteNull("last_modified");
        }

        json.WriteEndObject();
    }
}
