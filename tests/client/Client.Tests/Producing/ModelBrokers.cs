using System.Buffers.Binary;
using Milena.Model;
using Milena.Protocol;
using Milena.Wire;

namespace Milena.Client.Tests.Producing;

/// <summary>What becomes of a produce request on its way.</summary>
internal enum Fate
{
    Responded,

    /// <summary>The connection breaks before the broker has read it.</summary>
    LostRequest,

    /// <summary>The connection breaks after the broker has done what it was asked for.</summary>
    LostResponse,
}

/// <summary>
/// Two brokers that share one topic, and check producer ids and sequences as Kafka 4 does. No sockets: a test says what
/// the network loses.
/// </summary>
/// <remarks>
/// As in Kafka, a partition takes any first sequence of a producer that it does not know, and recognises the last five
/// batches of one that it does.
/// </remarks>
internal sealed class ModelBrokers(int partitions) : ITransport
{
    public const string Topic = "t";

    private const int Remembered = 5;

    private readonly Lock _lock = new();
    private readonly Partition[] _partitions =
        [.. Enumerable.Range(0, partitions).Select(index => new Partition { Leader = 1 + (index % 2) })];
    private long _producerIds;

    /// <summary>Says what the network does with a request, which has the numbers of all its records.</summary>
    public Func<IReadOnlyList<int>, Fate> Network { get; set; } = _ => Fate.Responded;

    /// <summary>Chooses the error for a batch, given its numbers and its size.</summary>
    public Func<IReadOnlyList<int>, int, ErrorCode> Error { get; set; } = (_, _) => ErrorCode.None;

    /// <summary>Says what a broker responds for a batch that it has just written.</summary>
    public Func<ErrorCode> AfterAppend { get; set; } = () => ErrorCode.None;

    /// <summary>
    /// Says which numbers a broker names when it refuses their batch with <see cref="ErrorCode.InvalidRecord"/>.
    /// </summary>
    public Func<int, bool> Names { get; set; } = _ => false;

    /// <summary>
    /// Called for each request except Produce. It may throw, or return null for the default response.
    /// </summary>
    public Func<IRequestMessage, IResponseMessage?> Other { get; set; } = _ => null;

    /// <summary>Delays the response to any other request, unless the client cancels the request.</summary>
    public Func<IRequestMessage, Task> Pause { get; set; } = _ => Task.CompletedTask;

    /// <summary>Delays the response to a produce request.</summary>
    public Func<Task> Latency { get; set; } = () => Task.CompletedTask;

    /// <summary>A connection takes as long as this to open.</summary>
    public Func<Task> Greeting { get; set; } = () => Task.CompletedTask;

    public bool RespondsInOrder => true;

    private sealed class Partition
    {
        public int Leader { get; set; }

        public List<int> Log { get; } = [];

        public Dictionary<long, List<(int First, int Next, long Offset)>> Producers { get; } = [];
    }

    /// <summary>The numbers that were written, in their order.</summary>
    public IReadOnlyList<int> Written(int partition)
    {
        lock (_lock)
        {
            return [.. _partitions[partition].Log];
        }
    }

    /// <summary>Has the other broker lead a partition.</summary>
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
        await Greeting().ConfigureAwait(false);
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
                foreach (var (index, number) in numbers.Index().Where(entry => Names(entry.Item)))
                {
                    response.RecordErrors.Add(new() { BatchIndex = index, BatchIndexErrorMessage = $"not {number}" });
                }
            }

            return response;
        }

        if (header.HasProducerId)
        {
            var next = RecordBatchHeader.AddSequence(header.BaseSequence, numbers.Count);
            if (partition.Producers.TryGetValue(header.ProducerId, out var known))
            {
                var at = known.FindIndex(entry => (entry.First, entry.Next) == (header.BaseSequence, next));
                if (at >= 0)
                {
                    response.BaseOffset = known[at].Offset;
                    return response;
                }

                if (known[^1].Next != header.BaseSequence)
                {
                    response.ErrorCode = ErrorCode.OutOfOrderSequenceNumber;
                    return response;
                }
            }
            else
            {
                known = [];
                partition.Producers.Add(header.ProducerId, known);
            }

            known.Add((header.BaseSequence, next, partition.Log.Count));
            known.RemoveRange(0, Math.Max(0, known.Count - Remembered));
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
            // What the broker does, it does in the order of the calls.
            var response = HandleRequest(request);
            if (request is ProduceRequest)
            {
                await Task.WhenAny(brokers.Latency(), _broken.Task).ConfigureAwait(false);
            }
            else
            {
                await brokers.Pause(request).WaitAsync(cancellation).ConfigureAwait(false);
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
                    return brokers.Other(request) ?? request switch
                    {
                        MetadataRequest => brokers.CreateMetadataResponse(),
                        InitProducerIdRequest => new InitProducerIdResponse { ProducerId = ++brokers._producerIds },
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
