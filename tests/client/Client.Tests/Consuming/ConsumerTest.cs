using Milena.Model;
using Milena.Protocol;
using Milena.Support;

namespace Milena.Client.Tests.Consuming;

/// <summary>A client for one test, and what the test needs done to its server.</summary>
public abstract class ConsumerTest(IServer server) : IAsyncLifetime
{
    private readonly List<MilenaClient> _clients = [];

    protected IServer Server => server;

    protected string Address => $"127.0.0.1:{server.Port}";

    /// <summary>Ends what would wait for ever.</summary>
    protected CancellationToken Deadline { get; } = Wait.Token();

    protected MilenaClient Client => _clients[0];

    public Task InitializeAsync()
    {
        Skip.If(server.Port == 0, "KAFKA_LIBS names no folder of Kafka's jars");
        Connect(new ClientOptions { MetadataMaxAge = TimeSpan.FromMilliseconds(300) });
        return Task.CompletedTask;
    }

    public async Task DisposeAsync()
    {
        foreach (var client in _clients)
        {
            await client.DisposeAsync();
        }
    }

    protected MilenaClient Connect(ClientOptions options)
    {
        _clients.Add(MilenaClient.Connect(Address, options));
        return _clients[^1];
    }

    protected void CreateTopic(string topic, int partitions, params (string Name, string Value)[] settings)
    {
        var request = new CreateTopicsRequest
        {
            Topics =
            [
                new()
                {
                    Name = topic,
                    NumPartitions = partitions,
                    ReplicationFactor = 1,
                    Configs =
                    [
                        .. settings.Select(
                            setting => new CreateTopicsRequest.CreatableTopicConfig
                            {
                                Name = setting.Name,
                                Value = setting.Value,
                            })
                    ]
                }
            ],
        };
        Assert.Equal(ErrorCode.None, Ask<CreateTopicsResponse>(ApiKey.CreateTopics, 7, request).Topics[0].ErrorCode);
        AwaitPartitions(topic, partitions);
    }

    protected void AddPartitions(string topic, int count)
    {
        var request = new CreatePartitionsRequest
        {
            Topics = [new() { Name = topic, Count = count, Assignments = null }],
            TimeoutMs = 60_000,
        };
        Assert.Equal(
            ErrorCode.None, Ask<CreatePartitionsResponse>(ApiKey.CreatePartitions, 3, request).Results[0].ErrorCode);
        AwaitPartitions(topic, count);
    }

    /// <summary>A broker hears of new partitions later than the controller that has responded.</summary>
    private void AwaitPartitions(string topic, int count)
    {
        var request = new ListOffsetsRequest
        {
            ReplicaId = -1,
            Topics =
            [
                new()
                {
                    Name = topic,
                    Partitions =
                    [
                        .. Enumerable.Range(0, count).Select(
                            index => new ListOffsetsRequest.ListOffsetsPartition
                            {
                                PartitionIndex = index,
                                CurrentLeaderEpoch = -1,
                                Timestamp = -1,
                            })
                    ]
                }
            ]
        };
        Wait.Until(
            () =>
                Ask<ListOffsetsResponse>(ApiKey.ListOffsets, 7, request).Topics[0].Partitions.All(
                    partition => partition.ErrorCode == ErrorCode.None),
            expected: $"the partitions of {topic}");
    }

    protected T Ask<T>(ApiKey key, short version, IRequestMessage request)
        where T : class, IResponseMessage
    {
        using var wire = new WireClient("127.0.0.1", server.Port);
        return Assert.IsType<T>(wire.Ask(key, version, request));
    }

    /// <summary>Sends numbers from <paramref name="from"/> on to one partition.</summary>
    protected async Task SendAsync(string topic, int partition, int from, int count) => await Task.WhenAll(
        Enumerable.Range(from, count)
            .Select(
                number => Client.SendAsync<string, int>(
                    topic, null, number, partition: partition, cancellation: Deadline).AsTask()));

    /// <summary>Reads until the condition holds, so that the group can go on meanwhile.</summary>
    /// <param name="condition">
    /// On the consumer's assignment, positions or lag, or on what its rebalance callbacks have done.
    /// </param>
    /// <param name="after">Must have completed too, such as the wait of another member.</param>
    protected async Task<List<ConsumedRecord<string, int>>> ReadToAsync(
        Consumer<string, int> consumer, Func<bool> condition, string what, Task? after = null)
    {
        var records = new List<ConsumedRecord<string, int>>();
        while (true)
        {
            var change = after is { IsCompleted: false } ? after : consumer.NextChange();
            if (change != after && condition())
            {
                await (after ?? Task.CompletedTask);
                return records;
            }

            using var reading = CancellationTokenSource.CreateLinkedTokenSource(Deadline);
            var next = consumer.NextBatchAsync(reading.Token).AsTask();
            await Task.WhenAny(next, change);
            await reading.CancelAsync();
            try
            {
                records.AddRange(await next);
            }
            catch (OperationCanceledException)
            {
                Assert.False(Deadline.IsCancellationRequested, $"waited in vain: {what}");
            }
        }
    }

    /// <summary>Reads until a task has completed, so that the group can go on meanwhile.</summary>
    protected Task ReadDuringAsync(Consumer<string, int> consumer, Task task, string what) =>
        ReadToAsync(consumer, () => true, what, task);

    protected async Task<List<int>> ReadAsync(Consumer<string, int> consumer, int count)
    {
        var values = new List<int>();
        while (values.Count < count)
        {
            values.Add((await consumer.NextAsync(Deadline)).Value);
        }

        return values;
    }
}
