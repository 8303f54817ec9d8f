using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Milena.Model;
using Milena.RestProxy.Records;

namespace Milena.RestProxy.V2;

/// <summary>Writes records to topics and partitions. Each record has a response of its own.</summary>
internal sealed class ProduceEndpoints(Upstream upstream)
{
    private const int MaxKnownTopics = 10_000;

    private readonly BoundedCache<string, bool> _known = new(MaxKnownTopics);

    public void Map(V2Routes routes)
    {
        routes.Post("/topics/{topic}", context => ProduceAsync(context, partition: null))
            .WithMetadata(new InlineHandler((context, body) => TryProduceSingleAsync(context, body, partition: null)));
        routes.Post("/topics/{topic}/partitions/{partition}", context => ProduceAsync(context, context.Partition()))
            .WithMetadata(new InlineHandler((context, body) => TryProduceSingleAsync(context, body, context.Partition())));
    }

    /// <summary>Serves one record without a schema for a known topic.</summary>
    private async ValueTask<bool> TryProduceSingleAsync(HttpContext context, byte[] body, int? partition)
    {
        var topic = context.Topic();
        var format = context.SentFormat();
        if (format.HasSchema || !_known.TryGet(topic, out _))
        {
            return false;
        }

        var (producer, codecs) = upstream.WritersOf(context);
        if (!TopicCreation.IsKnown(producer, topic) || await ProduceRequest.TryReadSingleAsync(body, codecs, topic, format) is not { } request)
        {
            return false;
        }

        await upstream.NextRound;
        await SendAsync(context, producer, request, topic, partition);
        return true;
    }

    private async Task ProduceAsync(HttpContext context, int? partition)
    {
        var topic = context.Topic();
        var request = await ProduceRequest.ReadAsync(context, await upstream.CodecsAsync(context), topic, context.SentFormat());
        var producer = await upstream.ProducerAsync(context);
        if (!await ExistsAsync(producer, topic, context)
            && !await TopicCreation.TryAsync(producer, topic, upstream.Options, context.RequestAborted))
        {
            throw V2Errors.TopicNotFound(topic);
        }

        await SendAsync(context, producer, request, topic, partition);
    }

    private static async Task SendAsync(HttpContext context, Producer producer, ProduceRequest request, string topic, int? partition)
    {
        // Send all records before awaiting the first result, so that they are batched and keep their order.
        var sending = new List<ValueTask<RecordPosition>>(request.Count);
        for (var index = 0; index < request.Count; index++)
        {
            var record = request[index];
            sending.Add(Send(producer, topic, record with { Partition = record.Partition ?? partition }, context.RequestAborted));
        }

        var responses = new List<SentResponse>(sending.Count);
        foreach (var record in sending)
        {
            try
            {
                var position = await record;
                responses.Add(new SentResponse(position.Partition, position.Offset, null, null));
            }
            catch (ClientException e)
            {
                responses.Add(new SentResponse(null, null, V2Errors.CodeOf(e), e.Message));
            }
        }

        if (partition is not null && responses.TrueForAll(response => response.ErrorCode == V2Errors.PartitionNotFoundCode))
        {
            throw V2Errors.PartitionNotFound(context);
        }

        // Authentication and authorization errors also set the HTTP status, as in Confluent's proxy.
        var status = responses.Exists(response => response.ErrorCode / 100 == StatusCodes.Status401Unauthorized) ? StatusCodes.Status401Unauthorized
            : responses.Exists(response => response.ErrorCode / 100 == StatusCodes.Status403Forbidden) ? StatusCodes.Status403Forbidden
            : StatusCodes.Status200OK;
        await context.WriteJsonAsync(new ProduceResponse(responses, request.KeySchemaId, request.ValueSchemaId),
            V2Json.Relaxed.ProduceResponse, status);
    }

    private async ValueTask<bool> ExistsAsync(Producer producer, string topic, HttpContext context)
    {
        if (!_known.TryGet(topic, out _) || !TopicCreation.IsKnown(producer, topic))
        {
            var admin = (await upstream.ClientAsync(context)).Admin;
            switch ((await admin.DescribeTopicsAsync([topic], cancellation: context.RequestAborted)).Errors.GetValueOrDefault(topic)?.Code)
            {
                case ErrorCode.InvalidTopicException:
                    throw V2Errors.TopicNotFound(topic);
                case ErrorCode.UnknownTopicOrPartition:
                    return false;
                default:
                    _known.Add(topic, true, cost: 1);
                    break;
            }
        }

        return true;
    }

    private static ValueTask<RecordPosition> Send(Producer producer, string topic, SentRecord record, CancellationToken cancellation)
    {
        try
        {
            return producer.SendAsync(
                topic, record.Key, record.Value, SentBytes.Serde, SentBytes.Serde, partition: record.Partition, cancellation: cancellation);
        }
        catch (ClientException e)
        {
            // The error concerns only this record, such as its size.
            return ValueTask.FromException<RecordPosition>(e);
        }
    }
}
