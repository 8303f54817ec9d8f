using Milena.Model;
using Milena.Protocol;
using Milena.Support;

namespace Milena.Client.Tests.Consuming;

/// <summary>
/// Base class with a new client for each test, and helpers to create topics and send and read records.
/// </summary>
public abstract class ConsumerTest(IServer server) : IAsyncLifetime
{
    private readonly List<MilenaClient> _clients = [];

    protected IServer Server => server;

    protected string Address => $"127.0.0.1:{server.Port}";

    /// <summary>Cancelled at the test timeout, so that no wait hangs forever.</summary>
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

    /// <summary>
    /// Waits until the broker serves the new partitions, which is later than the controller responds.
    /// </summary>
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

    /// <summary>Reads until the condition holds. Reading lets the consumer take part in rebalances.</summary>
    /// <param name="condition">
    /// May depend on the consumer's assignment, positions or lag, or on the effects of its rebalance callbacks.
    /// </param>
    /// <param name="what">Describes the condition in the failure message.</param>
    /// <param name="after">A task that must also complete, such as the read loop of another member.</param>
    protected async Task<List<ConsumedRecord<string, int>>> ReadUntilAsync(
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

    /// <summary>Reads until the task completes. Reading lets the consumer take part in rebalances.</summary>
    protected Task ReadDuringAsync(Consumer<string, int> consumer, Task task, string what) =>
        ReadUntilAsync(consumer, () => true, what, task);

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
