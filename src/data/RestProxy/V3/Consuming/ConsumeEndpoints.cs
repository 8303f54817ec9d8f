using System.Buffers;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Milena.Platform;
using Milena.RestProxy.V3.Documentation;
using Milena.RestProxy.V3.Producing;

namespace Milena.RestProxy.V3.Consuming;

/// <summary>Serves a topic's records, either as a continuous stream of server-sent events or as a JSON array.</summary>
internal sealed class ConsumeEndpoints(Upstream upstream)
{
    private const string Json = "application/json";
    private const string Events = "text/event-stream";

    /// <summary>Intermediate proxies often close connections that are silent for a minute.</summary>
    private static readonly TimeSpan HeartbeatInterval = TimeSpan.FromSeconds(15);

    private const int DefaultArrayLimit = 500;

    /// <summary>How long a request for a JSON array waits for records if the client specifies no timeout.</summary>
    private static readonly TimeSpan DefaultTimeout = TimeSpan.FromSeconds(1);

    /// <summary>
    /// How long a request for a JSON array may wait for its group assignment, in addition to its timeout. Joining takes
    /// a few seconds, so without this wait, every response for a new group would be empty.
    /// </summary>
    private static readonly TimeSpan JoinTimeout = TimeSpan.FromSeconds(10);

    /// <summary>No more records are added to a JSON array once it has reached this size.</summary>
    private const int MaxArrayBytes = 4 << 20;

    public void Map(ClusterRoutes routes)
    {
        var doc = new RouteDoc(
            $"Reads records. With the header 'Accept: {Events}' as server-sent events without an end, each with an id by which a client goes on; "
                + "else as an array of those that are there.")
        {
            Response = typeof(IReadOnlyList<ConsumedRecordData>),
            Query = ReadRequest.Parameters,
        };
        routes.Map(HttpMethods.Get, "/topics/{topic_name}/records", ReadRecordsAsync, doc)
            .WithMetadata(new ServedTypes(Json, Events));
    }

    private async Task ReadRecordsAsync(ClusterRequest request)
    {
        var read = ReadRequest.Parse(request);
        var recordWriter = new RecordText(
            await upstream.GetCodecsAsync(request.Http),
            await upstream.GetSchemasAsync(request.Http),
            read.KeyFormat,
            read.ValueFormat);
        var isStream = request.Http.Request.Headers.Accept.Any(
            accept => accept?.Contains(Events, StringComparison.OrdinalIgnoreCase) == true);
        await using var source = await RecordSource.OpenAsync(request, read, isStream, upstream.Options.Time);
        if (isStream)
        {
            await StreamEventsAsync(request, read, source, recordWriter);
        }
        else
        {
            await RespondWithArrayAsync(request, read, source, recordWriter);
        }
    }

    private static async Task StreamEventsAsync(
        ClusterRequest request, ReadRequest read, RecordSource source, RecordText recordWriter)
    {
        var context = request.Http;
        var cancellation = request.Cancellation;
        StreamLimits.Apply(context);
        context.Response.ContentType = Events;
        context.Response.Headers.CacheControl = "no-cache";
        // Otherwise Nginx holds events back until it has a few KiB.
        context.Response.Headers["X-Accel-Buffering"] = "no";
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(
            cancellation, context.RequestServices.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping);
        var events = new EventStream(context.Response.BodyWriter, source, recordWriter);
        await events.WriteHeartbeatAsync(cancellation);
        var remaining = read.Limit ?? long.MaxValue;
        while (remaining > 0)
        {
            try
            {
                var records = await source.NextAsync(HeartbeatInterval, ending.Token);
                if (records.Count == 0)
                {
                    await events.WriteHeartbeatAsync(cancellation);
                    continue;
                }

                if (records.Count > remaining)
                {
                    records = [.. records.Take((int)remaining)];
                }

                await events.WriteAsync(records, cancellation);
                remaining -= records.Count;
            }
            catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
            {
                // The proxy is stopping. The client reconnects, and continues later or with another proxy.
                return;
            }
            catch (ClientException e)
            {
                await events.WriteAsync("failure", SerializeError(e), cancellation);
                if (e is not UnreadableRecordException)
                {
                    return;
                }
            }
        }

        await source.CompleteAsync(cancellation);
        // Mark the end explicitly. Otherwise a browser would reconnect and continue.
        await events.WriteAsync("end", "{}"u8.ToArray(), cancellation);
    }

    /// <summary>Charges the response's buffer to the memory budget.</summary>
    /// <returns>True if the response must end, because it has reached its size limit or memory is short.</returns>
    public static bool ChargeBufferAndCheckFull(ArrayBufferWriter<byte> array, MemoryReservation reservation)
    {
        reservation.Overdraw(array.Capacity - reservation.Bytes);
        return array.WrittenCount >= MaxArrayBytes || reservation.IsBufferFull;
    }

    private async Task RespondWithArrayAsync(
        ClusterRequest request, ReadRequest read, RecordSource source, RecordText recordWriter)
    {
        var time = upstream.Options.Time;
        var requestStart = time.GetTimestamp();
        var waitStart = requestStart;
        using var reservation = RequestMemory.Of(request.Http).Budget.Open("The response");
        var array = new ArrayBufferWriter<byte>();
        array.Write("["u8);
        var count = 0;
        var limit = read.Limit ?? DefaultArrayLimit;
        var timeout = read.Timeout ?? DefaultTimeout;
        var isFull = false;
        var waitsForAssignment = read is { Group: not null, Timeout: null };
        while (count < limit && !isFull)
        {
            var elapsed = time.GetElapsedTime(waitStart);
            if (elapsed >= timeout)
            {
                break;
            }

            var isJoining = waitsForAssignment
                && !source.HasPartitions
                && time.GetElapsedTime(requestStart) < JoinTimeout;
            foreach (var record in await source.NextAsync(timeout - elapsed, request.Cancellation))
            {
                if (count == limit || isFull)
                {
                    break;
                }

                if (count > 0)
                {
                    array.Write(","u8);
                }

                await recordWriter.WriteAsync(record, array, request.Cancellation);
                source.MarkDelivered(record);
                count++;
                isFull = ChargeBufferAndCheckFull(array, reservation);
            }

            // The time spent joining the group does not count towards the timeout.
            if (isJoining)
            {
                waitStart = time.GetTimestamp();
            }
        }

        array.Write("]"u8);
        if (read.Group is null)
        {
            request.Http.Response.Headers.Link = $"<{BuildNextPageUrl(request, source)}>; rel=\"next\"";
        }

        await request.Http.WriteAsync(array.WrittenMemory);
        await source.CompleteAsync(request.Cancellation);
    }

    /// <summary>Builds the URL of the same request, starting at the offsets where this response ended.</summary>
    private static string BuildNextPageUrl(ClusterRequest request, RecordSource source)
    {
        var otherParameters = request.Http.Request.Query.Where(parameter => parameter.Key != "from")
            .Select(parameter => $"&{parameter.Key}={Uri.EscapeDataString($"{parameter.Value}")}");
        return $"{request.Cluster.AppendItem("topics", "topic", request.Topic).Url}/records"
            + $"?from={Offsets.Format(source.NextOffsets)}{string.Concat(otherParameters)}";
    }

    private static byte[] SerializeError(ClientException e)
    {
        var json = new ArrayBufferWriter<byte>();
        ResponseText.WriteError(id: null, V3Errors.FromClusterError(e), json);
        return json.WrittenSpan.ToArray();
    }
}
