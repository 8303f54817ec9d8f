using System.Globalization;
using System.Runtime.CompilerServices;
using Milena.Model;
using Milena.Remoting;
using Milena.Wire;

namespace Milena.Client;

/// <summary>
/// A client for Milena or any other Kafka-compatible cluster. It is thread-safe, so create one per application.
/// </summary>
public sealed class MilenaClient : IAsyncDisposable
{
    private const int DefaultPort = 9092;

    private readonly ClusterLink _cluster;
    private readonly Lazy<Producer> _producer;

    private MilenaClient(ClusterLink cluster)
    {
        _cluster = cluster;
        Admin = new AdminClient(cluster);
        Keys = new KeyClient(cluster);
        _producer = new Lazy<Producer>(() => new Producer(cluster, cluster.Options.Producer));
    }

    /// <summary>
    /// The shared producer, used by <see cref="SendAsync{TKey, TValue}(string, TKey, TValue, CancellationToken)"/>.
    /// </summary>
    public Producer Producer => _producer.Value;

    /// <summary>Administers the cluster: topics, settings, groups, brokers.</summary>
    public AdminClient Admin { get; }

    /// <summary>
    /// Reads the records of one key, and appends to a key if its version is the expected one. For topics with a key
    /// index.
    /// </summary>
    public KeyClient Keys { get; }

    /// <summary>Makes a client. Nothing is connected before the first call.</summary>
    /// <param name="addresses">
    /// One or more brokers of the cluster, separated by commas: <c>host:port</c> for any Kafka-compatible cluster,
    /// whose port is 9092 where it is left out, or <c>akka.tcp://milena@host:4053</c> for nodes of Milena over Akka
    /// remoting. A secured node's address begins with <c>akka.ssl.tcp://</c>.
    /// </param>
    /// <exception cref="FormatException">An address is invalid, or Kafka and Akka addresses are mixed.</exception>
    public static MilenaClient Connect(string addresses, ClientOptions? options = null)
    {
        var allAddresses = SplitAddresses(addresses);
        var akkaAddresses = allAddresses.Where(ClusterAddress.IsMeantBy).Select(ClusterAddress.Parse).ToList();
        if (akkaAddresses.Count == 0)
        {
            return Connect(new TcpTransport(options?.Security), addresses, options);
        }

        if (akkaAddresses.Count < allAddresses.Length)
        {
            throw new FormatException(
                $"'{addresses}' mixes addresses for Akka remoting (akka.tcp://…) with addresses of Kafka listeners (host:port). "
                    + "Give those of one kind.");
        }

        if (!akkaAddresses.TrueForAll(address => address.System == akkaAddresses[0].System))
        {
            throw new FormatException(
                $"'{addresses}' names actor systems of different names. The nodes of one cluster have the same.");
        }

        if (!akkaAddresses.TrueForAll(address => address.HasTls == akkaAddresses[0].HasTls))
        {
            throw new FormatException($"'{addresses}' mixes addresses with and without TLS. Give those of one kind.");
        }

        var transport = akkaAddresses[0].HasTls
            ? RemotingTransport.WithTls(options?.Security ?? new SecurityOptions(), akkaAddresses[0].System)
            : new RemotingTransport(akkaAddresses[0].System);
        var brokers = akkaAddresses.Select(
            (address, index) => CreateBootstrapBroker(index, address.Host, address.Port));
        return new MilenaClient(new ClusterLink(transport, [.. brokers], options ?? new ClientOptions()));
    }

    /// <summary>Creates a client with a transport of the caller's choice. The client disposes the transport.</summary>
    /// <remarks>
    /// A trimmed application that uses only this overload, with a <see cref="TcpTransport"/>, does not include Akka.
    /// </remarks>
    /// <param name="addresses">One or more brokers of the cluster, <c>host:port</c> separated by commas.</param>
    /// <exception cref="FormatException">An address cannot be read.</exception>
    public static MilenaClient Connect(ITransport transport, string addresses, ClientOptions? options = null)
    {
        var brokers = SplitAddresses(addresses).Select(ParseBootstrapBroker).ToList();
        if (brokers.Count == 0)
        {
            throw new FormatException("There is no address of a broker, such as localhost:9092.");
        }

        return new MilenaClient(new ClusterLink(transport, brokers, options ?? new ClientOptions()));
    }

