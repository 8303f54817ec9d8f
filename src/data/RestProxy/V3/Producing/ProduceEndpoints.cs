using System.Buffers;
using System.IO.Pipelines;
using BitFaster.Caching.Lru;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Milena.RestProxy.V3.Documentation;

namespace Milena.RestProxy.V3.Producing;

/// <summary>
/// The produce endpoints. A request is a stream of records, and the response has one result for each, in the same
/// order.
/// </summary>
/// <remarks>
/// One task reads the body and sends records, a second waits until they are written, and a third writes the responses
/// to the client. So many records are in flight at once, and a client may send all of them before it reads a response.
/// A short body that has arrived whole needs only one task.
/// </remarks>
internal sealed class ProduceEndpoints(Upstream upstream)
{
    /// <summary>
    /// The buffer limit for a client that reads its responses only after it has sent all records. It holds about
    /// 300,000 responses. Concurrent streams share a total budget, so each of them gets less.
    /// </summary>
    /// <remarks>When it is full, the proxy stops reading the request until the client reads responses.</remarks>
    private const int MaxResponseBufferBytes = 64 << 20;

    private const int MinResponseBufferBytes = 1 << 20;

    private const int TotalResponseBufferBytes = 128 << 20;

    /// <summary>Larger bodies, and bodies of unknown length, use the producer that lingers.</summary>
    private const int LingerThresholdBytes = 64 << 10;

    private const int SegmentBytes = 32 << 10;

    /// <summary>Responses are flushed at this size, even if the next one is ready.</summary>
    private const int FlushBytes = 16 << 10;

    /// <summary>The longest body that is served in one piece, if it has arrived whole.</summary>
    private const int MaxShortBodyBytes = 4 << 10;

    /// <summary>Space for the response to one record.</summary>
    private const int ResponseBytes = 512;

    private const int MaxKnownPaths = 10_000;

    /// <summary>
    /// The request paths that are known to name this cluster and an existing topic, each with its response writer. Only
    /// the fast path for schemaless records uses them.
    /// </summary>
    private readonly ConcurrentLru<string, ResponseText> _knownPaths = new(MaxKnownPaths);

    private readonly TopicCheck _topics = new();
    private int _activeStreams;

    public void Map(ClusterRoutes routes)
    {
        routes.Post("/topics/{topic_name}/records", ProduceAsync, new RouteDoc(
            "Writes records. The body is one record, or any number of them one after the other; the response has one object for each, in order.")
        {
            Body = typeof(ProduceRecordRequest),
            Response = typeof(ProduceRecordResponse),
            IsStream = true,
        }).WithMetadata(new InlineHandler(TryProduceSingleAsync) { AllowsPauses = true });
        routes.Post(
            "/topics/{topic_name}/records:batch",
            ProduceBatchAsync,
            new RouteDoc("Writes several records, and responds when all are written or have failed.")
            {
                Body = typeof(ProduceBatchRequest),
                Response = typeof(ProduceBatchResponse),
                Status = StatusCodes.Status207MultiStatus,
            });
    }

    /// <summary>The fast path for a single record without a schema, sent to a topic that is known to exist.</summary>
    /// <returns>False if the request needs the general handler.</returns>
    private async ValueTask<bool> TryProduceSingleAsync(HttpContext context, byte[] body)
    {
        if (!_knownPaths.TryGet(context.Request.Path.Value!, out var text))
        {
            return false;
        }

        var request = RecordRequest.TryReadSingle(body);
        if (request is null || request.Key.NeedsSchema || request.Value.NeedsSchema)
        {
            return false;
        }

        var (producer, codecs) = upstream.GetProducerAndCodecs(context);
        if (!TopicCreation.IsKnown(producer, text.Topic))
        {
            return false;
        }

        var sender =
            new RecordSender(producer, codecs, text.Topic, exists: true, upstream.Options, CancellationToken.None);
        var response = new ArrayBufferWriter<byte>(ResponseBytes);
        await upstream.NextRound;
        var record = await sender.SendAsync(request);
        await WriteResponseAsync(record, response, text);
        await context.WriteAsync(response.WrittenMemory);
        return true;
    }

    private async Task ProduceAsync(ClusterRequest request)
    {
        var context = request.Http;
        StreamLimits.Apply(context);
        using var objects = new ObjectStream(context.Request.Body, RequestMemory.Of(context));
        if (!await objects.FillAsync(request.Cancellation))
        {
            throw V3Errors.InvalidPayload("The request has no body. Send a record as a JSON object.");
        }

        var sender =
            await OpenSenderAsync(request, isLong: context.Request.ContentLength is null or > LingerThresholdBytes);
        if (sender.TopicExists && !_knownPaths.TryGet(context.Request.Path.Value!, out _))
        {
            _knownPaths.AddOrUpdate(context.Request.Path.Value!, new ResponseText(request.ClusterId, request.Topic));
        }

        var text = new ResponseText(request.ClusterId, request.Topic);
        context.Response.ContentType = "application/json";
        var hasWholeBody = objects.BytesRead == context.Request.ContentLength;
        if (hasWholeBody && objects.BytesRead <= MaxShortBodyBytes)
        {
            await ProduceShortBodyAsync(context, objects, sender, text);
        }
        else
        {
            await ProduceStreamAsync(context, objects, sender, text);
        }
    }

