using Akka;
using Akka.Streams.Dsl;

namespace Milena.Client.Akka;

/// <summary>What a stream sends with.</summary>
/// <param name="Client">Not disposed by the stream.</param>
public sealed record ProducerSettings<TKey, TValue>(MilenaClient Client)
{
    /// <summary>Null for the client's own, which streams share.</summary>
    public Producer? Producer { get; init; }

    /// <summary>Null for the format of <see cref="Serdes"/>.</summary>
    public ISerde<TKey>? Keys { get; init; }

    /// <summary>As <see cref="Keys"/>.</summary>
    public ISerde<TValue>? Values { get; init; }

    /// <summary>How many elements may be in flight. More elements give the producer larger batches.</summary>
    public int Parallelism { get; init; } = 10_000;
}

/// <summary>Flows and sinks that send records. They have the names and the shapes of those of Akka.Streams.Kafka.</summary>
/// <remarks>
/// Records of a partition are written in the order of the stream. A record that the cluster refuses, or has not acknowledged in time, is a
/// <see cref="ClientException"/>, which goes to the stream's supervision strategy: resuming skips the element.
/// </remarks>
public static class MilenaProducer
{
    /// <returns>Materializes a task that completes when all records are acknowledged.</returns>
    public static Sink<ProducerRecord<TKey, TValue>, Task<Done>> PlainSink<TKey, TValue>(ProducerSettings<TKey, TValue> settings) =>
        Flow.Create<ProducerRecord<TKey, TValue>>().Select(static record => ProducerMessage.Single(record, NotUsed.Instance))
            .Via(FlexiFlow<TKey, TValue, NotUsed>(settings)).ToMaterialized(Sink.Ignore<ProducerResult<TKey, TValue, NotUsed>>(), Keep.Right);

    /// <summary>Sends the records of each message, and emits the messages in order once their records are acknowledged.</summary>
    public static Flow<ProducerMessage<TKey, TValue, TPassThrough>, ProducerResult<TKey, TValue, TPassThrough>, NotUsed>
        FlexiFlow<TKey, TValue, TPassThrough>(
            ProducerSettings<TKey, TValue> settings)
    {
        var (keys, values) = (settings.Keys ?? Serdes.For<TKey>(), settings.Values ?? Serdes.For<TValue>());
        return Flow.FromGraph(new SendStage<TKey, TValue, TPassThrough>(
            settings.Parallelism, record => (settings.Producer ?? settings.Client.Producer)
                .SendAsync(record.Topic, record.Key, record.Value, keys, values, record.Headers, record.Partition, record.Timestamp)));
    }

    /// <summary>
    /// Sends the records of each message, and commits its input offset once they are acknowledged: at-least-once from topic to topic.
    /// </summary>
    /// <returns>Materializes a task that completes after the last commit.</returns>
    public static Sink<ProducerMessage<TKey, TValue, ICommittable>, Task<Done>> CommittableSink<TKey, TValue>(
        ProducerSettings<TKey, TValue> settings, CommitterSettings? committer = null) =>
        FlexiFlow<TKey, TValue, ICommittable>(settings).Select(static result => result.PassThrough)
            .ToMaterialized(Committer.Sink(committer), Keep.Right);
}
