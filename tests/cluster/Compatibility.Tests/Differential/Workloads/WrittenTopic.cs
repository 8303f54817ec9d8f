using System.Globalization;
using Milena.Model;
using Milena.Protocol;
using Milena.Storage;
using Milena.Support;

namespace Milena.Compatibility.Tests.Differential.Workloads;

/// <summary>Writes a workload to a broker, and models what readers must find there.</summary>
public sealed class WrittenTopic
{
    // Special ListOffsets timestamps.
    private const long Latest = -1;
    private const long EarliestLocal = -4;

    private readonly Session _session;
    private readonly string _logDirectory;
    private readonly List<StoredRecord> _records = [];
    private readonly HashSet<StoredRecord> _aborted = [];
    private readonly Dictionary<int, TransactionalProducer> _producers = [];

    /// <param name="data">The broker's log directory.</param>
    /// <param name="hasTier">Without a tiered storage, a tiered workload stays local.</param>
    public WrittenTopic(Workload workload, int port, string data, bool hasTier)
    {
        using var session = new Session("127.0.0.1", port);
        Workload = workload;
        _session = session;
        _logDirectory = data;
        EndOffsets = new long[workload.Partitions];
        var isTiered = hasTier && workload.Shape == Shape.Tiered;
        (string, string)[] tier = isTiered ? [("remote.storage.enable", "true")] : [];
        Id = session.EnsureTopic(
            Name,
            workload.Partitions,
            [
                ("segment.bytes", $"{Workload.SegmentBytes}"),
                ("retention.ms", "-1"),
                ("min.cleanable.dirty.ratio", "0.01"),
                .. tier,
            ]);
        foreach (var step in workload.Steps)
        {
            if (step is Workload.Append append)
            {
                Write(append);
            }
            else
            {
                EndTransaction((Workload.EndTransaction)step);
            }
        }

        Segments = [.. Enumerable.Range(0, workload.Partitions).Select(ListSegmentBaseOffsets)];
        // Compaction and local retention start only after the last write, so that timing cannot affect the result.
        if (workload.Shape == Shape.Compacted)
        {
            Compact();
        }
        else if (isTiered)
        {
            Configure("local.retention.bytes", "1");
            AwaitAllPartitions(
                "only the active segment is local",
                partition => OffsetAt(partition, EarliestLocal) >= Segments[partition][^1]);
        }
    }

    /// <summary>The settings that a node needs to compact and to tier without delay.</summary>
    public static string[] NodeArguments(string tierFolder) =>
    [
        "--set", "log.cleaner.backoff.ms=200", "--set", "log.retention.check.interval.ms=200", "--set",
        "remote.log.manager.task.interval.ms=200",
        "--set", "remote.log.storage.system.enable=true", "--set", $"milena.tier.url={new Uri(tierFolder).AbsoluteUri}",
        "--set", "transaction.state.log.num.partitions=1", "--set", "offsets.topic.num.partitions=1",
        "--set", "share.coordinator.state.topic.num.partitions=1", "--set", "group.initial.rebalance.delay.ms=0",
    ];

    public Workload Workload { get; }

    public string Name => Workload.Topic;

    public Guid Id { get; }

    public long[] EndOffsets { get; }

    /// <summary>The base offsets of each partition's segments after the last write.</summary>
    public long[][] Segments { get; }

    /// <summary>The response to each batch.</summary>
    public List<(int Bytes, ErrorCode Error, long BaseOffset)> Responses { get; } = [];

    public List<StoredRecord> Records(bool committed) =>
        StoredRecord.ByPartition(_records.Where(record => !committed || !_aborted.Contains(record)));

    private void Write(Workload.Append append)
    {
        var producer = append.Producer == Workload.NoProducer ? null : AddPartitionToTransaction(append);
        var batch = producer is null
            ? append.Build()
            : append.Build(producer.Id, producer.Epoch, producer.Sequences[append.Partition]);
        var response = _session.Prepare<ProduceResponse>(ApiKey.Produce, 11, new ProduceRequest
        {
            TransactionalId = producer?.Name,
            Acks = -1,
            TimeoutMs = 60_000,
            TopicData =
            [
                new()
                {
                    Name = Name,
                    PartitionData = [new() { Index = append.Partition, Records = new Records(batch) }],
                },
            ],
        }).Responses[0].PartitionResponses[0];
        Responses.Add((batch.Length, response.ErrorCode, response.BaseOffset));
        if (batch.Length > Workload.SegmentBytes)
        {
            Assert.NotEqual(ErrorCode.None, response.ErrorCode);
            return;
        }

        Assert.Equal((ErrorCode.None, EndOffsets[append.Partition]), (response.ErrorCode, response.BaseOffset));
        foreach (var (key, value) in append.Records)
        {
            _records.Add(StoredRecord.Of(append.Partition, EndOffsets[append.Partition]++, key, value));
            producer?.Open.Add(_records[^1]);
        }

        producer?.Sequences[append.Partition] += append.Records.Length;
    }

