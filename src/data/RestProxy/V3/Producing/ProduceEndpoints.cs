using System.Buffers;
using System.IO.Pipelines;
using Microsoft.AspNetCore.Http;
using Milena.Client;
using Milena.Http;
using Milena.RestProxy.V3.Documentation;

namespace Milena.RestProxy.V3.Producing;

/// <summary>Writes a stream of records, and answers with a stream: each record has its answer, in the order of the request.</summary>
/// <remarks>
/// One task reads the body and sends records, another waits until they are written, and a third gives the answers to the client. So many records are under way at once, and a client may
/// send all before it reads an answer.
/// </remarks>
internal sealed class ProduceEndpoints(Upstream upstream)
{
    /// <summary>Answers that wait for clients which read nothing before they have sent all: some 300,000 for a single one, and fewer for each where there are many.</summary>
    /// <remarks>A client with more of them is no longer read from, until it reads.</remarks>
    private const int MaxWaitingBytes = 64 << 20;

    private const int MinWaitingBytes = 1 << 20;

    private const int AllWaitingBytes = 128 << 20;

    private const int LongBytes = 64 << 10;

    private const int SegmentBytes = 32 << 10;

    /// <summary>After so much, answers leave although the next one is there already.</summary>
    private const int FlushBytes = 16 << 10;

    private readonly TopicCheck _topics = new();
    private int _streams;

    public void Map(ClusterRoutes routes)
    {
        routes.Post("/topics/{topic_name}/records", ProduceAsync, new RouteDoc(
            "Writes records. The body is one record, or any number of them one after the other; the answer has one object for each, in their order.")
        {
            Body = typeof(ProduceRecordRequest),
            Answer = typeof(ProduceRecordAnswer),
            IsStream = true,
        });
        routes.Post("/topics/{topic_name}/records:batch", ProduceBatchAsync, new RouteDoc("Writes several records, and answers when all are written or have failed.")
        {
            Body = typeof(ProduceBatchRequest),
            Answer = typeof(ProduceBatchAnswer),
            Status = StatusCodes.Status207MultiStatus,
        });
    }

    private async Task ProduceAsync(ClusterRequest request)
    {
        var context = request.Http;
        StreamLimits.Apply(context);
        using var objects = new ObjectStream(context.Request.Body);
        if (!await objects.FillAsync(request.Cancellation))
        {
            throw Refusals.Payload("Request body is empty. Data is required.");
        }

        var sender = await OpenSenderAsync(request, isLong: context.Request.ContentLength is null or > LongBytes);
        context.Response.ContentType = "application/json";
        var records = new RecordsUnderWay();
        var mayWait = Math.Clamp(AllWaitingBytes / Interlocked.Increment(ref _streams), MinWaitingBytes, MaxWaitingBytes);
        var answers = new Pipe(new PipeOptions(pauseWriterThreshold: mayWait, resumeWriterThreshold: mayWait / 2, minimumSegmentSize: SegmentBytes));
        var answering = AnswerAsync(records, answers.Writer, new AnswerText(request.ClusterId, request.Topic));
        var leaving = LeaveAsync(answers.Reader, context);
        try
        {
            await SendAsync(objects, sender, records, request.Cancellation);
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            // The client has gone, within a record or before the body's end. What it sent until then is written.
            context.Abort();
        }
        finally
        {
            records.Complete();
            await answering;
            await leaving;
            Interlocked.Decrement(ref _streams);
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

        await context.WriteAsync(await BatchAnswer.WriteAsync(sent, new AnswerText(request.ClusterId, request.Topic)), StatusCodes.Status207MultiStatus);
    }

    /// <param name="isLong">Whether many records may come: they wait for others some milliseconds, and travel in larger batches. Clients that send little wait for its answer.</param>
    private async ValueTask<RecordSender> OpenSenderAsync(ClusterRequest request, bool isLong) => new(
        isLong ? request.Client.Producer : await upstream.ProducerAsync(request.Http),
        await upstream.CodecsAsync(request.Http),
        request.Topic,
        await _topics.ExistsAsync(request.Admin, request.Topic, request.Cancellation),
        upstream.Options,
        request.Cancellation);

    private static async Task SendAsync(ObjectStream objects, RecordSender sender, RecordsUnderWay records, CancellationToken cancellation)
    {
        var request = new RecordRequest();
        while (true)
        {
            try
            {
                while (objects.TryNext(out var json))
                {
                    request.Read(json);
                    await records.AddAsync(await sender.SendAsync(request));
                }

                if (!await objects.FillAsync(cancellation))
                {
                    return;
                }
            }
            catch (RefusedException e)
            {
                // It is about one record, and the next one follows.
                await records.AddAsync(new SentRecord(e));
            }
        }
    }

    private static async Task AnswerAsync(RecordsUnderWay records, PipeWriter answers, AnswerText text)
    {
        while (await records.WaitAsync())
        {
            while (records.TryTake(out var record))
            {
                if (!record.Sending.IsCompleted || answers.UnflushedBytes > FlushBytes)
                {
                    await answers.FlushAsync();
                }

                await WriteAnswerAsync(record, answers, text);
                records.Done(record);
            }

            await answers.FlushAsync();
        }

        await answers.CompleteAsync();
    }

    private static async ValueTask WriteAnswerAsync(SentRecord record, PipeWriter answers, AnswerText text)
    {
        try
        {
            if (record.Refusal is null)
            {
                text.Write(record, await record.Sending, answers);
                return;
            }
        }
        catch (ClientException e)
        {
            record = new SentRecord(Refusals.Of(e));
        }

        AnswerText.WriteError(null, record.Refusal!, answers);
        answers.Write("\r\n"u8);
    }

    private static async Task LeaveAsync(PipeReader answers, HttpContext context)
    {
        try
        {
            await answers.CopyToAsync(context.Response.Body, context.RequestAborted);
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            // The client has gone. The answers for the rest are written to nowhere.
        }
        finally
        {
            await answers.CompleteAsync();
        }
    }
}
