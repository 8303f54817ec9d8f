using System.Collections.Concurrent;
using System.Globalization;
using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Milena.Connect.Api;
using Milena.Http;

namespace Milena.Connect.Runtime.Rest;

/// <summary>
/// Runs a source until it has returned some records, which are shown and not sent. Kafka's worker has no such path.
/// </summary>
/// <param name="recordTimeout">
/// How long to wait for each record. All records together may take three times as long.
/// </param>
internal sealed class PreviewEndpoint(ConnectRequests requests, TimeSpan recordTimeout)
{
    private const int DefaultCount = 10;
    private const int MaxCount = 100;
    private const int MaxNotes = 20;

    private readonly TimeSpan _totalTimeout = 3 * recordTimeout;

    public async Task ShowAsync(HttpContext context)
    {
        var count = ReadCountParameter(context);
        var worker = await requests.GetWorkerAsync(context);
        var settings = ConnectRequests.ReadSettings(await ConnectRequests.ReadBodyAsync(context));
        settings[ConnectorSettings.Class] = context.PathValue("plugin")!;
        var notes = new ConcurrentQueue<string>();
        var records = new List<PreviewRecord>();
        try
        {
            await using var preview =
                new ConnectorPreview(JsonSerializer.Serialize(settings), worker.Dependencies, notes.Enqueue);
            if (await preview.FindProblemsAsync(context.RequestAborted) is { Count: > 0 } problems)
            {
                throw ConnectRequests.BadRequest(string.Join('\n', problems));
            }

            if (!preview.IsSource)
            {
                throw ConnectRequests.BadRequest("A sink has no preview: it would write.");
            }

            await CollectRecordsAsync(preview, count, records, notes, context.RequestAborted);
        }
        catch (ConfigException e)
        {
            throw ConnectRequests.BadRequest(e.Message, e);
        }

        await ConnectRequests.RespondAsync(context, json =>
        {
            json.WriteStartObject();
            json.WriteStartArray("records");
            records.ForEach(record => json.WriteRawValue(record.ToString()));
            json.WriteEndArray();
            ConnectRequests.WriteStringArray(json, "notes", notes.Distinct().TakeLast(MaxNotes));
            json.WriteEndObject();
        });
    }

    private static int ReadCountParameter(HttpContext context)
    {
        if (context.Request.Query["count"].FirstOrDefault() is not { } text)
        {
            return DefaultCount;
        }

        if (!int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var count)
            || count is < 1 or > MaxCount)
        {
            throw ConnectRequests.BadRequest(
                $"'{text}' is no value for count: it takes a whole number from 1 to {MaxCount}.");
        }

        return count;
    }

    private async Task CollectRecordsAsync(
        ConnectorPreview preview,
        int count,
        List<PreviewRecord> records,
        ConcurrentQueue<string> notes,
        CancellationToken aborted)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(aborted);
        timeout.CancelAfter(_totalTimeout);
        try
        {
            await foreach (var record in preview.ReadAsync(count, recordTimeout, timeout.Token))
            {
                records.Add(record);
            }
        }
        catch (OperationCanceledException) when (!aborted.IsCancellationRequested)
        {
            notes.Enqueue($"No further record came within {_totalTimeout.TotalSeconds:0} s.");
        }
        catch (Exception e) when (!aborted.IsCancellationRequested)
        {
            // Third-party code may fail in any way. Its own message helps the user most.
            throw ConnectRequests.BadRequest($"The connector has failed: {preview.Hide(e.Message)}", e);
        }
    }
}
