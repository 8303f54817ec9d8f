using Milena.Model;
using Milena.Protocol;
using Milena.Support;

namespace Milena.Compatibility.Tests.Differential;

/// <summary>A fixture that starts Kafka and Milena with the same settings, and compares their responses.</summary>
public class Peers : IDisposable
{
    /// <summary>
    /// Retention is off, because the test records have old timestamps and would be deleted at unpredictable times.
    /// </summary>
    private static readonly string[] Settings =
    [
        "group.initial.rebalance.delay.ms=0",
        "offsets.topic.num.partitions=4",
        "auto.create.topics.enable=false",
        "log.retention.ms=-1",
        "min.insync.replicas=1",
        "transaction.state.log.num.partitions=4",
        "transaction.state.log.replication.factor=1",
        "transaction.state.log.min.isr=1",
        "group.consumer.assignment.interval.ms=0",
        "group.streams.assignment.interval.ms=0",
        "group.streams.initial.rebalance.delay.ms=0",
    ];

    /// <summary>
    /// Errors that a broker returns while an earlier change has not yet reached it. Clients retry on them.
    /// </summary>
    private static readonly ErrorCode[] RetriableErrors =
    [
        ErrorCode.UnknownTopicOrPartition,
        ErrorCode.LeaderNotAvailable,
        ErrorCode.NotLeaderOrFollower,
        ErrorCode.RequestTimedOut,
        ErrorCode.NetworkException,
        ErrorCode.CoordinatorLoadInProgress,
        ErrorCode.CoordinatorNotAvailable,
        ErrorCode.NotCoordinator,
        ErrorCode.NotController,
        ErrorCode.ConcurrentTransactions,
        ErrorCode.UnknownTopicId,
    ];

    private readonly KafkaProcess? _kafka;
    private readonly NodeProcess? _milena;

    public Peers()
        : this([])
    {
    }

    /// <param name="settings">Broker settings in addition to the common ones.</param>
    protected Peers(string[] settings)
    {
        if (KafkaProcess.Libraries is not null)
        {
            // By default, Kafka reports a group coordinator write as failed after 5 s, but may still apply it. Every
            // ten minutes it also expires producers with old timestamps, even in the middle of a comparison.
            string[] timers =
            [
                KafkaProcess.LongSession,
                "offsets.commit.timeout.ms=120000",
                "producer.id.expiration.check.interval.ms=86400000",
            ];
            _kafka = new KafkaProcess([.. timers, .. Settings, .. settings]);
            _milena = new NodeProcess()
                .Start([.. Settings.Concat(settings).SelectMany(setting => new[] { "--set", setting })]);
        }
    }

    /// <summary>
    /// Sends the requests of one API and version to Kafka and to Milena, and asserts that the responses match.
    /// </summary>
    public void Compare(string name, ApiKey key, short version, IEnumerable<Func<Session, IRequestMessage>> steps) =>
        Compare(name, _ => { }, steps.Select(step => (key, version, step)));

    /// <inheritdoc cref="Compare(string, ApiKey, short, IEnumerable{Func{Session, IRequestMessage}})"/>
    public void Compare(
        string name,
        Action<Session> prepare,
        IEnumerable<(ApiKey Key, short Version, Func<Session, IRequestMessage> Request)> steps)
    {
        Skip.If(_kafka is null, "KAFKA_LIBS names no folder of Kafka's jars");
        using var kafka = new Session("127.0.0.1", _kafka!.Port);
        using var milena = new Session("127.0.0.1", _milena!.Port);
        prepare(kafka);
        prepare(milena);
        var index = 0;
        var differences = new List<string>();
        foreach (var (key, version, request) in steps)
        {
            var toKafka = request(kafka);
            var toMilena = request(milena);
            var expected = Rendering.Of(kafka.Ask(key, version, toKafka));
            var actual = Rendering.Of(milena.Ask(key, version, toMilena));
            Wait.Until(
                AreBothReady,
                () => $"{name}, {key} version {version}\nKafka: {string.Join("; ", expected)}\nMilena: {string.Join("; ", actual)}");
            actual = Deviations.Undo(key, expected, actual);
            var difference = expected.Except(actual).Select(line => $"  Kafka:  {line}")
                .Concat(actual.Except(expected).Select(line => $"  Milena: {line}")).ToList();
            if (difference.Count > 0)
            {
                differences.AddRange(
                    [
                        $"{name}, {key} version {version}, request {index}: {string.Join("; ", Rendering.Of(toMilena))}",
                        .. difference,
                    ]);
            }

            index++;

            bool AreBothReady()
            {
                if (HasUnmatchedRetriableError(expected, actual))
                {
                    expected = Rendering.Of(kafka.Ask(key, version, toKafka));
                }

                if (HasUnmatchedRetriableError(actual, expected))
                {
                    // After a stall, Milena may close the connection behind such an error. The session then reconnects.
                    actual = Rendering.Of(milena.Ask(key, version, toMilena) ?? milena.Ask(key, version, toMilena));
                }

                return !HasUnmatchedRetriableError(expected, actual) && !HasUnmatchedRetriableError(actual, expected);
            }
        }

        Assert.True(differences.Count == 0, string.Join('\n', differences));
    }