    /// <summary>
    /// Sends one record, its key and value in the formats of <see cref="Serdes"/> or
    /// <see cref="ClientOptions.DefaultSerdes"/>.
    /// </summary>
    /// <returns>Completes when the record is acknowledged.</returns>
    /// <exception cref="ClientException">The cluster refused the record, or did not respond in time.</exception>
    public ValueTask<RecordPosition> SendAsync<TKey, TValue>(
        string topic,
        TKey? key,
        TValue? value,
        IReadOnlyList<KeyValuePair<string, byte[]?>>? headers = null,
        int? partition = null,
        DateTimeOffset? timestamp = null,
        CancellationToken cancellation = default) =>
        Producer.SendAsync(
            topic, key, value, SerdeOf<TKey>(), SerdeOf<TValue>(), headers, partition, timestamp, cancellation);

    /// <inheritdoc cref="SendAsync{TKey, TValue}(string, TKey, TValue, IReadOnlyList{KeyValuePair{string, byte[]}}, int?, DateTimeOffset?, CancellationToken)"/>
    public ValueTask<RecordPosition> SendAsync<TKey, TValue>(
        string topic, TKey? key, TValue? value, CancellationToken cancellation) =>
        SendAsync(topic, key, value, headers: null, partition: null, timestamp: null, cancellation);

    /// <summary>
    /// Sends one record without waiting for its acknowledgement. Use it to send many records in a row, and call
    /// <see cref="Producer.FlushAsync"/> to learn whether any failed.
    /// </summary>
    /// <returns>Completes when there is space for the record.</returns>
    public ValueTask PostAsync<TKey, TValue>(
        string topic,
        TKey? key,
        TValue? value,
        IReadOnlyList<KeyValuePair<string, byte[]?>>? headers = null,
        int? partition = null,
        DateTimeOffset? timestamp = null,
        CancellationToken cancellation = default) =>
        Producer.PostAsync(
            topic, key, value, SerdeOf<TKey>(), SerdeOf<TValue>(), headers, partition, timestamp, cancellation);

    /// <inheritdoc cref="PostAsync{TKey, TValue}(string, TKey, TValue, IReadOnlyList{KeyValuePair{string, byte[]}}, int?, DateTimeOffset?, CancellationToken)"/>
    public ValueTask PostAsync<TKey, TValue>(string topic, TKey? key, TValue? value, CancellationToken cancellation) =>
        PostAsync(topic, key, value, headers: null, partition: null, timestamp: null, cancellation);

    /// <summary>Sends one record, its value in a format of the caller's choice.</summary>
    /// <param name="values">Writes the value.</param>
    /// <param name="keys">
    /// Writes the key. Null for the default format: see <see cref="ClientOptions.DefaultSerdes"/>.
    /// </param>
    /// <returns>Completes when the record is acknowledged.</returns>
    /// <exception cref="ClientException">The cluster refused the record, or did not respond in time.</exception>
    [OverloadResolutionPriority(-1)]
    public ValueTask<RecordPosition> SendAsync<TKey, TValue>(
        string topic,
        TKey? key,
        TValue? value,
        ISerde<TValue> values,
        ISerde<TKey>? keys = null,
        IReadOnlyList<KeyValuePair<string, byte[]?>>? headers = null,
        int? partition = null,
        DateTimeOffset? timestamp = null,
        CancellationToken cancellation = default) =>
        Producer.SendAsync(
            topic, key, value, keys ?? SerdeOf<TKey>(), values, headers, partition, timestamp, cancellation);

