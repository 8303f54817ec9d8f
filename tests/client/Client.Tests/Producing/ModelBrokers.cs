using System.Buffers.Binary;
using Milena.Model;
using Milena.Protocol;
using Milena.Wire;

namespace Milena.Client.Tests.Producing;

/// <summary>What the simulated network does with a produce request.</summary>
internal enum Fate
{
    Responded,

    /// <summary>The connection breaks before the broker reads the request.</summary>
    LostRequest,

    /// <summary>The connection breaks after the broker has handled the request.</summary>
    LostResponse,
}

/// <summary>
/// An in-memory model of two brokers with one topic, which checks producer ids and sequences as Kafka 4 does. Record
/// values are integers. Tests inject faults through the delegate properties.
/// </summary>
/// <remarks>
/// As in Kafka, a partition accepts any first sequence from an unknown producer, and deduplicates the last five batches
/// of a known producer.
/// </remarks>
internal sealed class ModelBrokers(int partitions) : ITransport
{
    public const string Topic = "t";

    private const int RetainedBatchesPerProducer = 5;

    private readonly Lock _lock = new();
    private readonly Partition[] _partitions =
        [.. Enumerable.Range(0, partitions).Select(index => new Partition { Leader = 1 + (index % 2) })];
    private long _lastProducerId;

    /// <summary>
    /// Given the record values of a produce request, decides whether the request or response is lost.
    /// </summary>
    public Func<IReadOnlyList<int>, Fate> Network { get; set; } = _ => Fate.Responded;

    /// <summary>Chooses the error for a batch, given its record values and its size in bytes.</summary>
    public Func<IReadOnlyList<int>, int, ErrorCode> Error { get; set; } = (_, _) => ErrorCode.None;

    /// <summary>Chooses the error code in the response for a batch that has just been written.</summary>
    public Func<ErrorCode> AfterAppend { get; set; } = () => ErrorCode.None;

    /// <summary>
    /// Selects the values that get a record error when their batch fails with <see cref="ErrorCode.InvalidRecord"/>.
    /// </summary>
    public Func<int, bool> HasRecordError { get; set; } = _ => false;

    /// <summary>
    /// Called for each request except Produce. It may throw, or return null for the default response.
    /// </summary>
    public Func<IRequestMessage, IResponseMessage?> OnNonProduceRequest { get; set; } = _ => null;

    /// <summary>Delays the response to a non-produce request, unless the client cancels the request.</summary>
    public Func<IRequestMessage, Task> DelayResponse { get; set; } = _ => Task.CompletedTask;

    /// <summary>Delays the response to a produce request.</summary>
    public Func<Task> Latency { get; set; } = () => Task.CompletedTask;

    /// <summary>Delays the opening of a connection.</summary>
    public Func<Task> DelayConnect { get; set; } = () => Task.CompletedTask;

    public bool RespondsInOrder => true;

    private sealed class Partition
    {
        public int Leader { get; set; }

        public List<int> Log { get; } = [];

        public Dictionary<long, List<(int First, int Next, long Offset)>> Producers { get; } = [];
    }

    /// <summary>Returns the values in the partition's log, in order.</summary>
    public IReadOnlyList<int> GetWrittenValues(int partition)
    {
        lock (_lock)
        {
            return [.. _partitions[partition].Log];
        }
    }

    /// <summary>Moves the partition's leadership from broker 1 to broker 2, or back.</summary>
    public void MoveLeader(int partition)
    {
        lock (_lock)
        {
            _partitions[partition].Leader = 3 - _partitions[partition].Leader;
        }
    }

    public async Task<IBrokerConnection> ConnectAsync(
        string host, int port, string? clientId, TimeSpan timeout, CancellationToken cancellation)
    {
        await DelayConnect().ConfigureAwait(false);
        return new Connection(this, port);
    }

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    private MetadataResponse CreateMetadataResponse() => new()
    {
        Brokers = [new() { NodeId = 1, Host = "one", Port = 1 }, new() { NodeId = 2, Host = "two", Port = 2 }],
        Topics =
        [
            new()
            {
                Name = Topic,
                Partitions =
                [
                    .. _partitions.Select(
                        (partition, index) => new MetadataResponse.MetadataResponsePartition
                        {
                            PartitionIndex = index,
                            LeaderId = partition.Leader,
                        })
                ]
            }
        ],
    };

    private ProduceResponse Produce(int broker, ProduceRequest request) => new()
    {
        Responses =
        [
            new()
            {
                Name = Topic,
                PartitionResponses =
                [
                    .. request.TopicData.Single().PartitionData.Select(
                        data => Append(broker, _partitions[data.Index], data)),
                ],
            },
        ],
    };

