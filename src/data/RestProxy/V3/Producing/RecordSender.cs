using System.Buffers;
using Milena.RestProxy.Records;

namespace Milena.RestProxy.V3.Producing;

/// <summary>Sends the records of one request to the request's topic. Not thread-safe.</summary>
/// <param name="exists">
/// Whether the topic is known to exist. Otherwise brokers may create it, and the first record waits for that.
/// </param>
internal sealed class RecordSender(
    Producer producer,
    RecordCodecs codecs,
    string topic,
    bool exists,
    RestOptions options,
    CancellationToken cancellation)
{
    private readonly ArrayBufferWriter<byte> _bytes = new();
    private TopicState _state = exists ? TopicState.Exists : TopicState.Missing;

    private enum TopicState
    {
        /// <summary>The next record waits for the brokers to create the topic.</summary>
        Missing,

        /// <summary>That wait has timed out. Records fail at once until the producer finds the topic.</summary>
        NotCreated,

        /// <summary>The producer may not have the topic's metadata yet.</summary>
        Exists,

        /// <summary>The producer has had the metadata. It drops them only when the topic is deleted.</summary>
        KnownToProducer,
    }

    public bool TopicExists => _state is TopicState.Exists or TopicState.KnownToProducer;

    /// <returns>
    /// Completes when the producer has queued the record, which fixes its order within its partition.
    /// </returns>
    public async ValueTask<SentRecord> SendAsync(RecordRequest request)
    {
        try
        {
            _bytes.ResetWrittenCount();
            var keyWriter = await request.Key.FindWriterAsync(codecs, topic, KeyOrValue.Key, cancellation);
            var hasKey = request.Key.Write(keyWriter, _bytes);
            var keyBytes = _bytes.WrittenCount;
            var valueWriter = await request.Value.FindWriterAsync(codecs, topic, KeyOrValue.Value, cancellation);
            var hasValue = request.Value.Write(valueWriter, _bytes);
            var written = _bytes.WrittenMemory;
            var timestamp = request.Timestamp ?? options.Time.GetUtcNow();
            var key = hasKey ? written[..keyBytes] : (ReadOnlyMemory<byte>?)null;
            var value = hasValue ? written[keyBytes..] : (ReadOnlyMemory<byte>?)null;
            NoticeDeletedTopic();
            if (!TopicExists)
            {
                await WaitForTopicAsync();
            }

            var sending = producer.SendAsync(
                topic, key, value, SentBytes.Serde, SentBytes.Serde, request.Headers, request.Partition, timestamp);
            return new SentRecord(
                sending,
                timestamp,
                new SentPart(keyWriter, keyBytes),
                new SentPart(valueWriter, written.Length - keyBytes),
                Error: null);
        }
        catch (RejectedException e)
        {
            return new SentRecord(e);
        }
        catch (ClientException e)
        {
            // The error concerns only this record, such as its size.
            return new SentRecord(V3Errors.FromClusterError(e));
        }
    }

    /// <summary>A stream can outlive its topic. Its records would then wait for the producer's long timeout.</summary>
    private void NoticeDeletedTopic()
    {
        if (!TopicExists)
        {
            return;
        }

        if (TopicCreation.IsKnown(producer, topic))
        {
            _state = TopicState.KnownToProducer;
        }
        else if (_state == TopicState.KnownToProducer)
        {
            _state = TopicState.Missing;
        }
    }

    /// <exception cref="RejectedException">There is no such topic, and the brokers do not create it.</exception>
    private async ValueTask WaitForTopicAsync()
    {
        if (_state == TopicState.Missing || TopicCreation.IsKnown(producer, topic))
        {
            var hasAppeared = await TopicCreation.TryWaitForTopicAsync(producer, topic, options, cancellation);
            _state = hasAppeared ? TopicState.Exists : TopicState.NotCreated;
        }

        if (_state == TopicState.NotCreated)
        {
            throw V3Errors.TopicNotFound(topic);
        }
    }
}