    /// <summary>
    /// Sends one record without waiting until it is acknowledged, its value in a format of the caller's choice.
    /// </summary>
    /// <param name="values">Writes the value.</param>
    /// <param name="keys">
    /// Writes the key. Null for the default format: see <see cref="ClientOptions.DefaultSerdes"/>.
    /// </param>
    /// <returns>Completes when there is space for the record.</returns>
    [OverloadResolutionPriority(-1)]
    public ValueTask PostAsync<TKey, TValue>(
        string topic,
        TKey? key,
        TValue? value,
        ISerde<TValue> values,
        ISerde<TKey>? keys = null,
        IReadOnlyList<KeyValuePair<string, byte[]?>>? headers = null,
        int? partition = null,
        DateTimeOffset? timestamp = null,
        CancellationToken cancellation = default) =>
        Producer.PostAsync(
            topic, key, value, keys ?? SerdeOf<TKey>(), values, headers, partition, timestamp, cancellation);

    /// <inheritdoc cref="Producer.ScheduleAsync"/>
    public ValueTask<RecordPosition> ScheduleAsync<TKey, TValue>(
        string topic,
        TKey? key,
        TValue value,
        DateTimeOffset deliverAt,
        string? id = null,
        IReadOnlyList<KeyValuePair<string, byte[]?>>? headers = null,
        CancellationToken cancellation = default) =>
        Producer.ScheduleAsync(
            topic, key, value, SerdeOf<TKey>(), SerdeOf<TValue>(), deliverAt, id, headers, cancellation);

    /// <inheritdoc cref="Producer.CancelScheduleAsync"/>
    public ValueTask<RecordPosition> CancelScheduleAsync<TKey>(
        string topic, TKey key, CancellationToken cancellation = default) =>
        Producer.CancelScheduleAsync(topic, key, SerdeOf<TKey>(), cancellation);

    /// <inheritdoc cref="Producer.CancelScheduleByIdAsync"/>
    public ValueTask<RecordPosition> CancelScheduleByIdAsync(
        string topic, string id, CancellationToken cancellation = default) =>
        Producer.CancelScheduleByIdAsync(topic, id, cancellation);

    /// <summary>Creates a producer with its own buffer and options. Dispose it before this client.</summary>
    public Producer CreateProducer(ProducerOptions options) => new(_cluster, options);

    /// <summary>
    /// Reads a topic as a member of a group. The group divides the partitions among its members, and stores the
    /// committed offsets.
    /// </summary>
    public IAsyncEnumerable<ConsumedRecord<TKey, TValue>> ConsumeAsync<TKey, TValue>(
        string topic, string group, CancellationToken cancellation = default) =>
        ConsumeAsync(topic, group, SerdeOf<TValue>(), SerdeOf<TKey>(), cancellation);

    /// <summary>Reads a topic as a member of a group, with the values in a format of the caller's choice.</summary>
    /// <param name="values">Reads the values.</param>
    /// <param name="keys">
    /// Reads the keys. Null for the default format: see <see cref="ClientOptions.DefaultSerdes"/>.
    /// </param>
    [OverloadResolutionPriority(-1)]
    public IAsyncEnumerable<ConsumedRecord<TKey, TValue>> ConsumeAsync<TKey, TValue>(
        string topic,
        string group,
        ISerde<TValue> values,
        ISerde<TKey>? keys = null,
        CancellationToken cancellation = default) =>
        ConsumeAsync(topic, group, new ConsumerOptions(), values, keys, onUnreadable: null, cancellation);

    /// <summary>
    /// Reads a topic as a member of a group, and skips records whose key or value cannot be deserialized.
    /// </summary>
    /// <param name="onUnreadable">
    /// Is called for such a record; the exception has the bytes. When it returns, the record counts as processed. When
    /// it throws, reading ends.
    /// </param>
    /// <param name="values">
    /// Reads the values. Null for the default format: see <see cref="ClientOptions.DefaultSerdes"/>.
    /// </param>
    /// <param name="keys">Reads the keys. Null for the default format.</param>
    /// <exception cref="UnreadableRecordException">A batch is damaged.</exception>
    [OverloadResolutionPriority(-2)]
    public IAsyncEnumerable<ConsumedRecord<TKey, TValue>> ConsumeAsync<TKey, TValue>(
        string topic,
        string group,
        Func<UnreadableRecordException, Task> onUnreadable,
        ISerde<TValue>? values = null,
        ISerde<TKey>? keys = null,
        CancellationToken cancellation = default) =>
        ConsumeAsync(topic, group, new ConsumerOptions(), values, keys, onUnreadable, cancellation);

