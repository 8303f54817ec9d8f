using Milena.Model;
using Milena.Protocol;
using Milena.Support;

namespace Milena.Client.Tests.Producing;

/// <summary>A record names partition 1 while the client's metadata has only partition 0.</summary>
public sealed class UnknownPartitionTests
{
    private readonly ModelBrokers _brokers = new(partitions: 2);
    private readonly SteppedClock _time = new();
    private int _refreshes;

    [Theory]
    [InlineData(0)]
    [InlineData(3)]
    public async Task Records_wait_for_an_added_partition_and_keep_their_order(int staleRefreshes)
    {
        await using var client = await ConnectAsync(staleRefreshes);

        await Task.WhenAll(Enumerable.Range(0, 100).Select(number => SendAsync(client, number, partition: 1))).InTime();

        Assert.Equal(Enumerable.Range(0, 100), _brokers.GetWrittenValues(1));
        Assert.Equal(staleRefreshes + 1, _refreshes);
    }

    [Fact]
    public async Task Records_fail_after_one_call_timeout_if_the_partition_stays_unknown()
    {
        await using var client = await ConnectAsync(staleRefreshes: int.MaxValue);
        var allSent = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _brokers.DelayResponse = async _ =>
        {
            await allSent.Task;
            _time.Advance(TimeSpan.FromSeconds(1));
        };

        var failing = Enumerable.Range(0, 20).Select(number => SendAsync(client, number, partition: 1)).ToList();
        allSent.SetResult();

        foreach (var sending in failing)
        {
            var error = await Assert.ThrowsAsync<ClientException>(() => sending.InTime());
            Assert.Equal(ErrorCode.UnknownTopicOrPartition, error.Code);
        }

        // Each refresh uses one of the call timeout's 10 seconds.
        Assert.Equal(10, _refreshes);
    }

    [Fact]
    public async Task A_waiting_record_holds_only_its_own_partition_and_a_flush()
    {
        await using var client = await ConnectAsync(staleRefreshes: int.MaxValue);

        var waiting = SendAsync(client, 1, partition: 1);
        await SendAsync(client, 7, partition: 0).InTime();
        var flushing = client.Producer.FlushAsync();
        Assert.False(waiting.IsCompleted || flushing.IsCompleted);

        _brokers.OnNonProduceRequest = _ => null;
        var later = SendAsync(client, 2, partition: 1);
        await flushing.InTime();
        Assert.Contains(1, _brokers.GetWrittenValues(1));
        await later.InTime();
        Assert.Equal([1, 2], _brokers.GetWrittenValues(1));
    }

    [Fact]
    public async Task With_a_zero_timeout_each_record_refreshes_metadata_once()
    {
        await using var client = await ConnectAsync(staleRefreshes: 1, TimeSpan.Zero);

        var error = await Assert.ThrowsAsync<ClientException>(() => SendAsync(client, 1, partition: 1).InTime());
        await SendAsync(client, 2, partition: 1).InTime();

        Assert.Equal("The topic 't' has 1 partitions, and none with the number 1.", error.Message);
        Assert.Equal([2], _brokers.GetWrittenValues(1));
    }

    [Fact]
    public async Task A_negative_partition_fails_without_a_refresh()
    {
        await using var client = await ConnectAsync(staleRefreshes: 0);

        await Assert.ThrowsAsync<ClientException>(() => SendAsync(client, 1, partition: -1));

        Assert.Equal(0, _refreshes);
    }

    private static Task<RecordPosition> SendAsync(MilenaClient client, int number, int partition) =>
        client.SendAsync<string, int>(ModelBrokers.Topic, null, number, partition: partition).AsTask();

    /// <param name="staleRefreshes">How many refreshes after the first lookup still show one partition.</param>
    private async Task<MilenaClient> ConnectAsync(int staleRefreshes, TimeSpan? timeout = null)
    {
        var onePartition = new MetadataResponse
        {
            Brokers = [new() { NodeId = 1, Host = "one", Port = 1 }],
            Topics = [new() { Name = ModelBrokers.Topic, Partitions = [new() { PartitionIndex = 0, LeaderId = 1 }] }],
        };
        var client = MilenaClient.Connect(_brokers, "model:1", new ClientOptions
        {
            Time = _time,
            CallTimeout = TimeSpan.FromSeconds(10),
            RetryBackoff = TimeSpan.FromMilliseconds(1),
            RetryBackoffMax = TimeSpan.FromMilliseconds(1),
            Producer = new ProducerOptions { Linger = TimeSpan.Zero, UnknownPartitionTimeout = timeout },
        });
        _brokers.OnNonProduceRequest = request => request is MetadataRequest ? onePartition : null;
        Assert.Equal(1, await client.Producer.CountPartitionsAsync(ModelBrokers.Topic).InTime());
        _brokers.OnNonProduceRequest = request =>
        {
            if (request is not MetadataRequest)
            {
                return null;
            }

            _refreshes++;
            return _refreshes <= staleRefreshes ? onePartition : null;
        };
        return client;
    }
}
