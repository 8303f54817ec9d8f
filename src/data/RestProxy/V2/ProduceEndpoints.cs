using BitFaster.Caching.Lru;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Milena.Model;
using Milena.RestProxy.Records;

namespace Milena.RestProxy.V2;

/// <summary>Writes records to topics and partitions. Each record has a response of its own.</summary>
internal sealed class ProduceEndpoints(Upstream upstream)
{
    private const int MaxKnownTopics = 10_000;

    private readonly ConcurrentLru<string, bool> _knownTopics = new(MaxKnownTopics);

    public void Map(V2Routes routes)
    {
        routes.Post("/topics/{topic}", context => ProduceAsync(context, partition: null))
            .WithMetadata(new InlineHandler((context, body) => TryProduceSingleAsync(context, body, partition: null)));
        routes.Post("/topics/{topic}/partitions/{partition}", context => ProduceAsync(context, context.GetPartition()))
            .WithMetadata(
                new InlineHandler((context, body) => TryProduceSingleAsync(context, body, context.GetPartition())));
    }

    /// <summary>The fast path for a single record without a schema, sent to a topic that is known to exist.</summary>
    /// <returns>False if the request needs the general handler.</returns>
    private async ValueTask<bool> TryProduceSingleAsync(HttpContext context, byte[] body, int? partition)
    {
        var topic = context.GetTopic();
        var format = context.GetRequestFormat();
        if (format.HasSchema || !_knownTopics.TryGet(topic, out _))
        {
            return false;
        }

        var (producer, codecs) = upstream.GetProducerAndCodecs(context);
        if (!TopicCreation.IsKnown(producer, topic))
        {
            return false;
        }

        var request = await ProduceRequest.TryReadSingleAsync(body, codecs, topic, format);
        if (request is null)
        {
            return false;
        }

        await upstream.NextRound;
        await SendRecordsAndRespondAsync(context, producer, request, topic, partition);
        return true;
    }

    private async Task ProduceAsync(HttpContext context, int? partition)
    {
        var topic = context.GetTopic();
        var request = await ProduceRequest.ReadAsync(
            context, await upstream.GetCodecsAsync(context), topic, context.GetRequestFormat());
        var producer = await upstream.GetProducerAsync(context);
        if (!await TopicExistsAsync(producer, topic, context)
            && !await TopicCreation.TryWaitForTopicAsync(producer, topic, upstream.Options, context.RequestAborted))
        {
            throw V2Errors.TopicNotFound(topic);
        }

        await SendRecordsAndRespondAsync(context, producer, request, topic, partition);
    }

    private static async Task SendRecordsAndRespondAsync(
        HttpContext context, Producer producer, ProduceRequest request, string topic, int? partition)
    {
        // Send all records before awaiting the first result, so that they are batched and keep their order.
        var pendingSends = new List<ValueTask<RecordPosition>>(request.Count);
        for (var index = 0; index < request.Count; index++)
        {
            var record = request[index];
            pendingSends.Add(
                SendRecordAsync(
                    producer,
                    topic,
                    record with { Partition = record.Partition ?? partition },
                    context.RequestAborted));
        }

        var responses = new List<SentResponse>(pendingSends.Count);
        foreach (var pendingSend in pendingSends)
        {
            try
            {
                var position = await pendingSend;
                responses.Add(new SentResponse(position.Partition, position.Offset, ErrorCode: null, Error: null));
            }
            catch (ClientException e)
            {
                responses.Add(new SentResponse(Partition: null, Offset: null, V2Errors.GetErrorCode(e), e.Message));
            }
        }

        if (partition is not null
            && responses.TrueForAll(response => response.ErrorCode == V2Errors.PartitionNotFoundCode))
        {
            throw V2Errors.PartitionNotFound(context);
        }

        var body = new ProduceResponse(responses, request.KeySchemaId, request.ValueSchemaId);
        await context.WriteJsonAsync(body, V2Json.Relaxed.ProduceResponse, GetHttpStatus(responses));
    }

    /// <summary>Authentication and authorization errors also set the HTTP status, as in Confluent's proxy.</summary>
    private static int GetHttpStatus(List<SentResponse> responses)
    {
        // An error code is an HTTP status followed by two digits.
        if (responses.Exists(response => response.ErrorCode / 100 == StatusCodes.Status401Unauthorized))
        {
            return StatusCodes.Status401Unauthorized;
        }

        if (responses.Exists(response => response.ErrorCode / 100 == StatusCodes.Status403Forbidden))
        {
            return StatusCodes.Status403Forbidden;
        }

        return StatusCodes.Status200OK;
    }

    private async ValueTask<bool> TopicExistsAsync(Producer producer, string topic, HttpContext context)
    {
        if (_knownTopics.TryGet(topic, out _) && TopicCreation.IsKnown(producer, topic))
        {
            return true;
        }

        var admin = (await upstream.GetClientAsync(context)).Admin;
        var descriptions = await admin.DescribeTopicsAsync([topic], cancellation: context.RequestAborted);
        switch (descriptions.Errors.GetValueOrDefault(topic)?.Code)
        {
            case ErrorCode.InvalidTopicException:
                throw V2Errors.TopicNotFound(topic);
            case ErrorCode.UnknownTopicOrPartition:
                return false;
            default:
                _knownTopics.AddOrUpdate(topic, true);
                return true;
        }
    }

    private static ValueTask<RecordPosition> SendRecordAsync(
        Producer producer, string topic, SentRecord record, CancellationToken cancellation)
    {
        try
        {
            return producer.SendAsync(
                topic, record.Key, record.Value, SentBytes.Serde, SentBytes.Serde, partition: record.Partition,
                cancellation: cancellation);
        }
        catch (ClientException e)
        {
            // The error concerns only this record, such as its size.
            return ValueTask.FromException<RecordPosition>(e);
        }
    }
}