    /// <summary>Reads a topic as a member of a group, with options of the caller's choice.</summary>
    /// <param name="options">
    /// With an <see cref="ConsumerOptions.AutoCommitInterval"/> of zero, no offset is ever committed.
    /// </param>
    /// <param name="values">
    /// Reads the values. Null for the default format: see <see cref="ClientOptions.DefaultSerdes"/>.
    /// </param>
    /// <param name="keys">Reads the keys. Null for the default format.</param>
    /// <param name="onUnreadable">
    /// Is called for a record that cannot be read, which then counts as processed. Null ends the reading there.
    /// </param>
    /// <exception cref="UnreadableRecordException">
    /// A batch is damaged, or a record cannot be read and <paramref name="onUnreadable"/> is null.
    /// </exception>
    [OverloadResolutionPriority(-3)]
    public async IAsyncEnumerable<ConsumedRecord<TKey, TValue>> ConsumeAsync<TKey, TValue>(
        string topic,
        string group,
        ConsumerOptions options,
        ISerde<TValue>? values = null,
        ISerde<TKey>? keys = null,
        Func<UnreadableRecordException, Task>? onUnreadable = null,
        [EnumeratorCancellation] CancellationToken cancellation = default)
    {
        await using var consumer = CreateConsumer([topic], group, options, keys, values);
        while (true)
        {
            ConsumedRecord<TKey, TValue> record;
            try
            {
                record = await consumer.NextAsync(cancellation).ConfigureAwait(false);
            }
            catch (UnreadableRecordException e) when (e.Code == ErrorCode.CorruptMessage)
            {
                throw e.WithAdvice($"If this error stays, skip the batch: set the group's offset to {e.NextOffset}.");
            }
            catch (UnreadableRecordException e)
            {
                if (onUnreadable is null)
                {
                    throw e.WithAdvice(
                        "The group stops at this record each time. To skip such records, give ConsumeAsync an onUnreadable function.");
                }

                await onUnreadable(e).ConfigureAwait(false);
                continue;
            }

            yield return record;
        }
    }

    /// <summary>
    /// Creates a consumer that subscribes to some topics, with the full API: seeking, manual commits, pausing.
    /// </summary>
    /// <param name="group">Null reads all partitions of the topics, and nothing is committed.</param>
    /// <param name="keys">Null for the default format: see <see cref="ClientOptions.DefaultSerdes"/>.</param>
    /// <param name="values">Reads the values. Null for the default format.</param>
    public Consumer<TKey, TValue> CreateConsumer<TKey, TValue>(
        IReadOnlyCollection<string> topics,
        string? group,
        ConsumerOptions? options = null,
        ISerde<TKey>? keys = null,
        ISerde<TValue>? values = null)
    {
        var consumer = CreateConsumer(group, options, keys, values);
        consumer.Subscribe(topics);
        return consumer;
    }

    /// <summary>
    /// Creates a consumer that reads nothing yet. Subscribe it, for example with a pattern or callbacks, or assign
    /// partitions to it.
    /// </summary>
    public Consumer<TKey, TValue> CreateConsumer<TKey, TValue>(
        string? group = null,
        ConsumerOptions? options = null,
        ISerde<TKey>? keys = null,
        ISerde<TValue>? values = null) =>
        new(_cluster, group, options ?? new ConsumerOptions(), keys ?? SerdeOf<TKey>(), values ?? SerdeOf<TValue>());

