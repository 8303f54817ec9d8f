using Akka;
using Akka.Actor;
using Akka.Configuration;
using Akka.Streams.Dsl;

namespace Milena.Client.Akka;

/// <summary>The settings of a flow or sink that sends records.</summary>
/// <param name="Client">Not disposed by the stream.</param>
public sealed record ProducerSettings<TKey, TValue>(MilenaClient Client)
{
    /// <summary>The producer to use. Null uses the client's producer, which all streams share.</summary>
    public Producer? Producer { get; init; }

    /// <summary>The key serde. Null uses the default from <see cref="Serdes"/>.</summary>
    public ISerde<TKey>? Keys { get; init; }

    /// <summary>The value serde. Null uses the default from <see cref="Serdes"/>.</summary>
    public ISerde<TValue>? Values { get; init; }

    /// <summary>
    /// How many elements may be in flight, or in one transaction. More elements give the producer larger batches.
    /// </summary>
    public int Parallelism { get; init; } = 10_000;

    /// <summary>
    /// How long a transactional sink collects elements for one transaction. Keep it below
    /// <see cref="ConsumerSettings{TKey, TValue}.RevokeTimeout"/>. Otherwise each rebalance drops the collected
    /// elements, and their input records are processed again.
    /// </summary>
    public TimeSpan TransactionInterval { get; init; } = TimeSpan.FromMilliseconds(100);

    /// <summary>
    /// Reads <c>parallelism</c> and <c>eos-commit-interval</c> from <c>milena.producer</c>, and uses the actor system's
    /// client.
    /// </summary>
    /// <param name="system">The actor system with the configuration.</param>
    /// <param name="path">A section whose settings override those of the default section; null for none.</param>
    /// <exception cref="ConfigurationException">
    /// That section does not exist, a key is unknown, or a value is wrong.
    /// </exception>
    /// <exception cref="InvalidOperationException">The actor system has no client.</exception>
    public static ProducerSettings<TKey, TValue> Create(ActorSystem system, string? path = null)
    {
        var defaults = new ProducerSettings<TKey, TValue>(system.GetMilenaClient());
        return HoconSection.Read(system, HoconSection.Producer, path, section => defaults with
        {
            Parallelism = section.ReadNumber("parallelism", defaults.Parallelism),
            TransactionInterval = section.ReadDuration("eos-commit-interval", defaults.TransactionInterval),
        });
    }
}

/// <summary>
/// Flows and sinks that send records. They have the names and the shapes of those of Akka.Streams.Kafka.
/// </summary>
/// <remarks>
/// Records of a partition are written in the order of the stream. A record that the cluster refuses, or has not
/// acknowledged in time, is a <see cref="ClientException"/>, which goes to the stream's supervision strategy: resuming
/// skips the element.
/// </remarks>
public static class MilenaProducer
{
    /// <summary>Sends each record.</summary>
    /// <returns>Materializes a task that completes when all records are acknowledged.</returns>
    public static Sink<ProducerRecord<TKey, TValue>, Task<Done>> PlainSink<TKey, TValue>(
        ProducerSettings<TKey, TValue> settings) =>
        Flow.Create<ProducerRecord<TKey, TValue>>()
            .Select(static record => ProducerMessage.Single(record, NotUsed.Instance))
            .Via(FlexiFlow<TKey, TValue, NotUsed>(settings))
            .ToMaterialized(Sink.Ignore<ProducerResult<TKey, TValue, NotUsed>>(), Keep.Right);

    /// <summary>
    /// Sends the records of each message, and emits the messages in order once their records are acknowledged.
    /// </summary>
    public static Flow<ProducerMessage<TKey, TValue, TPassThrough>, ProducerResult<TKey, TValue, TPassThrough>, NotUsed>
        FlexiFlow<TKey, TValue, TPassThrough>(
            ProducerSettings<TKey, TValue> settings)
    {
        var keys = settings.Keys ?? Serdes.For<TKey>();
        var values = settings.Values ?? Serdes.For<TValue>();
        return Flow.FromGraph(new SendStage<TKey, TValue, TPassThrough>(settings.Parallelism, SendRecordAsync));

        ValueTask<RecordPosition> SendRecordAsync(ProducerRecord<TKey, TValue> record)
        {
            var producer = settings.Producer ?? settings.Client.Producer;
            return producer.SendAsync(
                record.Topic, record.Key, record.Value, keys, values, record.Headers, record.Partition,
                record.Timestamp);
        }
    }

