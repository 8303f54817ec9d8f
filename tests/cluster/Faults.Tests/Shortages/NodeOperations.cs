using System.Net;
using System.Text;
using Milena.Client;
using Milena.Model;
using Milena.Support;

namespace Milena.Faults.Tests.Shortages;

/// <summary>
/// One operation of each kind, by clients that retry only what is retriable. Remembers what was acknowledged.
/// </summary>
internal sealed class NodeOperations(ConstrainedNode node, Random random) : IAsyncDisposable
{
    private const string Topic = "orders";

    private readonly MilenaClient _client = MilenaClient.Connect(
        node.Process.Address, new ClientOptions { CallTimeout = Wait.Timeout });
    private readonly HttpClient _http = new() { Timeout = Wait.Timeout };
    private readonly List<string> _acknowledged = [];

    public Func<Task>[] BrokerOperations =>
    [
        ProduceWithEachCodecAsync, CommitTransactionAsync, ConsumeInGroupAsync, CreateTopicAsync, DeleteTopicAsync,
        DeleteRecordsAsync,
        AddCleanerThreadAsync,
    ];

    public async Task PrepareAsync()
    {
        await _client.Admin.CreateTopicAsync(
            Topic, 1, configs: new Dictionary<string, string> { ["segment.bytes"] = $"{1 << 20}" });
        await SendAsync(_client.Producer);
        await _client.SendAsync("deleted", "key", "value");
        await _client.SendAsync("trimmed", "key", "value");
    }

    public Task RequestEachServiceAsync() => Task.WhenAll(
        GetAsync("registry", "/subjects"),
        GetAsync("rest", "/topics"),
        GetAsync("connect", "/connectors"),
        GetAsync("sql", "/info"),
        GetAsync("console", "/"));

    /// <summary>
    /// Writes a last record, and checks that the topic has each acknowledged record once and in order.
    /// </summary>
    public async Task VerifyRecordsAsync()
    {
        await SendAsync(_client.Producer);
        await ConsumeInGroupAsync();
    }

    public async ValueTask DisposeAsync()
    {
        _http.Dispose();
        await _client.DisposeAsync();
    }

    private async Task ProduceWithEachCodecAsync()
    {
        var codecs = Enum.GetValues<CompressionCodec>();
        random.Shuffle(codecs);
        foreach (var codec in codecs)
        {
            await using var producer = _client.CreateProducer(new ProducerOptions { Compression = codec });
            await SendAsync(producer);
        }
    }

    private async Task CommitTransactionAsync()
    {
        await using var producer = _client.CreateProducer(new ProducerOptions { TransactionalId = "billing" });
        await using var transaction = await producer.BeginTransactionAsync();
        await SendAsync(producer);
        await transaction.CommitAsync();
    }

    private async Task ConsumeInGroupAsync()
    {
        var options = new ConsumerOptions { ReadCommitted = true };
        await using var consumer = _client.CreateConsumer<string, byte[]>(
            [Topic], $"reader-{_acknowledged.Count}", options);
        foreach (var key in _acknowledged)
        {
            var record = await consumer.NextAsync(Wait.Token());
            Assert.Equal(key, record.Key);
        }

        await consumer.CommitAsync();
    }

    private async Task CreateTopicAsync()
    {
        await _client.Admin.CreateTopicAsync("created", partitions: 20);
        await _client.SendAsync("created", "key", "value");
    }

    private Task DeleteTopicAsync() => _client.Admin.DeleteTopicAsync("deleted");

    private async Task DeleteRecordsAsync() =>
        Assert.Equal(1, await _client.Admin.DeleteRecordsAsync(new TopicPartition("trimmed", 0), before: 1));

    private Task AddCleanerThreadAsync() =>
        _client.Admin.AlterConfigAsync(ConfigResource.AllBrokers, "log.cleaner.threads", "2");

    /// <summary>The record is so large that each begins a segment.</summary>
    private async Task SendAsync(Producer producer)
    {
        var key = $"{_acknowledged.Count}";
        var value = new byte[random.Next(550_000, 900_000)];
        random.NextBytes(value);
        await producer.SendAsync(Topic, Encoding.UTF8.GetBytes(key), value);
        _acknowledged.Add(key);
    }

    private async Task GetAsync(string service, string path)
    {
        var status = await Wait.UntilAsync(
            RequestAsync, status => status < HttpStatusCode.InternalServerError, status => $"{service}: {status}");
        Assert.Equal(HttpStatusCode.OK, status);

        async Task<HttpStatusCode> RequestAsync()
        {
            try
            {
                using var response = await _http.GetAsync($"http://127.0.0.1:{node.Ports[service]}{path}");
                return response.StatusCode;
            }
            catch (HttpRequestException) when (node.Process.IsRunning)
            {
                return HttpStatusCode.ServiceUnavailable;
            }
        }
    }
}