    private static async Task ProduceShortBodyAsync(
        HttpContext context, ObjectStream objects, RecordSender sender, ResponseText text)
    {
        var records = new List<SentRecord>(capacity: 1);
        await ReadAndSendRecordsAsync(
            objects,
            sender,
            record =>
            {
                records.Add(record);
                return ValueTask.CompletedTask;
            },
            context.RequestAborted);
        var responses = new ArrayBufferWriter<byte>(ResponseBytes);
        foreach (var record in records)
        {
            await WriteResponseAsync(record, responses, text);
        }

        context.Response.ContentLength = responses.WrittenCount;
        await context.Response.Body.WriteAsync(responses.WrittenMemory, context.RequestAborted);
    }

    private async Task ProduceStreamAsync(
        HttpContext context, ObjectStream objects, RecordSender sender, ResponseText text)
    {
        var budget = RequestMemory.Of(context).Budget;
        using var reservation = budget.Open("The request");
        var records = new InFlightRecords(reservation);
        var totalBufferBytes = Math.Min(TotalResponseBufferBytes, budget.MaxBytes / 4);
        var activeStreams = Interlocked.Increment(ref _activeStreams);
        var bufferBytes = Math.Clamp(totalBufferBytes / activeStreams, MinResponseBufferBytes, MaxResponseBufferBytes);
        var responses = new Pipe(new PipeOptions(
            pauseWriterThreshold: bufferBytes,
            resumeWriterThreshold: bufferBytes / 2,
            minimumSegmentSize: SegmentBytes));
        var writingResponses = WriteResponsesInOrderAsync(records, responses.Writer, text);
        var copyingToClient = CopyResponsesToClientAsync(responses.Reader, context);
        try
        {
            await ReadAndSendRecordsAsync(objects, sender, record => records.AddAsync(record), context.RequestAborted);
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            // The client disconnected before the end of the body. The complete records that it sent are written.
            context.Abort();
        }
        finally
        {
            records.Complete();
            await writingResponses;
            await copyingToClient;
            Interlocked.Decrement(ref _activeStreams);
        }
    }

    private async Task ProduceBatchAsync(ClusterRequest request)
    {
        var context = request.Http;
        var batch = await BatchRequest.ReadAsync(context.Request.Body, request.Cancellation);
        var sender = await OpenSenderAsync(request, isLong: false);
        var record = new RecordRequest();
        var sent = new List<(string Id, SentRecord Record)>(batch.Count);
        foreach (var (id, json) in batch)
        {
            record.Read(json, isInBatch: true);
            sent.Add((id, await sender.SendAsync(record)));
        }

        var response = await BatchResponse.WriteAsync(sent, new ResponseText(request.ClusterId, request.Topic));
        await context.WriteAsync(response, StatusCodes.Status207MultiStatus);
    }

    /// <param name="isLong">
    /// Whether many records may come. They then linger a few milliseconds to form larger batches. Short requests do
    /// not, because their clients are waiting.
    /// </param>
    private async ValueTask<RecordSender> OpenSenderAsync(ClusterRequest request, bool isLong)
    {
        var context = request.Http;
        var producer = isLong
            ? await upstream.GetLingeringProducerAsync(context)
            : await upstream.GetProducerAsync(context);
        var codecs = await upstream.GetCodecsAsync(context);
        var metadataProducer = await upstream.GetProducerAsync(context);
        var exists = await _topics.ExistsAsync(request.Admin, metadataProducer, request.Topic, request.Cancellation);
        return new RecordSender(producer, codecs, request.Topic, exists, upstream.Options, request.Cancellation);
    }

    private static async Task ReadAndSendRecordsAsync(
        ObjectStream objects, RecordSender sender, Func<SentRecord, ValueTask> onSent, CancellationToken cancellation)
    {
        var request = new RecordRequest();
        while (true)
        {
            try
            {
                while (objects.TryNext(out var json))
                {
                    request.Read(json);
                    await onSent(await sender.SendAsync(request));
                }

                if (!await objects.FillAsync(cancellation))
                {
                    return;
                }
            }
            catch (RejectedException e)
            {
                // The error concerns one record. Continue with the next.
                await onSent(new SentRecord(e));
            }
        }
    }

    private static async Task WriteResponsesInOrderAsync(
        InFlightRecords records, PipeWriter responses, ResponseText text)
    {
        while (await records.WaitAsync())
        {
            while (records.TryTake(out var record))
            {
                if (!record.Sending.IsCompleted || responses.UnflushedBytes > FlushBytes)
                {
                    await responses.FlushAsync();
                }

                await WriteResponseAsync(record, responses, text);
                records.Release(record);
            }

            await responses.FlushAsync();
        }

        await responses.CompleteAsync();
    }

    private static async ValueTask WriteResponseAsync(
        SentRecord record, IBufferWriter<byte> responses, ResponseText text)
    {
        try
        {
            if (record.Error is null)
            {
                text.Write(record, await record.Sending, responses);
                return;
            }
        }
        catch (ClientException e)
        {
            record = new SentRecord(V3Errors.FromClusterError(e));
        }

        ResponseText.WriteError(id: null, record.Error!, responses);
        responses.Write("\r\n"u8);
    }

    private static async Task CopyResponsesToClientAsync(PipeReader responses, HttpContext context)
    {
        try
        {
            await responses.CopyToAsync(context.Response.Body, context.RequestAborted);
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            // The client has disconnected. The remaining responses are discarded.
        }
        finally
        {
            await responses.CompleteAsync();
        }
    }
}
