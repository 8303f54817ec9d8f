using System.Buffers;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Milena.Model;
using Milena.RestProxy.V3.Documentation;
using Milena.RestProxy.V3.Producing;

namespace Milena.RestProxy.V3.Consuming;

/// <summary>Reads records: as a stream of server-sent events without an end, or as a JSON array.</summary>
internal sealed class ConsumeEndpoints(Upstream upstream)
{
    private const string Json = "application/json";
    private const string Events = "text/event-stream";

    /// <summary>Intermediate proxies often close connections that are silent for a minute.</summary>
    private static readonly TimeSpan HeartbeatInterval = TimeSpan.FromSeconds(15);

    private const int DefaultArrayLimit = 500;

    /// <summary>How long an array waits for records, where the client does not say.</summary>
    private static readonly TimeSpan DefaultTimeout = TimeSpan.FromSeconds(1);

    /// <summary>
    /// How long an array request first waits for its assignment, which takes a few seconds. Otherwise each response for a new group would be empty.
    /// </summary>
    private static readonly TimeSpan JoinTimeout = TimeSpan.FromSeconds(10);

    /// <summary>An array ends with the record that takes it beyond this size.</summary>
    private const int MaxArrayBytes = 4 << 20;

    public void Map(ClusterRoutes routes) => routes.Map(HttpMethods.Get, "/topics/{topic_name}/records", ReadAsync, new RouteDoc(
        $"Reads records. With the header 'Accept: {Events}' as server-sent events without an end, each with an id by which a client goes on; "
            + "else as an array of those that are there.")
    {
        Response = typeof(IReadOnlyList<ConsumedRecordData>),
        Query = ReadRequest.Parameters,
    }).WithMetadata(new ServedTypes(Json, Events));

    private async Task ReadAsync(ClusterRequest request)
    {
        var read = ReadRequest.Of(request);
        var text = new RecordText(
            await upstream.CodecsAsync(request.Http), await upstream.SchemasAsync(request.Http), read.KeyFormat, read.ValueFormat);
        var isStream = request.Http.Request.Headers.Accept.Any(accept => accept?.Contains(Events, StringComparison.OrdinalIgnoreCase) == true);
        await using var source = await RecordSource.OpenAsync(request, read, isStream, upstream.Options.Time);
        if (isStream)
        {
            await StreamAsync(request, read, source, text);
        }
        else
        {
            await RespondAsync(request, read, source, text);
        }
    }

    private static async Task StreamAsync(ClusterRequest request, ReadRequest read, RecordSource source, RecordText text)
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
        var events = new EventStream(context.Response.BodyWriter, source, text);
        await events.WriteHeartbeatAsync(cancellation);
        for (var left = read.Limit ?? long.MaxValue; left > 0;)
        {
            try
            {
                var records = await source.NextAsync(HeartbeatInterval, ending.Token);
                if (records.Count == 0)
                {
                    await events.WriteHeartbeatAsync(cancellation);
                    continue;
                }

                await events.WriteAsync(records.Count <= left ? records : [.. records.Take((int)left)], cancellation);
                left -= records.Count;
            }
            catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
            {
                // The proxy is stopping. The client reconnects, and continues later or with another proxy.
                return;
            }
            catch (ClientException e)
            {
                await events.WriteAsync("failure", ErrorOf(e), cancellation);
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

    /// <summary>Counts the response's buffer, and ends the response early while memory is short.</summary>
    public static bool IsFull(ArrayBufferWriter<byte> array, MemoryReservation held)
    {
        held.Overdraw(array.Capacity - held.Bytes);
        return array.WrittenCount >= MaxArrayBytes || held.IsBufferFull;
    }

    private async Task RespondAsync(ClusterRequest request, ReadRequest read, RecordSource source, RecordText text)
    {
        var time = upstream.Options.Time;
        var opened = time.GetTimestamp();
        var began = opened;
        using var held = RequestMemory.Of(request.Http).Budget.Open("The response");
        var array = new ArrayBufferWriter<byte>();
        array.Write("["u8);
        var count = 0;
        var limit = read.Limit ?? DefaultArrayLimit;
        var timeout = read.Timeout ?? DefaultTimeout;
        var isFull = false;
        while (count < limit && !isFull && time.GetElapsedTime(began) is var elapsed && elapsed < timeout)
        {
            var isJoining = read is { Group: not null, Timeout: null } && !source.HasPartitions && time.GetElapsedTime(opened) < JoinTimeout;
            foreach (var record in await source.NextAsync(timeout - elapsed, request.Cancellation))
            {
                if (count == limit || isFull)
                {
                    break;
                }

                array.Write(count == 0 ? default : ","u8);
                await text.WriteAsync(record, array, request.Cancellation);
                source.Passed(record);
                count++;
                isFull = IsFull(array, held);
            }

            began = isJoining ? time.GetTimestamp() : began;
        }

        array.Write("]"u8);
        if (read.Group is null)
        {
            request.Http.Response.Headers.Link = $"<{NextUrl(request, source)}>; rel=\"next\"";
        }

        await request.Http.WriteAsync(array.WrittenMemory);
        await source.CompleteAsync(request.Cancellation);
    }

    /// <summary>The same request, beginning where this one ended.</summary>
    private static string NextUrl(ClusterRequest request, RecordSource source)
    {
        var others = request.Http.Request.Query.Where(parameter => parameter.Key != "from")
            .Select(parameter => $"&{parameter.Key}={Uri.EscapeDataString($"{parameter.Value}")}");
        return $"{request.Cluster.One("topics", "topic", request.Topic).Url}/records"
            + $"?from={Offsets.Format(source.NextOffsets)}{string.Concat(others)}";
    }

    private static byte[] ErrorOf(ClientException e)
    {
        var json = new ArrayBufferWriter<byte>();
        ResponseText.WriteError(null, V3Errors.Of(e), json);
        return json.WrittenSpan.ToArray();
    }
}