    /// <summary>
    /// A consumer in a share group (KIP-932), whose members share the records of all partitions, one by one. It needs
    /// Milena, or Apache Kafka from 4.2 on.
    /// </summary>
    /// <param name="keys">Null for the default format: see <see cref="ClientOptions.DefaultSerdes"/>.</param>
    /// <param name="values">Reads the values. Null for the default format.</param>
    public ShareConsumer<TKey, TValue> CreateShareConsumer<TKey, TValue>(
        IReadOnlyCollection<string> topics,
        string group,
        ShareConsumerOptions? options = null,
        ISerde<TKey>? keys = null,
        ISerde<TValue>? values = null)
    {
        var consumer = new ShareConsumer<TKey, TValue>(
            _cluster,
            group,
            options ?? new ShareConsumerOptions(),
            keys ?? SerdeOf<TKey>(),
            values ?? SerdeOf<TValue>());
        consumer.Subscribe(topics);
        return consumer;
    }

    internal ClientOptions Options => _cluster.Options;

    /// <summary>For mirrors, which send requests of their own.</summary>
    internal ClusterLink Cluster => _cluster;

    /// <inheritdoc cref="Outages.ClusterOutageReason"/>
    internal string? Outage => _cluster.Outages.ClusterOutageReason;

    /// <summary>Returns the default serde, for calls that do not specify one.</summary>
    /// <exception cref="NotSupportedException">The type has no built-in serde, and the options give none.</exception>
    internal ISerde<T> SerdeOf<T>() => Serdes.For<T>(Options.DefaultSerdes);

    /// <summary>
    /// Creates a client with the same cluster and credentials but different options. Dispose it before this client.
    /// </summary>
    internal MilenaClient With(ClientOptions options) => new(_cluster.WithOptions(options));

    /// <summary>
    /// Closes all connections at once. Buffered records fail, so that <see cref="DisposeAsync"/> does not wait for
    /// them.
    /// </summary>
    internal Task AbortAsync() => _cluster.DisposeAsync().AsTask();

    /// <summary>Sends the buffered records, and closes all connections. Dispose consumers first.</summary>
    public async ValueTask DisposeAsync()
    {
        if (_producer.IsValueCreated)
        {
            await _producer.Value.DisposeAsync().ConfigureAwait(false);
        }

        await _cluster.DisposeAsync().ConfigureAwait(false);
    }

    private static string[] SplitAddresses(string addresses) =>
        addresses.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);

    private static BrokerView ParseBootstrapBroker(string address, int index)
    {
        var host = address;
        var port = DefaultPort;
        var isPortValid = true;
        if (TryFindPortSeparator(address, out var colon))
        {
            host = address[..colon];
            isPortValid = TryParsePort(address.AsSpan(colon + 1), out port);
        }

        host = host.Trim('[', ']');
        if (host.Length == 0 || !host.All(IsHostCharacter) || !isPortValid)
        {
            throw new FormatException(
                $"'{address}' is no address of a broker, such as localhost:9092. Several have commas in between.");
        }

        return CreateBootstrapBroker(index, host, port);
    }

    /// <summary>Colons inside brackets belong to an IPv6 address, and do not start a port.</summary>
    private static bool TryFindPortSeparator(string address, out int colon)
    {
        colon = address.LastIndexOf(':');
        var isOnlyColon = colon > address.LastIndexOf(']') && address.IndexOf(':') == colon;
        var followsBracketedHost = address.StartsWith('[') && colon > address.IndexOf(']');
        return isOnlyColon || followsBracketedHost;
    }

    private static bool TryParsePort(ReadOnlySpan<char> text, out int port) =>
        int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out port)
        && port is > 0 and <= ushort.MaxValue;

    /// <summary>Bootstrap addresses get negative ids, because real broker ids start at 0.</summary>
    private static BrokerView CreateBootstrapBroker(int index, string host, int port) => new(-1 - index, host, port);

    /// <summary>
    /// Whether a character is valid in a host name or IP address. Without this check, a URL or a wrong separator would
    /// be retried as a host name until the call timeout.
    /// </summary>
    private static bool IsHostCharacter(char character) =>
        char.IsLetterOrDigit(character) || character is '.' or '-' or '_' or ':' or '%';
}