    private ProduceResponse.PartitionProduceResponse Append(
        int broker, Partition partition, ProduceRequest.PartitionProduceData data)
    {
        var response = new ProduceResponse.PartitionProduceResponse { Index = data.Index, BaseOffset = -1 };
        var batch = data.Records.Memory.Span;
        Assert.Equal(ErrorCode.None, RecordBatchHeader.TryRead(batch, out var header));
        Assert.Equal(header.Crc, RecordBatchHeader.ComputeCrc(batch));
        var numbers = ReadNumbers(data);
        response.ErrorCode = partition.Leader != broker ? ErrorCode.NotLeaderOrFollower : Error(numbers, batch.Length);
        if (response.ErrorCode != ErrorCode.None)
        {
            response.RecordErrors = [];
            if (response.ErrorCode == ErrorCode.InvalidRecord)
            {
                foreach (var (index, number) in numbers.Index().Where(entry => HasRecordError(entry.Item)))
                {
                    response.RecordErrors.Add(new() { BatchIndex = index, BatchIndexErrorMessage = $"not {number}" });
                }
            }

            return response;
        }

        if (header.HasProducerId)
        {
            var next = RecordBatchHeader.AddSequence(header.BaseSequence, numbers.Count);
            if (partition.Producers.TryGetValue(header.ProducerId, out var recentBatches))
            {
                var duplicateIndex = recentBatches.FindIndex(
                    entry => (entry.First, entry.Next) == (header.BaseSequence, next));
                if (duplicateIndex >= 0)
                {
                    response.BaseOffset = recentBatches[duplicateIndex].Offset;
                    return response;
                }

                if (recentBatches[^1].Next != header.BaseSequence)
                {
                    response.ErrorCode = ErrorCode.OutOfOrderSequenceNumber;
                    return response;
                }
            }
            else
            {
                recentBatches = [];
                partition.Producers.Add(header.ProducerId, recentBatches);
            }

            recentBatches.Add((header.BaseSequence, next, partition.Log.Count));
            recentBatches.RemoveRange(0, Math.Max(0, recentBatches.Count - RetainedBatchesPerProducer));
        }

        response.BaseOffset = partition.Log.Count;
        partition.Log.AddRange(numbers);
        response.ErrorCode = AfterAppend();
        return response;
    }

    private static List<int> ReadNumbers(ProduceRequest.PartitionProduceData data)
    {
        var numbers = new List<int>();
        var records = new RecordReader(data.Records.Memory.Span[RecordBatchHeader.Size..]);
        while (records.TryRead(out var record))
        {
            numbers.Add(BinaryPrimitives.ReadInt32BigEndian(record.Value));
        }

        return numbers;
    }

    private sealed class Connection(ModelBrokers brokers, int broker) : IBrokerConnection
    {
        private readonly TaskCompletionSource _broken = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public bool IsClosed => _broken.Task.IsCompleted;

        public short VersionOf(ApiKey key) => 9;

        public async Task<Answer<T>> AskAsync<T>(
            ApiKey key, IRequestMessage request, TimeSpan timeout, CancellationToken cancellation)
            where T : IResponseMessage
        {
            // Handle the request before any delay, so that the broker sees requests in the order of the calls.
            var response = HandleRequest(request);
            if (request is ProduceRequest)
            {
                await Task.WhenAny(brokers.Latency(), _broken.Task).ConfigureAwait(false);
            }
            else
            {
                await brokers.DelayResponse(request).WaitAsync(cancellation).ConfigureAwait(false);
            }

            if (IsClosed)
            {
                throw new IOException("The connection is lost.");
            }

            return new Answer<T>((T)response);
        }

        public Task TellAsync(ApiKey key, IRequestMessage request, CancellationToken cancellation)
        {
            _ = HandleRequest(request);
            return Task.CompletedTask;
        }

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;

        private IResponseMessage HandleRequest(IRequestMessage request)
        {
            lock (brokers._lock)
            {
                if (IsClosed)
                {
                    throw new IOException("The connection is closed.");
                }

                if (request is not ProduceRequest produce)
                {
                    return brokers.OnNonProduceRequest(request) ?? request switch
                    {
                        MetadataRequest => brokers.CreateMetadataResponse(),
                        InitProducerIdRequest => new InitProducerIdResponse { ProducerId = ++brokers._lastProducerId },
                        _ => throw new NotSupportedException(request.GetType().Name),
                    };
                }

                var fate = brokers.Network([.. produce.TopicData.Single().PartitionData.SelectMany(ReadNumbers)]);
                var response = fate == Fate.LostRequest ? new ProduceResponse() : brokers.Produce(broker, produce);
                if (fate != Fate.Responded)
                {
                    _broken.TrySetResult();
                }

                return response;
            }
        }
    }
}