    /// <summary>Runs the same experiment on Kafka and on Milena.</summary>
    public (T Kafka, T Milena) Observe<T>(Func<ObservedBroker, T> experiment)
    {
        Skip.If(_kafka is null, "KAFKA_LIBS names no folder of Kafka's jars");
        using var kafka = new ObservedBroker(_kafka!.Port, _kafka.ProcessId);
        using var milena = new ObservedBroker(_milena!.Port, _milena.ProcessId);
        return (experiment(kafka), experiment(milena));
    }

    /// <summary>Whether the response has a retriable error that the other broker's response lacks.</summary>
    private static bool HasUnmatchedRetriableError(List<string> response, List<string> other) =>
        response.Except(other)
            .Any(line => RetriableErrors.Any(error => line.EndsWith($"ErrorCode = {error}", StringComparison.Ordinal)));

    public void Dispose()
    {
        _milena?.Dispose();
        _kafka?.Dispose();
        GC.SuppressFinalize(this);
    }
}

/// <summary>
/// A connection to one of the two compared brokers. Keeps topic ids and the last response for use in later requests.
/// </summary>
public sealed class Session(string host, int port) : IDisposable
{
    private readonly string _host = host;
    private readonly int _port = port;
    private readonly Dictionary<string, Guid> _topicIds = [];
    private WireClient _client = new(host, port);

    public IResponseMessage? Last { get; private set; }

    public IResponseMessage? Ask(ApiKey key, short version, IRequestMessage request)
    {
        Last = _client.Ask(key, version, request);

        // After a fetch below the log start, Milena takes the connection's next ListOffsets for the consumer's reset.
        var isOutOfRange = Last is FetchResponse fetch && fetch.Responses.SelectMany(topic => topic.Partitions)
            .Any(partition => partition.ErrorCode == ErrorCode.OffsetOutOfRange);
        if (Last is null || isOutOfRange)
        {
            _client.Dispose();
            _client = new WireClient(_host, _port);
        }

        return Last;
    }

    /// <summary>Sends a setup request, whose response is not compared.</summary>
    public TResponse Prepare<TResponse>(ApiKey key, short version, IRequestMessage request)
        where TResponse : class, IResponseMessage => (TResponse)_client.Ask(key, version, request)!;

    /// <summary>Creates the topic if needed, waits for its leaders and returns its id. The id is cached.</summary>
    public Guid EnsureTopic(string name, int partitions = 1, params (string Key, string Value)[] configs)
    {
        if (_topicIds.TryGetValue(name, out var known))
        {
            return known;
        }

        Prepare<CreateTopicsResponse>(ApiKey.CreateTopics, 7, new CreateTopicsRequest
        {
            TimeoutMs = 60_000,
            Topics =
            [
                new()
                {
                    Name = name,
                    NumPartitions = partitions,
                    ReplicationFactor = 1,
                    Configs =
                    [
                        .. configs.Select(
                            config => new CreateTopicsRequest.CreatableTopicConfig
                            {
                                Name = config.Key,
                                Value = config.Value,
                            }),
                    ],
                },
            ],
        });
        var id = Guid.Empty;
        Await($"leaders of {name}", () =>
        {
            var described = Prepare<MetadataResponse>(
                ApiKey.Metadata, 12, new MetadataRequest { Topics = [new() { Name = name }] }).Topics[0];
            id = described.TopicId;
            return described.Partitions.Count > 0
                && described.Partitions.TrueForAll(partition => IsServed(name, partition.PartitionIndex));
        });
        _topicIds[name] = id;
        return id;
    }

    /// <summary>Polls until the condition holds, because the protocol has no notifications.</summary>
    public static void Await(string what, Func<bool> isSo) => Wait.Until(isSo, expected: what);

    /// <summary>Probes the partition, because metadata can name a leader before that leader serves requests.</summary>
    private bool IsServed(string topic, int partition)
    {
        var request = new ListOffsetsRequest
        {
            ReplicaId = -1,
            Topics = [new() { Name = topic, Partitions = [new() { PartitionIndex = partition, Timestamp = -1 }] }]
        };
        return Prepare<ListOffsetsResponse>(ApiKey.ListOffsets, 5, request).Topics[0].Partitions[0].ErrorCode
            == Model.ErrorCode.None;
    }

    public void Dispose() => _client.Dispose();
}
