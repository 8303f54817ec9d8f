using System.Runtime.CompilerServices;

namespace Milena.Client.Hosting;

/// <summary>Sends records. <c>AddMilenaClient</c> adds it to the services; tests may replace it.</summary>
public interface IMilenaProducer
{
    /// <summary>Sends one record, and returns its partition and offset when it is acknowledged.</summary>
    /// <exception cref="ClientException">The cluster refused the record, or did not respond in time.</exception>
    /// <exception cref="NotSupportedException">
    /// A type has no serde: see <see cref="ClientOptions.DefaultSerdes"/>.
    /// </exception>
    Task<RecordPosition> SendAsync<TKey, TValue>(
        string topic, TKey? key, TValue? value, IReadOnlyList<KeyValuePair<string, byte[]?>>? headers = null,
        CancellationToken cancellation = default);

    /// <summary>Sends one record with a partition, timestamp, serde or delivery time of the caller's choice.</summary>
    /// <remarks>
    /// The default implementation forwards to <c>SendAsync</c> if the options contain only headers, and throws
    /// otherwise. This method is not an overload of <c>SendAsync</c>, because calls with null headers would then be
    /// ambiguous before C# 13.
    /// </remarks>
    /// <exception cref="ClientException">The cluster refused the record, or did not respond in time.</exception>
    /// <exception cref="NotSupportedException">
    /// A type has no serde, or the implementation cannot honour the options.
    /// </exception>
    Task<RecordPosition> ProduceAsync<TKey, TValue>(
        string topic,
        TKey? key,
        TValue? value,
        SendOptions<TKey, TValue> options,
        CancellationToken cancellation = default)
    {
        if (options is not { Partition: null, Timestamp: null, Keys: null, Values: null, DeliverAt: null, ScheduleId: null })
        {
            throw new NotSupportedException(
                $"{GetType().Name} cannot send with a partition, timestamp, serde or delay. Implement ProduceAsync.");
        }

        return SendAsync(topic, key, value, options.Headers, cancellation);
    }
}

/// <summary>Reads records. <c>AddMilenaClient</c> adds it to the services; tests may replace it.</summary>
public interface IMilenaConsumer
{
    /// <summary>
    /// Reads a topic as a member of a group. A record counts as processed when the next one is asked for.
    /// </summary>
    /// <exception cref="ClientException">The cluster refuses, or a record cannot be read.</exception>
    /// <exception cref="NotSupportedException">
    /// A type has no serde: see <see cref="ClientOptions.DefaultSerdes"/>.
    /// </exception>
    IAsyncEnumerable<ConsumedRecord<TKey, TValue>> ConsumeAsync<TKey, TValue>(
        string topic, string group, CancellationToken cancellation = default);

    /// <summary>Reads a topic as a member of a group, with options and serdes of the caller's choice.</summary>
    /// <param name="values">
    /// Reads the values. Null for the default format: see <see cref="ClientOptions.DefaultSerdes"/>.
    /// </param>
    /// <param name="keys">Reads the keys. Null for the default format.</param>
    /// <exception cref="ClientException">The cluster refuses, or a record cannot be read.</exception>
    /// <exception cref="NotSupportedException">
    /// A type has no serde, or the implementation does not have this method.
    /// </exception>
    [OverloadResolutionPriority(-1)]
    IAsyncEnumerable<ConsumedRecord<TKey, TValue>> ConsumeAsync<TKey, TValue>(
        string topic, string group, ConsumerOptions options, ISerde<TValue>? values = null, ISerde<TKey>? keys = null,
        CancellationToken cancellation = default) =>
        throw new NotSupportedException(
            $"{GetType().Name} cannot read with options. Implement the ConsumeAsync that takes ConsumerOptions.");
}

/// <summary>
/// Creates, lists and deletes topics. <c>AddMilenaClient</c> adds it to the services; tests may replace it.
/// </summary>
public interface IMilenaAdmin
{
    /// <summary>Creates the topics that do not exist. The others stay as they are.</summary>
    /// <exception cref="ClientException">
    /// A missing topic cannot be created, or the cluster does not respond.
    /// </exception>
    Task EnsureTopicsAsync(IEnumerable<NewTopic> topics, CancellationToken cancellation = default);

    /// <summary>
    /// The topics that this client may see, in the order of their names, without the brokers' internal ones.
    /// </summary>
    /// <exception cref="ClientException">The cluster does not respond.</exception>
    Task<IReadOnlyList<TopicListing>> ListTopicsAsync(CancellationToken cancellation = default);

    /// <summary>Deletes a topic with all its records.</summary>
    /// <exception cref="ClientException">There is no such topic, or it cannot be deleted.</exception>
    Task DeleteTopicAsync(string name, CancellationToken cancellation = default);
}

/// <summary>
/// Adapts a client to the injectable interfaces. The adapter is not disposable, so that the container disposes the
/// client only once, after all services that use it.
/// </summary>
internal sealed class ClientInterfaces(MilenaClient client) : IMilenaProducer, IMilenaConsumer, IMilenaAdmin
{
    public Task<RecordPosition> SendAsync<TKey, TValue>(
        string topic,
        TKey? key,
        TValue? value,
        IReadOnlyList<KeyValuePair<string, byte[]?>>? headers,
        CancellationToken cancellation) =>
        client.SendAsync(topic, key, value, headers, cancellation: cancellation).AsTask();

    public Task<RecordPosition> ProduceAsync<TKey, TValue>(
        string topic, TKey? key, TValue? value, SendOptions<TKey, TValue> options, CancellationToken cancellation)
    {
        if (options is { DeliverAt: null, ScheduleId: null })
        {
            return client.SendAsync(
                topic, key, value, options.Values ?? client.SerdeOf<TValue>(), options.Keys, options.Headers,
                options.Partition, options.Timestamp,
                cancellation).AsTask();
        }

        if (options is not { DeliverAt: { } deliverAt, Partition: null, Timestamp: null })
        {
            throw new ArgumentException(
                "A schedule needs DeliverAt, and cannot have a Partition or Timestamp.", nameof(options));
        }

        var producer = client.Producer;
        var keys = options.Keys ?? client.SerdeOf<TKey>();
        var values = options.Values ?? client.SerdeOf<TValue>();
        return producer.ScheduleAsync(
            topic, key, value!, keys, values, deliverAt, options.ScheduleId, options.Headers, cancellation).AsTask();
    }

    public IAsyncEnumerable<ConsumedRecord<TKey, TValue>> ConsumeAsync<TKey, TValue>(
        string topic, string group, CancellationToken cancellation) =>
        client.ConsumeAsync<TKey, TValue>(topic, group, cancellation);

    public IAsyncEnumerable<ConsumedRecord<TKey, TValue>> ConsumeAsync<TKey, TValue>(
        string topic,
        string group,
        ConsumerOptions options,
        ISerde<TValue>? values,
        ISerde<TKey>? keys,
        CancellationToken cancellation) =>
        client.ConsumeAsync(topic, group, options, values, keys, cancellation: cancellation);

    public Task EnsureTopicsAsync(IEnumerable<NewTopic> topics, CancellationToken cancellation) =>
        client.Admin.EnsureTopicsAsync(topics, cancellation);

    public Task<IReadOnlyList<TopicListing>> ListTopicsAsync(CancellationToken cancellation) =>
        client.Admin.ListTopicsAsync(cancellation: cancellation);

    public Task DeleteTopicAsync(string name, CancellationToken cancellation) =>
        client.Admin.DeleteTopicAsync(name, cancellation);
}