    private TransactionalProducer AddPartitionToTransaction(Workload.Append append)
    {
        if (!_producers.TryGetValue(append.Producer, out var producer))
        {
            producer = InitializeProducer($"{Name}-{append.Producer}");
            _producers[append.Producer] = producer;
        }

        var request = new AddPartitionsToTxnRequest
        {
            V3AndBelowTransactionalId = producer.Name,
            V3AndBelowProducerId = producer.Id,
            V3AndBelowProducerEpoch = producer.Epoch,
            V3AndBelowTopics = [new() { Name = Name, Partitions = [append.Partition] }],
        };
        Await(
            "the partition is in the transaction",
            () => _session.Prepare<AddPartitionsToTxnResponse>(ApiKey.AddPartitionsToTxn, 3, request)
                .ResultsByTopicV3AndBelow[0].ResultsByPartition[0].PartitionErrorCode == ErrorCode.None);
        return producer;
    }

    private TransactionalProducer InitializeProducer(string name)
    {
        var response = new InitProducerIdResponse();
        Await($"{name} has a producer id", () =>
        {
            _session.Ask(
                ApiKey.FindCoordinator, 4, new FindCoordinatorRequest { KeyType = 1, CoordinatorKeys = [name] });
            response = _session.Prepare<InitProducerIdResponse>(
                ApiKey.InitProducerId,
                4,
                new InitProducerIdRequest { TransactionalId = name, TransactionTimeoutMs = 600_000 });
            return response.ErrorCode == ErrorCode.None;
        });
        return new TransactionalProducer(
            name, response.ProducerId, response.ProducerEpoch, new int[Workload.Partitions], []);
    }

    private void EndTransaction(Workload.EndTransaction end)
    {
        var producer = _producers[end.Producer];
        var request = new EndTxnRequest
        {
            TransactionalId = producer.Name,
            ProducerId = producer.Id,
            ProducerEpoch = producer.Epoch,
            Committed = end.Commit,
        };
        Assert.Equal(ErrorCode.None, _session.Prepare<EndTxnResponse>(ApiKey.EndTxn, 3, request).ErrorCode);

        // The marker takes one offset in each partition of the transaction.
        foreach (var partition in producer.Open.Select(record => record.Partition).Distinct())
        {
            EndOffsets[partition]++;
        }

        AwaitAllPartitions(
            "the markers are written", partition => OffsetAt(partition, Latest) == EndOffsets[partition]);
        if (!end.Commit)
        {
            _aborted.UnionWith(producer.Open);
        }

        producer.Open.Clear();
    }

    /// <summary>
    /// Compacts the topic and updates the expected records. The cleaner keeps the last record of each key in the closed
    /// segments, and ignores the active segment.
    /// </summary>
    private void Compact()
    {
        Configure("cleanup.policy", "compact");
        var checkpoint = Path.Combine(_logDirectory, OffsetCheckpoint.CleanedOffsets);
        AwaitAllPartitions(
            "the closed segments are compacted",
            partition => File.Exists(checkpoint)
                && File.ReadLines(checkpoint).Contains($"{Name} {partition} {Segments[partition][^1]}"));
        var replaced = _records.Where(record => record.Offset < Segments[record.Partition][^1])
            .GroupBy(record => (record.Partition, record.Key)).SelectMany(versions => versions.SkipLast(1)).ToHashSet();
        Assert.NotEqual(0, _records.RemoveAll(replaced.Contains));
    }

    private void Configure(string name, string value)
    {
        var response = _session.Prepare<IncrementalAlterConfigsResponse>(
            ApiKey.IncrementalAlterConfigs, 1, new IncrementalAlterConfigsRequest
            {
                Resources =
                [
                    new() { ResourceType = 2, ResourceName = Name, Configs = [new() { Name = name, Value = value }] },
                ],
            });
        Assert.Equal(ErrorCode.None, response.Responses[0].ErrorCode);
    }

    private long OffsetAt(int partition, long timestamp) =>
        _session.Prepare<ListOffsetsResponse>(ApiKey.ListOffsets, 8, new ListOffsetsRequest
        {
            ReplicaId = -1,
            Topics =
            [
                new() { Name = Name, Partitions = [new() { PartitionIndex = partition, Timestamp = timestamp }] },
            ],
        }).Topics[0].Partitions[0].Offset;

    private long[] ListSegmentBaseOffsets(int partition) =>
    [
        .. Directory.GetFiles(Path.Combine(_logDirectory, $"{Name}-{partition}"), "*.log")
            .Select(file => long.Parse(Path.GetFileNameWithoutExtension(file), CultureInfo.InvariantCulture)).Order(),
    ];

    private void AwaitAllPartitions(string description, Func<int, bool> condition) =>
        Await(description, () => Enumerable.Range(0, Workload.Partitions).All(condition));

    private void Await(string description, Func<bool> condition) =>
        Wait.Until(condition, () => $"{Name}: {description}");

    /// <param name="Open">The records of the producer's current transaction.</param>
    private sealed record TransactionalProducer(
        string Name, long Id, short Epoch, int[] Sequences, List<StoredRecord> Open);
}