    /// <summary>
    /// Sends the records of each message, and commits its input offset once they are acknowledged: at-least-once from
    /// topic to topic.
    /// </summary>
    /// <returns>Materializes a task that completes after the last commit.</returns>
    public static Sink<ProducerMessage<TKey, TValue, ICommittable>, Task<Done>> CommittableSink<TKey, TValue>(
        ProducerSettings<TKey, TValue> settings, CommitterSettings? committer = null) =>
        FlexiFlow<TKey, TValue, ICommittable>(settings).Select(static result => result.PassThrough)
            .ToMaterialized(Committer.Sink(committer), Keep.Right);

    /// <summary>
    /// Like <see cref="FlexiFlow"/>, for a stream with a context. The context becomes the pass-through of each result.
    /// </summary>
    public static FlowWithContext<ProducerMessage<TKey, TValue, NotUsed>, TContext, ProducerResult<TKey, TValue, TContext>, TContext, NotUsed>
        FlowWithContext<TKey, TValue, TContext>(ProducerSettings<TKey, TValue> settings) =>
        global::Akka.Streams.Dsl.FlowWithContext.From(
            Flow.Create<(ProducerMessage<TKey, TValue, NotUsed> Message, TContext Context)>()
                .Select(static element => ProducerMessage.Multi(element.Message.Records, element.Context))
                .Via(FlexiFlow<TKey, TValue, TContext>(settings))
                .Select(static result => (result, result.PassThrough)));

    /// <summary>
    /// Sends the records of each message, and commits its offset from <see cref="MilenaConsumer.TransactionalSource"/>
    /// in the same transaction. Readers of committed records see each result exactly once, through failures and
    /// rebalances.
    /// </summary>
    /// <remarks>
    /// The stream must keep the order of each partition, and make exactly one message of each record
    /// (<see cref="ProducerMessage.PassThrough"/> to send nothing); else it fails with an
    /// <see cref="InvalidOperationException"/>. A transaction that fails is a <see cref="ClientException"/>, and fails
    /// the stream regardless of the supervision strategy. Messages whose input partition was revoked are dropped,
    /// because the partition's next owner processes the input records again.
    /// </remarks>
    /// <param name="settings">The sink creates its own producer, with the options of the client's producer.</param>
    /// <param name="transactionalId">
    /// Null generates an id that begins with the group's name. An explicit id must be unique among running streams.
    /// A stream that restarts with the same id aborts any transaction that a crash has left open, so that consumers
    /// need not wait for <see cref="ProducerOptions.TransactionTimeout"/>.
    /// </param>
    /// <returns>Materializes a task that completes after the last commit.</returns>
    /// <exception cref="ArgumentException">
    /// The settings have a <see cref="ProducerSettings{TKey, TValue}.Producer"/>.
    /// </exception>
    public static Sink<ProducerMessage<TKey, TValue, PartitionOffset>, Task<Done>> TransactionalSink<TKey, TValue>(
        ProducerSettings<TKey, TValue> settings, string? transactionalId = null) =>
        TransactionalFlow(settings, transactionalId)
            .ToMaterialized(Sink.Ignore<ProducerResult<TKey, TValue, PartitionOffset>>(), Keep.Right);

    /// <summary>
    /// Like <see cref="TransactionalSink"/>, and emits each message after its transaction is committed.
    /// </summary>
    /// <inheritdoc cref="TransactionalSink" path="/remarks|/param|/exception"/>
    public static Flow<ProducerMessage<TKey, TValue, PartitionOffset>, ProducerResult<TKey, TValue, PartitionOffset>, NotUsed>
        TransactionalFlow<TKey, TValue>(ProducerSettings<TKey, TValue> settings, string? transactionalId = null)
    {
        if (settings.Producer is not null)
        {
            throw new ArgumentException(
                "A transactional sink cannot share a producer. Leave it out of the settings.", nameof(settings));
        }

        var keys = settings.Keys ?? Serdes.For<TKey>();
        var values = settings.Values ?? Serdes.For<TValue>();
        return Flow.Create<ProducerMessage<TKey, TValue, PartitionOffset>>()
            .Via(new SplitRecordStage<TKey, TValue>())
            .GroupedWithin(settings.Parallelism, settings.TransactionInterval)
            .Via(new TransactionStage<TKey, TValue>(() => new(settings.Client, keys, values, transactionalId)))
            .SelectMany(static results => results);
    }
}
